// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension Entry {
    /// The size of the value in a snapshot, in bytes.
    var contentBytes: Int {
        isTree
            ? elements.byteCount + (elements.expiringFields?.elements.byteCount ?? 0) : valueLength
    }

    /// Writes a byte range of the value in the snapshot format.
    ///
    /// If the range starts at 0, the header and the key are written first. See ``KVStore/write(_:to:)``.
    func write(_ part: Range<Int>, to writer: inout ByteWriter) {
        guard isString else { return writeElements(part, to: &writer) }
        let bytes = value[part]
        guard part.lowerBound == 0 else { return unsafe writer.write(raw: bytes.buffer) }
        writeString(beginningWith: bytes, to: &writer)
    }

    @inline(__always)
    private func writeString(beginningWith bytes: ByteView, to writer: inout ByteWriter) {
        let (key, deadline) = (key, hasDeadline ? deadline : nil)
        // The flag, the deadline, the revision and the two lengths take at most 21 bytes.
        unsafe writer.write(upTo: 21 + key.count + bytes.count) { free in
            unsafe free.storeBytes(of: deadline == nil ? 0 : 1, as: UInt8.self)
            var end = 1
            if let deadline {
                unsafe free.storeBytes(of: deadline.littleEndian, toByteOffset: end, as: Int64.self)
                end += 8
            }
            unsafe free.storeBytes(of: revision.littleEndian, toByteOffset: end, as: UInt32.self)
            let start = unsafe CommandCall.write(key.buffer, to: free, at: end + 4)
            end = unsafe CommandCall.write(bytes.buffer, to: free, at: start)
            // Replace the length of this part with the length of the whole value.
            let length = UInt32(valueLength).littleEndian
            unsafe free.storeBytes(of: length, toByteOffset: start, as: UInt32.self)
            return end
        }
    }

    /// Writes everything that precedes the value in a snapshot. This never needs the disk.
    func writeHead(to writer: inout ByteWriter) {
        guard !isString else { return writeString(beginningWith: .empty, to: &writer) }
        let first: UInt8 = type.number << 1 | hashFlags.rawValue
        writer.write(first | (hasDeadline ? 1 : 0))
        if hasDeadline { writer.write(deadline) }
        writer.write(revision)
        unsafe writer.write(counted: key.buffer)
        writer.write(UInt64(tree?.elements.byteCount ?? valueLength))
        if let expiring = tree?.elements.expiringFields {
            writer.write(UInt64(expiring.elements.byteCount))
        }
    }

    private func writeElements(_ part: Range<Int>, to writer: inout ByteWriter) {
        if part.lowerBound == 0 { writeHead(to: &writer) }
        guard let elements = tree?.elements else {
            return unsafe writer.write(raw: value[part].buffer)
        }
        let expiring: Elements? = elements.expiringFields?.elements
        let split: Int = elements.byteCount
        elements.visitBytes(part.clamped(to: 0..<split)) { unsafe writer.write(raw: $0.buffer) }
        expiring?.visitBytes(max(0, part.lowerBound - split)..<max(0, part.upperBound - split)) {
            unsafe writer.write(raw: $0.buffer)
        }
    }
}
