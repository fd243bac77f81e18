// SPDX-License-Identifier: Apache-2.0

import Linearizability
import Raft

extension KVCall {
    /// A command that gives a key a limit, or one that meets the limit it has; most limits are short.
    /// - Parameters:
    ///   - keys: The numbers of the keys to draw from.
    ///   - name: Unique, to tell values apart.
    static func drawLimited(
        _ random: inout SplitMix64, keys: Range<Int>, name: String
    ) -> KVCall {
        let key = "k\(keys.lowerBound + Int(random.next(below: UInt64(keys.count))))"
        let inSeconds = random.next(below: 4) == 0
        let count = 1 + random.next(below: inSeconds ? 2 : 4 << random.next(below: 10))
        let time = Interval.milliseconds(inSeconds ? count * 1000 : count)
        func limited(
            _ command: String, _ request: KeyValueCommand, _ more: [String]
        ) -> KVCall {
            var call = KVCall(command, key, request, more)
            call.limit = Limit(key: key, time: time)
            return call
        }
        func set(_ limit: KeyValueSetOptions.Limit) -> KeyValueCommand {
            .set(Array(name.utf8), KeyValueSetOptions(limit: limit))
        }
        let limit = KeyValueLimit.after(time.nanoseconds)
        switch random.next(below: 12) {
        case 0..<3:
            return limited("SET", set(.to(limit)), [name, inSeconds ? "EX" : "PX", "\(count)"])
        case 3: return limited(inSeconds ? "SETEX" : "PSETEX", set(.to(limit)), ["\(count)", name])
        case 4..<7: return limited(inSeconds ? "EXPIRE" : "PEXPIRE", .expire(limit), ["\(count)"])
        case 7: return KVCall("SET", key, set(.keep), [name, "KEEPTTL"])
        case 8: return KVCall("INCRBY", key, .add(1), ["1"])
        case 9: return KVCall("APPEND", key, .append(Array(name.utf8)), [name])
        case 10: return KVCall("TTL", key, .timeToLive)
        default: return KVCall("PERSIST", key, .persist)
        }
    }

    /// A read of one key.
    static func get(_ key: String) -> KVCall { KVCall("GET", key, .get) }
}
