// SPDX-License-Identifier: Apache-2.0

// `BITFIELD` and `BITFIELD_RO`: integers of any width at any bit offset of a string.
enum BitFieldCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .write(
            213, "bitfield", -2, [.denyoom, .expands], .string, since: "3.2.0",
            "Get, set and increment integer fields within a string",
            syntax: """
                key [GET type offset | SET type offset value | INCRBY type offset increment \
                | OVERFLOW WRAP|SAT|FAIL ...]
                """,
            complexity: "O(1) for each operation.", from: .bitmaps,
            check: { call throws(KVError) in
                _ = call.next()
                _ = try call.bitFields()
                return .values
            }
        ) { keyspace, call throws(KVError) in
            let (key, operations) = (call.key(), try call.bitFields())
            let position = keyspace.find(key)
            guard position?.entry.isString ?? true else { throw .wrongType }
            keyspace.lookups.pass(16 * operations.count)
            // Every operation looks the key up again.
            keyspace.charge(bytes: key.bytes.count * operations.count)
            // Grow the string to cover all writes first, even those that end up changing nothing.
            if let end = operations.filter(\.writes).map(\.end).max() {
                let grows: Bool = end > position?.entry.valueLength ?? 0
                // A rewrite changes the key's revision, so it is right only if the command changes the string.
                if grows || position?.entry.isLong == true && changes(operations, position?.entry),
                    keyspace.defersWrite(
                        to: key, position?.entry, from: end, .empty, for: call,
                        finish: {
                            { key, keyspace in
                                .array(operations.map { carryOut($0, on: key, in: &keyspace) })
                            }
                        })
                {
                    return .null
                }
                if grows { keyspace.overwrite(key, from: end, with: .empty) }
            }
            return .array(operations.map { carryOut($0, on: key, in: &keyspace) })
        }
        .inCategory(.bitmap)
        .keyFlags("RW access update variable_flags")
        .requiring {
            $0.dropFirst().contains { $0.matches("SET") || $0.matches("INCRBY") } ? .all : .read
        }
        .notifying("setbit"),
        .read(
            214, "bitfield_ro", -2, .fast, .string, since: "6.0.0",
            "Get integer fields within a string", syntax: "key [GET type offset ...]",
            complexity: "O(1) for each operation.", from: .bitmaps,
            check: { call throws(KVError) in
                _ = call.next()
                _ = try call.bitFields(mayWrite: false)
                return .values
            }
        ) { keyspace, call throws(KVError) in
            let (entry, operations) = (
                keyspace.entry(of: call.key()), try call.bitFields(mayWrite: false)
            )
            guard entry?.isString ?? true else { throw .wrongType }
            return .reply(
                .array(
                    operations.map {
                        var bytes = $0.bytes(of: entry)
                        return $0.carryOut(on: &bytes)
                    }))
        }.inCategory(.bitmap),
    ]
}

extension CommandCall {
    /// `[GET type offset | [OVERFLOW WRAP | SAT | FAIL] (SET | INCRBY) type offset number …]`
    fileprivate mutating func bitFields(mayWrite: Bool = true) throws(KVError) -> [BitField] {
        var fields: [BitField] = []
        var overflow = BitField.Overflow.wrap
        while !isEmpty {
            if take("OVERFLOW"), !isEmpty {
                if take("WRAP") {
                    overflow = .wrap
                } else if take("SAT") {
                    overflow = .saturate
                } else if take("FAIL") {
                    overflow = .fail
                } else {
                    throw KVError("ERR Invalid OVERFLOW type specified")
                }
                continue
            }
            let gets: Bool = take("GET")
            // Earlier machine versions skip a `SET` that follows `GET`.
            let sets: Bool = (!gets || semantics.lacks(.release5Commands)) && take("SET")
            guard gets || sets || take("INCRBY") else { throw .syntax }
            var field = try BitField(type: word(), offset: word(), overflow, semantics)
            if !gets {
                guard let number = IntegerText.parse(try word()) else { throw .notAnInteger }
                field.action = sets ? .set(number) : .add(number)
            }
            guard fields.count < KVStore.maximumBitFields else { throw .tooManyBitFields }
            fields.append(field)
        }
        guard mayWrite || !fields.contains(where: \.writes) else {
            throw KVError("ERR BITFIELD_RO only supports the GET subcommand")
        }
        return fields
    }
}

extension BitFieldCommands {
    /// True if the operations would write to the string. The first one that does still sees the original bytes.
    fileprivate static func changes(_ operations: [BitField], _ entry: Entry?) -> Bool {
        operations.contains { field in
            var bytes: [UInt8] = field.bytes(of: entry)
            _ = field.carryOut(on: &bytes)
            return bytes != field.bytes(of: entry)
        }
    }

