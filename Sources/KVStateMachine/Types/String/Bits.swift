// SPDX-License-Identifier: Apache-2.0

// Bit 0 of a string is the most significant bit of its first byte.
enum BitCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .write(
            166, "setbit", 4, [.denyoom, .expands], .string, since: "2.2.0",
            "Set or clear a bit of a string and return the old bit", syntax: "key offset 0|1",
            complexity: "O(1), O(N) where N is the length of a value that grows.",
            from: .redis7Commands,
            check: afterKey { call throws(KVError) in
                _ = try call.bitOffset()
                _ = try call.bit()
            }
        ) { keyspace, call throws(KVError) in
            let (key, offset, isSet) = (call.key(), try call.bitOffset(), try call.bit())
            let position = keyspace.find(key)
            guard position?.entry.isString ?? true else { throw .wrongType }
            let (place, mask) = (offset / 8, UInt8(0x80) >> UInt8(offset % 8))
            let length = position?.entry.valueLength ?? 0
            let old = place < length ? position?.entry.value[place] ?? 0 : 0
            let wasSet = old & mask != 0
            if wasSet != isSet || place >= length {
                unsafe withUnsafeBytes(of: isSet ? old | mask : old & ~mask) {
                    let byte: ByteView = unsafe ByteView($0)
                    let isDeferred: Bool = keyspace.defersWrite(
                        to: key, position?.entry, from: place, byte, for: call
                    ) { { _, _ in .integer(wasSet ? 1 : 0) } }
                    if !isDeferred { keyspace.overwrite(key, from: place, with: byte) }
                }
            }
            return .integer(wasSet ? 1 : 0)
        }.inCategory(.bitmap),
        .read(
            167, "getbit", 3, .fast, .string, since: "2.2.0", "Get a bit of a key's value",
            syntax: "key offset",
            from: .redis7Commands,
            check: afterKey { call throws(KVError) in _ = try call.bitOffset() }
        ) { keyspace, call throws(KVError) in
            let (key, offset) = (call.key(), try call.bitOffset())
            guard let entry = keyspace.entry(of: key) else { return .reply(.integer(0)) }
            guard entry.isString else { throw .wrongType }
            guard offset / 8 < entry.valueLength else { return .reply(.integer(0)) }
            let isSet = entry.value[offset / 8] & UInt8(0x80) >> UInt8(offset % 8) != 0
            return .reply(.integer(isSet ? 1 : 0))
        }.inCategory(.bitmap),
    ]
}

extension CommandCall {
    fileprivate mutating func bitOffset() throws(KVError) -> Int {
        let parsed: Int64? = IntegerText.parse(next())
        guard let offset = parsed, offset >= 0,
            offset < 8 * Int64(semantics.maximumValueBytes)
        else { throw .bitOffset(parsed, semantics) }
        return Int(offset)
    }

    fileprivate mutating func bit() throws(KVError) -> Bool {
        guard let bit = IntegerText.parse(next()), 0...1 ~= bit else {
            throw KVError("ERR bit is not an integer or out of range")
        }
        return bit == 1
    }
}
