// SPDX-License-Identifier: Apache-2.0

package import Raft

extension ByteWriter {
    mutating func write<each Value: WireCodable>(fields values: repeat each Value) {
        repeat (each values).write(to: &self)
    }

    /// Writes the same bytes as the array's generic encoding, but avoids its dynamic casts.
    mutating func write(keys: [DatabaseKey]) {
        write(UInt32(keys.count))
        for key in keys { key.write(to: &self) }
    }

    /// Writes flags in one byte. If the others are false, the byte equals the encoding of the first as a `Bool`.
    mutating func write(flags first: Bool, _ second: Bool, _ third: Bool = false) {
        write(UInt8(first ? 1 : 0) | UInt8(second ? 2 : 0) | UInt8(third ? 4 : 0))
    }

    mutating func write(command: KVCommand) {
        write(UInt32(command.byteCount))
        command.write(to: &self)
    }
}

extension ByteReader {
    mutating func field<Value: WireCodable>() throws(DecodingFailure) -> Value {
        try Value(from: &self)
    }

    /// Reads a `MULTI` block of commands that clients may send, into a buffer of its own.
    mutating func transaction() throws(DecodingFailure) -> KVCommand {
        let command: KVCommand = try readCounted().fromWire(KVCommand.self)
        let isValid: Bool = command.withCall(at: 0) { call in
            guard call.command.kind == .transaction else { return false }
            while !call.isEmpty {
                guard case .command(let item) = call.item(), !item.command.spec.isInternal
                else { return false }
            }
            return true
        }
        guard isValid else { throw DecodingFailure("the commands of a client", at: position) }
        return command
    }

    mutating func flags() throws(DecodingFailure) -> (first: Bool, second: Bool) {
        let byte: UInt8 = try read()
        guard byte < 4 else { throw DecodingFailure("two flags", at: position) }
        return (byte & 1 != 0, byte & 2 != 0)
    }

    mutating func threeFlags() throws(DecodingFailure) -> (Bool, Bool, Bool) {
        let byte: UInt8 = try read()
        guard byte < 8 else { throw DecodingFailure("three flags", at: position) }
        return (byte & 1 != 0, byte & 2 != 0, byte & 4 != 0)
    }

    mutating func key() throws(DecodingFailure) -> DatabaseKey { try DatabaseKey(from: &self) }

    mutating func keys() throws(DecodingFailure) -> [DatabaseKey] {
        var keys: [DatabaseKey] = []
        for _ in 0..<(try read(UInt32.self)) { keys.append(try key()) }
        return keys
    }

    mutating func time() throws(DecodingFailure) -> Int64 {
        let time: Int64 = try read()
        guard 0..<1 << 53 ~= time else { throw DecodingFailure("a cluster time", at: position) }
        return time
    }
}

extension [UInt8] {
    static func wire(_ value: some WireCodable) -> [UInt8] {
        var writer: ByteWriter = ByteWriter()
        value.write(to: &writer)
        return writer.bytes
    }

    package func fromWire<Value: WireCodable>(_: Value.Type) throws(DecodingFailure) -> Value {
        var reader: ByteReader = ByteReader(self)
        let value: Value = try Value(from: &reader)
        try reader.finish()
        return value
    }
}

extension Int64 {
    /// Converts a time to another group's clock, within the range that a step can carry.
    func stepTime(shiftedBy milliseconds: Int64) -> Int64 {
        Swift.min(Swift.max(0, shifted(by: milliseconds)), 1 << 53 - 1)
    }
}
