// SPDX-License-Identifier: Apache-2.0

import Raft

/// Copies of other groups' keys, which one read sees in addition to its own group's keys. They are not part of the
/// state.
final class GuestKeys {
    private var keyspace: Keyspace = Keyspace()

    /// - Parameter bytes: The keys as in a snapshot.
    init(_ bytes: [UInt8], secret: PlaceSecret) throws(DecodingFailure) {
        keyspace.replaceSecret(by: secret)
        var reader: ByteReader = ByteReader(bytes)
        while reader.remaining > 0 {
            try keyspace.withStorage { shards throws(DecodingFailure) in
                try SnapshotCodec.stageKey(from: &reader, into: &shards)
            }
        }
    }

    @inline(never)
    func entry(of key: Key) -> Entry? { keyspace.storedEntry(key) }
}

/// The internal commands of ``CombinedReads``.
///
/// They declare no keys, so they wait for no lock. They reply with null if the group no longer serves a key's slot.
enum GuestCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .read(
            680, "kv.lend", -3, [.admin, .noscript], .cluster, since: "1.0.0",
            "Get the size of some keys, and their values unless they are larger than a limit: bytes key [key ...]",
            syntax: "", keys: .none, from: .remoteCalls
        ) { keyspace, call throws(KVError) in
            guard let (size, entries) = try loan(call, in: keyspace) else { return .reply(.null) }
            return .reply(
                .array([
                    .integer(Int64(size)),
                    entries.map { .bytes($0.flatMap(KeyImage.bytes)) } ?? .null,
                ]))
        }.loading(
            .sources { call, keyspace, _ in
                for entry in (try? loan(call, in: keyspace))?.entries ?? [] { entry.requireAll() }
            }
        ).ofMembers,
        .read(
            681, "kv.combine", -4, [.admin, .noscript], .cluster, since: "1.0.0",
            "Answer a read with the values of other groups: command values own-key [own-key ...]",
            syntax: "", keys: .none, from: .remoteCalls
        ) { keyspace, call throws(KVError) in
            guard let command = try? call.next().bytes.fromWire(KVCommand.self),
                CombinedReads.accepts(command),
                case .read(_, let read) = command.id.spec.action,
                let guests = try? GuestKeys(call.next().bytes, secret: keyspace.secret)
            else { throw .syntax }
            guard serves(call.keys(), keyspace) else { return .reply(.null) }
            keyspace.lookups.guests = guests
            defer { keyspace.lookups.guests = nil }
            let isLogged: Bool = call.isLogged
            let answer: KVAnswer = command.withCall(at: call.now) { inner in
                inner.isLogged = isLogged
                return keyspace.answer(read, &inner)
            }
            if case .later(let rest) = answer { rest.guests = guests }
            return answer
        }.loading(
            .sources { call, keyspace, _ in
                for name in call.allArguments.dropFirst(2) {
                    keyspace.peek(Key(name))?.requireAllIfFew()
                }
            }
        ).ofMembers,
    ]

    private static func serves(_ keys: [Key], _ keyspace: borrowing Keyspace) -> Bool {
        // A store of frozen keys has no slots. That is safe, because the live store has accepted the read before.
        guard let slots = keyspace.sharding?.slots else { return keyspace.lookups.frozen != nil }
        return keys.allSatisfy { slots.serves($0.bytes.slot) }
    }

    /// - Returns: The total size, with the entries unless they exceed the limit; nil if a slot is not served here.
    private static func loan(_ call: CommandCall, in keyspace: borrowing Keyspace) throws(KVError)
        -> (size: Int, entries: [Entry]?)?
    {
        var call: CommandCall = call
        let (limit, keys): (Int64, [Key]) = (try call.integer(), call.keys())
        guard serves(keys, keyspace) else { return nil }
        let entries: [Entry] = keys.compactMap { keyspace.entry(of: $0) }
        let size: Int = entries.reduce(0) { $0 + $1.key.count + $1.contentBytes + 32 }
        return (
            size, size <= min(Int(clamping: limit), TransactionLimits.shippedBytes) ? entries : nil
        )
    }
}
