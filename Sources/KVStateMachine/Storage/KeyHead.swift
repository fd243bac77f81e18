// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// What precedes the value of a key in a snapshot: see ``KVStore/write(_:to:)``.
struct KeyHead {
    let type: DataType
    let flags: HashFlags
    let deadline: Int64?
    let revision: UInt32
    /// The range of the key in the reader's bytes.
    let key: Range<Int>

    @inline(__always)
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        let start: Int = reader.position
        let first: UInt8 = try reader.read()
        flags = HashFlags(rawValue: first).intersection(.all)
        let rest: UInt8 = first & ~flags.rawValue
        let type: DataType? = rest < 2 ? .string : DataType.numbered(rest >> 1)
        guard let type, rest < 2 || type != .string, flags.isEmpty || type.layout == .fields else {
            throw DecodingFailure("a type of value, not \(first >> 1)", at: start)
        }
        self.type = type
        deadline = rest & 1 == 0 ? nil : try reader.read()
        revision = try reader.read()
        key = try reader.readCountedRange()
        guard key.count <= KVStore.maximumKeyBytes else {
            throw DecodingFailure("a key, not \(key.count) bytes", at: start)
        }
    }
}
