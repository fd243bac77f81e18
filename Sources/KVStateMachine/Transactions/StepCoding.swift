// SPDX-License-Identifier: Apache-2.0

package import Raft

// The log format of transaction steps. A struct is its properties in order. An enum is a byte for its case, and then its values.

extension TransactionID: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(time: UInt64(try reader.time()), nonce: try reader.read())
    }

    package func write(to writer: inout ByteWriter) { writer.write(fields: time, nonce) }
}

extension TransactionStep: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        // In a `prepare` or `decide`, the tag has flags. 0x80 means that a round precedes the other properties, and
        // 0x40 marks a batch. In a `decide`, 0x20 means that the slots of its requests follow the properties.
        var tag: UInt8 = try reader.read()
        let hasRequests: Bool = tag & 0x3F == 0x22
        if hasRequests { tag ^= 0x20 }
        let isBatch: Bool = tag & 0x7F == 0x41 || tag & 0x7F == 0x42
        if isBatch { tag ^= 0x40 }
        let round: CallRound? = tag == 0x81 || tag == 0x82 ? try CallRound(from: &reader) : nil
        switch round == nil ? tag : tag & 0x7F {
        case 1:
            self = try .prepare(
                Prepare(
                    id: reader.field(), waits: reader.field(), part: reader.field(),
                    homeSlot: reader.read(), exports: reader.keys(), wholeKeys: reader.keys(),
                    optionalBytes: reader.read(), round: round, isBatch: isBatch))
        case 2:
            self = try .decide(
                Decide(
                    id: reader.field(), waits: reader.field(), part: reader.field(),
                    participants: reader.field(), layout: reader.field(),
                    identity: reader.field(), digest: reader.read(), refusal: reader.field(),
                    round: round, isBatch: isBatch,
                    requests: hasRequests ? RequestSlots(from: &reader) : nil))
        case 3: self = .commit(try reader.field())
        case 4: self = try .abort(reader.field(), slot: reader.read())
        case 5: self = try .finish(reader.field(), replies: reader.field())
        case 6: self = .lock(try reader.field())
        case _: throw DecodingFailure("a step of a transaction", at: reader.position)
        }
    }

    package func write(to writer: inout ByteWriter) {
        switch self {
        case .prepare(let step):
            writer.write(UInt8(step.round == nil ? 1 : 0x81) | UInt8(step.isBatch ? 0x40 : 0))
            step.round?.write(to: &writer)
            writer.write(
                fields: step.id, step.waits, step.part, step.homeSlot, step.exports,
                step.wholeKeys, step.optionalBytes)
        case .decide(let step):
            let flags: UInt8 = (step.isBatch ? 0x40 : 0) | (step.requests == nil ? 0 : 0x20)
            writer.write(UInt8(step.round == nil ? 2 : 0x82) | flags)
            step.round?.write(to: &writer)
            writer.write(
                fields: step.id, step.waits, step.part, step.participants, step.layout,
                step.identity, step.digest, step.refusal)
            step.requests?.write(to: &writer)
        case .commit(let step): writer.write(fields: UInt8(3), step)
        case .abort(let id, let slot): writer.write(fields: UInt8(4), id, slot)
        case .finish(let id, let replies): writer.write(fields: UInt8(5), id, replies)
        case .lock(let lock): writer.write(fields: UInt8(6), lock)
        }
    }
}

extension TransactionStep.Part: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try self.init(
            keys: reader.keys(), conditions: reader.field(), commands: reader.transaction())
        guard !keys.isEmpty else { throw DecodingFailure("a key", at: reader.position) }
    }

    package func write(to writer: inout ByteWriter) {
        writer.write(keys: keys)
        writer.write(fields: conditions)
        writer.write(command: commands)
    }
}

