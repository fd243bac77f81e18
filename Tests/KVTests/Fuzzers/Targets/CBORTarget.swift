// SPDX-License-Identifier: Apache-2.0

import Raft

/// Decodes `Codable` values, and sends them as a remote client's command to a ``TreeMachine``.
struct CBORTarget: FuzzTarget {
    let name = "cbor"

    /// Has a property for each way in which the decoder can be asked.
    private struct Record: Codable {
        var flag: Bool?
        var i8: Int8?
        var i64: Int64?
        var u16: UInt16?
        var u64: UInt64?
        var f32: Float?
        var f64: Double?
        var text: String?
        var data: [UInt8]?
        var set: Set<Int>?
        var span: Range<Int>?
        var list: [Record?]?
        var map: [String: Record]?
        var ints: [Int: Bool]?
        var keys: [[Int]: String]?
    }

    func run(_ input: [UInt8]) throws -> Bool {
        let (entryPoint, bytes) = input.entryPoint
        switch entryPoint {
        case "record": return try roundTrip(Record.self, bytes)
        case "command":
            guard try roundTrip(TreeMachine.Tree.self, bytes) else { return false }
            return try TreeService().propose(bytes)
        default: return false
        }
    }

    private func roundTrip<Value: Codable>(_: Value.Type, _ bytes: [UInt8]) throws -> Bool {
        var reader = ByteReader(bytes)
        guard let value = try? reader.decode(Value.self) else { return false }
        var writers = (ByteWriter(), ByteWriter())
        writers.0.encode(value)
        reader = ByteReader(writers.0.bytes)
        writers.1.encode(try reader.decode(Value.self))
        try reader.finish()
        try FuzzFinding.unless(writers.0.bytes == writers.1.bytes, "a round trip changed the value")
        return true
    }
}
