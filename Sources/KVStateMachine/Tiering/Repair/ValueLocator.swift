// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Identifies a stored value so that another member can find it, although its runs have different boundaries.
///
/// The encoding is little-endian:
///
/// | bytes | |
/// | --- | --- |
/// | 1 | the ``Part`` |
/// | 4 + … | the key, which may be in any database |
/// | 8 | a run's offset among the bytes of its tree |
/// | 4, 4, 8 | its element count, size and digest |
/// | 4 | the store's revision |
struct ValueLocator {
    enum Part: UInt8 {
        /// A string or a small collection.
        case whole
        case root
        /// See ``PackedTree/secondary``.
        case secondary
    }

    let part: Part
    let key: [UInt8]
    var offset: Int = 0
    var extent: Extent = Extent()
    var revision: UInt32 = 0

    init(_ part: Part, of key: [UInt8]) {
        self.part = part
        self.key = key
    }

    init?(_ bytes: [UInt8]) {
        var reader: ByteReader = ByteReader(bytes)
        do throws(DecodingFailure) {
            guard let part = Part(rawValue: try reader.read()) else { return nil }
            self.init(part, of: try reader.readCounted())
            offset = Int(min(1 << 60, try reader.read(UInt64.self)))
            extent.count = Int(try reader.read(UInt32.self))
            extent.bytes = Int(try reader.read(UInt32.self))
            (extent.digest, revision) = (try reader.read(), try reader.read())
        } catch {
            return nil
        }
        guard key.count <= KVStore.maximumKeyBytes,
            extent.bytes <= 2 * Semantics.current.maximumCommandBytes
        else { return nil }
    }

    var bytes: [UInt8] {
        var writer: ByteWriter = ByteWriter()
        writer.write(part.rawValue)
        writer.write(counted: key)
        writer.write(UInt64(offset))
        writer.write(UInt32(extent.count))
        writer.write(UInt32(extent.bytes))
        writer.write(extent.digest)
        writer.write(revision)
        return writer.bytes
    }
}

extension Extent {
    /// The extent of bytes that may be malformed; nil unless they are whole elements.
    init?(unchecked bytes: [UInt8], _ type: DataType) {
        let extent: Extent? = unsafe bytes.withUnsafeBytes { buffer in
            let page: ByteView = unsafe ByteView(buffer)
            var (offset, count): (Int, Int) = (0, 0)
            while offset < page.count, page[offset] < 255 || offset + 5 <= page.count {
                (offset, count) = (page.run(at: offset).upperBound, count + 1)
            }
            let isWhole: Bool = offset == page.count && (!type.hasPairs || count.isMultiple(of: 2))
            return isWhole ? Extent(page: page, type) : nil
        }
        guard let extent else { return nil }
        self = extent
    }

    func hasSameElements(as other: Extent) -> Bool {
        (count, bytes, digest) == (other.count, other.bytes, other.digest)
    }

    /// Finds consecutive elements with this extent among some whole elements.
    /// - Complexity: O(bytes).
    func find(in elements: [UInt8], _ type: DataType) -> [UInt8]? {
        unsafe elements.withUnsafeBytes { buffer in
            let page: ByteView = unsafe ByteView(buffer)
            var (start, window): (Int, Extent) = (0, Extent())
            while !window.hasSameElements(as: self) {
                let isShort: Bool = window.bytes < bytes || window.count == 0
                let offset: Int = isShort ? start + window.bytes : start
                guard offset < page.count else { return nil }
                let end: Int = page.endOfElement(at: offset, type)
                let element: Extent = Extent(page[offset..<end], type)
                guard let next = isShort ? window + element : window.removing(element, at: 0) else {
                    return nil
                }
                (start, window) = (isShort ? start : end, next)
            }
            return Array(elements[start..<start + bytes])
        }
    }
}