    /// Executes one operation on the stored string, in place.
    fileprivate static func carryOut(_ field: BitField, on key: Key, in keyspace: inout Keyspace)
        -> KVReply
    {
        let old = field.bytes(of: keyspace.find(key)?.entry)
        var bytes = old
        let reply = field.carryOut(on: &bytes)
        if bytes != old {
            unsafe bytes.withUnsafeBytes {
                keyspace.overwrite(key, from: field.start, with: unsafe ByteView($0))
            }
        }
        return reply
    }
}

extension CommandCall {
    fileprivate mutating func word() throws(KVError) -> ByteView {
        guard !isEmpty else { throw .syntax }
        return next()
    }
}

/// One operation of `BITFIELD`.
private struct BitField {
    enum Overflow { case wrap, saturate, fail }
    enum Action { case get, set(Int64), add(Int64) }

    private let isSigned: Bool
    private let width: Int
    private let offset: Int
    private let overflow: Overflow
    var action = Action.get

    init(type: ByteView, offset: ByteView, _ overflow: Overflow, _ semantics: Semantics)
        throws(KVError)
    {
        isSigned = type.count > 0 && type[0] == UInt8(ascii: "i")
        guard type.count > 1, isSigned || type[0] == UInt8(ascii: "u"),
            let width = IntegerText.parse(type[1..<type.count]), width >= 1,
            width <= (isSigned ? 64 : 63)
        else {
            throw KVError(
                "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is."
            )
        }
        self.width = Int(width)
        let isCounted = offset.count > 0 && offset[0] == UInt8(ascii: "#")
        let most = 8 * Int64(semantics.maximumValueBytes)
        let parsed: Int64? = IntegerText.parse(offset[(isCounted ? 1 : 0)..<offset.count])
        guard let given = parsed,
            0..<most ~= given, given * (isCounted ? width : 1) <= most - width
        else {
            let bits: Int64? = parsed.map { min(max($0, -1), 1 << 40) * (isCounted ? width : 1) }
            throw .bitOffset(bits, semantics)
        }
        self.offset = Int(given * (isCounted ? width : 1))
        self.overflow = overflow
    }

    var writes: Bool { if case .get = action { false } else { true } }

    /// The offset of the first byte that holds bits of this field.
    var start: Int { offset / 8 }

    /// The minimum length of a string that holds all bits of this field.
    var end: Int { (offset + width + 7) / 8 }

    /// Returns the bytes of a string that hold this field, padded with zeros beyond the end of the string.
    func bytes(of entry: Entry?) -> [UInt8] {
        let length = entry?.valueLength ?? 0
        let known = min(start, length)..<min(end, length)
        let bytes = entry?.value[known].bytes ?? []
        return bytes + Array(repeating: 0, count: end - start - bytes.count)
    }

    /// The field's bit positions within the result of ``bytes(of:)``.
    private var bits: Range<Int> { offset % 8..<offset % 8 + width }

    private var numbers: ClosedRange<Int128> {
        isSigned
            ? -(1 << Int128(width - 1))...(1 << Int128(width - 1)) - 1
            : 0...(1 << Int128(width)) - 1
    }

    /// - Parameter bytes: See ``bytes(of:)``.
    func carryOut(on bytes: inout [UInt8]) -> KVReply {
        let old = read(bytes)
        let wanted: Int128
        switch action {
        case .get: return .integer(old)
        case .set(let number):
            wanted = isSigned ? Int128(number) : Int128(UInt64(bitPattern: number))
        case .add(let number): wanted = Int128(old) + Int128(number)
        }
        var number = wanted
        if !numbers.contains(wanted) {
            switch overflow {
            case .wrap: break
            case .saturate:
                number = wanted < numbers.lowerBound ? numbers.lowerBound : numbers.upperBound
            case .fail: return .null
            }
        }
        write(UInt64(truncatingIfNeeded: number), to: &bytes)
        if case .set = action { return .integer(old) }
        return .integer(read(bytes))
    }

    private func read(_ bytes: [UInt8]) -> Int64 {
        var number: UInt64 = 0
        for bit in bits { number = number << 1 | UInt64(bytes[bit / 8] >> UInt8(7 - bit % 8) & 1) }
        let unused = 64 - width
        return isSigned
            ? Int64(bitPattern: number << UInt64(unused)) >> Int64(unused) : Int64(number)
    }

    private func write(_ number: UInt64, to bytes: inout [UInt8]) {
        for (place, bit) in bits.enumerated() {
            let mask = UInt8(0x80) >> UInt8(bit % 8)
            let isSet = number >> UInt64(width - 1 - place) & 1 == 1
            bytes[bit / 8] = isSet ? bytes[bit / 8] | mask : bytes[bit / 8] & ~mask
        }
    }
}
