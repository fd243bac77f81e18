// SPDX-License-Identifier: Apache-2.0

/// Builds one listpack of stream entries, in the layout that ``StreamNode`` reads.
package struct RDBStreamNodeBuilder {
    private let base: RDBStreamID
    /// The field names of the first entry. Entries with the same names store only their values.
    private let sharedNames: [[UInt8]]
    private var entries: Listpack = Listpack()
    private var entryCount: Int = 0

    /// Returns one of an entry's alternating names and values. The bytes are copied at once.
    package typealias Field = (_ index: Int) -> UnsafeRawBufferPointer

    /// Starts a node with its first entry.
    /// - Parameter count: The number of names and values together.
    package init(_ id: RDBStreamID, count: Int, field: Field) {
        base = id
        sharedNames = stride(from: 0, to: count, by: 2).map { unsafe Array(field($0)) }
        unsafe append(id, count: count, field: field)
    }

    package mutating func append(_ id: RDBStreamID, count: Int, field: Field) {
        let hasSharedNames: Bool =
            (count + 1) / 2 == sharedNames.count
            && sharedNames.indices.allSatisfy {
                unsafe sharedNames[$0].elementsEqual(field(2 * $0))
            }
        let start: Int = entries.count
        entries.append(hasSharedNames ? 2 : 0)
        entries.append(Int64(bitPattern: id.milliseconds &- base.milliseconds))
        entries.append(Int64(bitPattern: id.sequence &- base.sequence))
        if !hasSharedNames { entries.append(Int64(count / 2)) }
        for index in 0..<count where !hasSharedNames || index % 2 == 1 {
            unsafe entries.append(string: field(index))
        }
        entries.append(Int64(entries.count - start))
        entryCount += 1
    }

    /// Writes the node's ID and its listpack.
    package func write(to output: inout RDBOutput) {
        var head: Listpack = Listpack()
        head.append(Int64(entryCount))
        head.append(0)  // Deleted entries.
        head.append(Int64(sharedNames.count))
        for name in sharedNames { unsafe name.withUnsafeBytes { unsafe head.append(string: $0) } }
        head.append(0)

        let size: Int = 7 + head.bytes.count + entries.bytes.count
        var listpack: [UInt8] = []
        listpack.reserveCapacity(size)
        listpack.append(littleEndian: UInt64(size), width: 4)
        // The highest count means that a reader has to count the elements itself.
        listpack.append(littleEndian: UInt64(min(head.count + entries.count, 0xFFFF)), width: 2)
        listpack += head.bytes
        listpack += entries.bytes
        listpack.append(0xFF)

        output.write(count: 16)
        output.write(fixedID: base)
        output.write(string: listpack)
    }
}

/// The elements of a listpack, without its header and end marker.
private struct Listpack {
    private(set) var bytes: [UInt8] = []
    private(set) var count: Int = 0

    mutating func append(_ number: Int64) {
        let start: Int = bytes.count
        let bits: UInt64 = UInt64(bitPattern: number)
        if 0..<128 ~= number {
            bytes.append(UInt8(number))
        } else if -4096..<4096 ~= number {
            bytes.append(bigEndian: 0xC000 | bits & 0x1FFF, width: 2)
        } else {
            let isShort: Bool = Int32(exactly: number) != nil
            bytes.append(isShort ? 0xF3 : 0xF4)
            bytes.append(littleEndian: bits, width: isShort ? 4 : 8)
        }
        endElement(from: start)
    }

    mutating func append(string: UnsafeRawBufferPointer) {
        let start: Int = bytes.count
        if string.count < 1 << 6 {
            unsafe bytes.append(0x80 | UInt8(string.count), followedBy: string)
        } else if string.count < 1 << 12 {
            bytes.append(bigEndian: 0xE000 | UInt64(string.count), width: 2)
            unsafe bytes += string
        } else {
            bytes.append(0xF0)
            bytes.append(littleEndian: UInt64(string.count), width: 4)
            unsafe bytes += string
        }
        endElement(from: start)
    }

    /// Appends the element's length for readers that walk backwards: seven bits per byte, the high bit set in all but the first.
    private mutating func endElement(from start: Int) {
        let length: Int = bytes.count - start
        var shift: Int = (Int.bitWidth - length.leadingZeroBitCount - 1) / 7 * 7
        bytes.append(UInt8(length >> shift))
        while shift > 0 {
            shift -= 7
            bytes.append(0x80 | UInt8(length >> shift & 127))
        }
        count += 1
    }
}