extension TransactionStep.Participant: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        (group, slot) = try (reader.read(), reader.read())
        let index: UInt64 = try reader.read()
        (preparedAt, images) = (index & ~(Self.hasOffset | Self.hasScriptTime), try reader.field())
        offset = index & Self.hasOffset == 0 ? 0 : try reader.read()
        guard ClockSetting.range.contains(offset) else {
            throw DecodingFailure("the offset of a clock", at: reader.position)
        }
        scriptTime = index & Self.hasScriptTime == 0 ? 0 : try reader.reading()
    }

    // These bits of the log index say which properties follow.
    private static var hasOffset: UInt64 { 1 << 63 }
    private static var hasScriptTime: UInt64 { 1 << 62 }

    package func write(to writer: inout ByteWriter) {
        let flags: UInt64 =
            (offset == 0 ? 0 : Self.hasOffset) | (scriptTime == 0 ? 0 : Self.hasScriptTime)
        writer.write(fields: group, slot, preparedAt | flags, images)
        if offset != 0 { writer.write(offset) }
        if scriptTime != 0 { writer.write(scriptTime) }
    }
}

extension TransactionStep.Commit: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try self.init(
            marker: reader.field(), slot: reader.read(), time: reader.time(),
            results: reader.field(), replays: reader.transaction())
        let hasScriptTime: Bool
        (isRecovery, hasRounds, hasScriptTime) = try reader.threeFlags()
        if hasScriptTime { scriptTime = try reader.reading() }
    }

    package func write(to writer: inout ByteWriter) {
        writer.write(fields: marker, slot, time, results)
        writer.write(command: replays)
        writer.write(flags: isRecovery, hasRounds, scriptTime != 0)
        if scriptTime != 0 { writer.write(scriptTime) }
    }
}

extension TransactionMarker: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try self.init(id: reader.field(), groups: reader.field(), starts: reader.field())
    }

    package func write(to writer: inout ByteWriter) { writer.write(fields: id, groups, starts) }
}

extension KeyCondition: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        key = try reader.key()
        switch try reader.read(UInt8.self) {
        case 0: test = .revision(try reader.read())
        case 1: test = try .exists(reader.field(), group: reader.field())
        case 4: test = try .hasAtMost(reader.read(), isList: reader.field())
        case _: throw DecodingFailure("a condition", at: reader.position)
        }
    }

    func write(to writer: inout ByteWriter) {
        switch test {
        case .revision(let revision): writer.write(fields: key, UInt8(0), revision)
        case .exists(let expected, let group): writer.write(fields: key, UInt8(1), expected, group)
        case .hasAtMost(let count, let isList): writer.write(fields: key, UInt8(4), count, isList)
        }
    }
}

// An outcome is an array: the encoded case, and then the client's reply if it has one.
extension StepOutcome {
    /// nil for a reply that is no outcome, such as an error.
    package init?(_ reply: KVReply) {
        guard case .array(let items) = reply, case .bytes(let bytes) = items.first else {
            return nil
        }
        let inner: KVReply? = items.dropFirst().first
        var reader: ByteReader = ByteReader(bytes)
        do throws(DecodingFailure) {
            switch try reader.read(UInt8.self) {
            case 1: self = .prepared(try reader.field())
            case 2: self = .decided(try reader.field(), inner ?? .null)
            case 3: self = .committed(inner)
            case 4: self = .ended(inner ?? .null)
            case 5: self = .aborted
            case 6: self = .alreadyDecided
            case 7: self = .outdated(floor: try reader.read())
            case 8: self = .conditionFailed
            case 9: self = .needsKey(try reader.key())
            case 10: self = .needsValue(try reader.key())
            case 20: self = .needsRound(try reader.field())
            case _: return nil
            }
        } catch {
            return nil
        }
    }

    package var reply: KVReply {
        func encode<each Value: WireCodable>(
            _ tag: UInt8, _ values: repeat each Value, with inner: KVReply? = nil
        ) -> KVReply {
            var writer: ByteWriter = ByteWriter()
            writer.write(fields: tag, repeat each values)
            return .array([.bytes(writer.bytes), inner].compactMap(\.self))
        }
        switch self {
        case .prepared(let participant): return encode(1, participant)
        case .decided(let commits, let reply): return encode(2, commits, with: reply)
        case .committed(let reply): return encode(3, with: reply)
        case .ended(let reply): return encode(4, with: reply)
        case .aborted: return encode(5)
        case .alreadyDecided: return encode(6)
        case .outdated(let floor): return encode(7, floor)
        case .conditionFailed: return encode(8)
        case .needsKey(let key): return encode(9, key)
        case .needsValue(let key): return encode(10, key)
        case .needsRound(let round): return encode(20, round)
        }
    }
}
