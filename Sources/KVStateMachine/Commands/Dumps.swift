// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

enum DumpCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .read(
            520, "dump", 2, [], .generic, since: "2.6.0",
            "Get the value of a key in Redis' serialization format", syntax: "key",
            complexity: "O(N) where N is the size of the value.", from: .redis8Commands,
            check: answersValues
        ) { keyspace, call throws(KVError) in
            guard let entry = keyspace.entry(of: call.key()) else { return .reply(.null) }
            let payload: PayloadEncoder = try PayloadEncoder(
                entry, at: call.now, lead: keyspace.clock.lead, keyspace.semantics(of: call),
                isCharged: call.isLogged || call.turn > 0)
            return .inParts(in: keyspace) { _, steps in
                payload.proceed(&steps).map(KVAnswer.reply)
            } isReady: {
                payload.isReady(for: $1, in: $0)
            } takePrefix: {
                .bytes(payload.takeBytes())
            }
        }.loading(.scan).withTips(.varies),
        .longWrite(
            521, "restore", -4, [.denyoom, .expands, .dangerous], .generic, since: "2.6.0",
            "Create a key from the reply of DUMP",
            syntax: "key ttl payload [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
            complexity: "O(N log N) where N is the number of elements.",
            from: .redis8Commands,
            check: { call throws(KVError) in
                for _ in 0..<3 { _ = call.next() }
                _ = try RestoreOptions(&call)
                return .small
            }
        ) { keyspace, call throws(KVError) in
            let (key, ttl, payload): (Key, ByteView, ByteView) = (
                call.key(), call.next(), call.next()
            )
            let options: RestoreOptions = try RestoreOptions(&call)
            guard options.replaces || keyspace.find(key) == nil else {
                throw KVError("BUSYKEY Target key name already exists.")
            }
            var deadline: Int64? = try options.deadline(of: ttl, at: keyspace.now, lead: call.lead)
            // Elsewhere the largest number means "no TTL", so SET would not remove this one.
            if deadline == .max, call.semantics.has(.boundaryFixes) { deadline = .max - 1 }
            return try RestoreWork(
                key.bytes.bytes, deadline: deadline,
                payload: keyspace.allocator.longValues.bytes(of: payload), call.semantics)
        }.keyFlags(.overwrite).recreating.loading(.nothing),
    ]
}

/// The options of `RESTORE`. kvd validates `IDLETIME` and `FREQ`, and does not store them.
private struct RestoreOptions {
    private(set) var replaces: Bool = false
    private var isAbsolute: Bool = false

    init(_ call: inout CommandCall) throws(KVError) {
        var (hasIdleTime, hasFrequency): (Bool, Bool) = (false, false)
        while !call.isEmpty {
            if call.take("REPLACE") {
                replaces = true
            } else if call.take("ABSTTL") {
                isAbsolute = true
            } else if !hasFrequency, call.has(2), call.take("IDLETIME") {
                hasIdleTime = true
                guard try call.integer() >= 0 else {
                    throw KVError("ERR Invalid IDLETIME value, must be >= 0")
                }
            } else if !hasIdleTime, call.has(2), call.take("FREQ") {
                hasFrequency = true
                guard 0...255 ~= (try call.integer()) else {
                    throw KVError("ERR Invalid FREQ value, must be >= 0 and <= 255")
                }
            } else {
                throw .syntax
            }
        }
    }

    /// The key's expiry time; nil for a TTL of 0.
    func deadline(of ttl: ByteView, at now: Int64, lead: Int64) throws(KVError) -> Int64? {
        guard let milliseconds = IntegerText.parse(ttl) else { throw .notAnInteger }
        guard milliseconds >= 0 else { throw KVError("ERR Invalid TTL value, must be >= 0") }
        guard milliseconds > 0 else { return nil }
        return isAbsolute ? milliseconds.shifted(by: lead) : now + min(milliseconds, .max - now)
    }
}

extension KVError {
    /// The reply to a payload that the decoder has refused.
    init(_ error: RDBError) {
        self =
            switch error.kind {
            case .versionOrChecksum: KVError("ERR DUMP payload version or checksum are wrong")
            case .damaged, .unsupported: .badPayload
            }
    }
}
