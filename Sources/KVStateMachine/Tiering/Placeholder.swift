// SPDX-License-Identifier: Apache-2.0

/// Well-formed data that stands in for a value that is not in memory. Whatever is computed from it is discarded.
///
/// Commands cannot stop in the middle. So a probe gets placeholders for cold values. A command gets them for values
/// that could not be read, and the member then replaces its whole state.
enum Placeholder {
    /// Zeros for a string of any length. The mapped pages are never written, so they take no memory.
    @safe nonisolated(unsafe) private static let zeroPages: ByteView = unsafe ByteView(
        UnsafeRawPointer(SystemPages.map(KVStore.largestValueBytes)),
        count: KVStore.largestValueBytes)

    /// A one-element page for each layout, indexed by its raw value.
    ///
    /// The element for streams can be read as any kind of ``StreamElement``.
    @safe nonisolated(unsafe) private static let pages: [ByteView] = (0...UInt8(5)).map { number in
        switch ElementLayout(rawValue: number) ?? .bytes {
        case .sequence: immortal([0])
        case .names: immortal([4, 0, 0, 0, 0])
        case .fields: immortal([4, 0, 0, 0, 0, 0])
        case .scores: immortal([1, 0x80, 0])
        case .orderedPairs:
            immortal(
                [40, StreamElement.entry.rawValue] + repeatElement(0, count: 39) + [48]
                    + repeatElement(0, count: 48))
        case .bytes: .empty
        }
    }

    private static func immortal(_ bytes: [UInt8]) -> ByteView {
        let copy: UnsafeMutableRawBufferPointer = .allocate(byteCount: bytes.count, alignment: 8)
        unsafe copy.copyBytes(from: bytes)
        return unsafe ByteView(UnsafeRawBufferPointer(copy))
    }

    static func zeros(_ count: Int) -> ByteView { zeroPages[0..<count] }

    static func page(of type: DataType) -> ByteView { pages[Int(type.layout.rawValue)] }

    @inline(never)
    static func element(of type: DataType) -> Element { page(of: type).element(at: 0, type) }

    /// Returns placeholder elements with the same count and total size as an extent.
    static func elements(of type: DataType, _ extent: Extent) -> [UInt8] {
        var element: [UInt8] = page(of: type).bytes
        if type.layout == .orderedPairs {
            // Use as much of the standard placeholder's name and value as fits the average element size.
            let size: Int = extent.bytes / extent.count
            let name: Int = min(size - 2, size >= 90 ? 40 : size >= 51 ? 25 : 17)
            let value: Int = min(48, size - 2 - name)
            element =
                [UInt8(name)] + element[1...name] + [UInt8(value)] + repeatElement(0, count: value)
        }
        var bytes: [UInt8] = Array(repeatElement(element, count: extent.count).joined())
        // Resize the last length-prefixed string to fill the remaining bytes.
        let start: Int = bytes.count - element.count + (type.hasPairs ? 1 + Int(element[0]) : 0)
        let length: Int = extent.bytes - start - 1
        bytes.removeSubrange(start...)
        if length < 255 {
            bytes.append(UInt8(length))
        } else {
            bytes += [255] + (0..<4).map { UInt8(truncatingIfNeeded: (length - 4) >> (8 * $0)) }
        }
        return bytes + repeatElement(0, count: extent.bytes - bytes.count)
    }
}
