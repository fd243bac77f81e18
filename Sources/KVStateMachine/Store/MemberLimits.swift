// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The memory limits of the members. They are part of the replicated state.
package struct MemberLimits: Equatable, Sendable {
    /// A limit in bytes for each member that has one.
    package struct Table: Equatable, Sendable {
        fileprivate struct Limit: Equatable {
            let member: MemberID
            /// Always positive.
            let bytes: Int
        }

        /// Sorted by member.
        fileprivate var limits: [Limit] = []

        package var members: [MemberID] { limits.map(\.member) }

        /// A member's limit in bytes; 0 if it has none.
        package subscript(member: MemberID) -> Int {
            get { limits.first { $0.member == member }?.bytes ?? 0 }
            set {
                limits.removeAll { $0.member == member }
                guard newValue > 0 else { return }
                limits.append(Limit(member: member, bytes: newValue))
                limits.sort { $0.member < $1.member }
            }
        }

        /// The smallest limit in bytes; nil if there is none.
        package func smallest(excluding members: [MemberID] = []) -> Int? {
            limits.lazy.filter { !members.contains($0.member) }.map(\.bytes).min()
        }

        fileprivate var digest: UInt64 {
            limits.reduce(0) { digest, limit in
                let mixed = (digest &+ UInt64(limit.member.rawValue)) &* 0x9E37_79B9_7F4A_7C15
                return (mixed &+ UInt64(limit.bytes)) &* 0xBF58_476D_1CE4_E5B9
            }
        }

        /// - Returns: False if the limit is not positive, or its member is out of order.
        fileprivate mutating func append(_ bytes: Int, of member: MemberID?) -> Bool {
            guard let member, bytes > 0, limits.last.map({ $0.member < member }) ?? true else {
                return false
            }
            limits.append(Limit(member: member, bytes: bytes))
            return true
        }
    }

    /// The limits on ``KVStore/datasetBytes``, from `--max-memory`.
    package internal(set) var data: Table = Table()
    /// The limits on ``KVStore/keyBytes``, from `--resident-memory`. Empty before machine version 13.
    package internal(set) var keys: Table = Table()

    package init() {}

    package var isEmpty: Bool { data.limits.isEmpty && keys.limits.isEmpty }

    /// The contribution to the state hash; 0 if there is no limit.
    var digest: UInt64 { data.digest &+ keys.digest &* 0x94D0_49BB_1331_11EB }

    /// Writes the count in 4 bytes, then for each limit the member's id in 8 and the size in 8.
    ///
    /// The limits on keys come last, and their sizes are negated.
    func write(to writer: inout ByteWriter) {
        writer.write(UInt32(data.limits.count + keys.limits.count))
        for (table, sign) in [(data, 1), (keys, -1)] {
            for limit in table.limits {
                writer.write(UInt64(limit.member.rawValue))
                writer.write(Int64(sign * limit.bytes))
            }
        }
    }

    /// Reads at least one limit.
    init(restoring reader: inout ByteReader) throws(DecodingFailure) {
        let start = reader.position
        for _ in 0..<(try reader.read(UInt32.self)) {
            let member = MemberID(try reader.read(UInt64.self))
            let bytes = Int(try reader.read(Int64.self))
            let isValid: Bool =
                bytes < 0
                ? keys.append(0 &- bytes, of: member)
                : keys.limits.isEmpty && data.append(bytes, of: member)
            guard isValid else {
                throw DecodingFailure("positive memory limits sorted by member", at: start)
            }
        }
        guard !isEmpty else { throw DecodingFailure("at least one memory limit", at: start) }
    }
}
