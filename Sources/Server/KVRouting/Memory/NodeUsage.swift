// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import Raft

/// Bytes of each `MemoryKind`.
package struct MemorySize: Equatable, Sendable {
    package var data: Int = 0
    package var keys: Int = 0

    package init(data: Int = 0, keys: Int = 0) {
        self.data = data
        self.keys = keys
    }

    /// No sum of such sizes overflows.
    package static var maximumBytes: Int { 1 << 46 }

    subscript(kind: MemoryKind) -> Int { kind == .data ? data : keys }

    var atLeastZero: MemorySize { MemorySize(data: max(0, data), keys: max(0, keys)) }

    static func + (left: MemorySize, right: MemorySize) -> MemorySize {
        MemorySize(data: left.data + right.data, keys: left.keys + right.keys)
    }

    static func - (left: MemorySize, right: MemorySize) -> MemorySize {
        MemorySize(data: left.data - right.data, keys: left.keys - right.keys)
    }
}

/// What one replica holds.
package struct ReplicaUsage: Equatable, Sendable {
    /// How suitable a replica is for choosing its group's victims.
    package enum Role: UInt8, Sendable {
        /// It has not caught up after its start.
        case starting
        /// It is behind, and has applied nothing for a long time.
        case stuck
        case leaderless, follower, leader
    }

    package let group: GroupNumber
    /// Its last applied entry; 0 if its size is unknown.
    package var index: UInt64 = 0
    /// A checksum of the slots that ``size`` covers; nil if it covers only a part of the replica's keys.
    package var layout: UInt32?
    package var size: MemorySize = MemorySize()
    package var role: Role = .starting
    /// The logarithm of its recent reads.
    package var reads: UInt8 = 0
    package var hasKeys: Bool = false
    package var hasKeysWithTTL: Bool = false

    package init(
        group: GroupNumber, index: UInt64 = 0, layout: UInt32? = nil,
        size: MemorySize = MemorySize(), role: Role = .starting, reads: UInt8 = 0,
        hasKeys: Bool = false, hasKeysWithTTL: Bool = false
    ) {
        self.group = group
        self.index = index
        self.layout = layout
        self.size = size
        self.role = role
        self.reads = reads
        self.hasKeys = hasKeys
        self.hasKeysWithTTL = hasKeysWithTTL
    }

    /// The size with which the replica counts, given the replica of its group that is furthest ahead.
    func size(following newest: ReplicaUsage?) -> MemorySize {
        guard let newest, newest.index > index, role != .stuck, role != .starting else {
            return size
        }
        // Slots that the newer one has gained may still count in another replica of this one's node.
        let isComparable: Bool = index == 0 || layout != nil && layout == newest.layout
        return isComparable || newest.size.data < size.data ? newest.size : size
    }
}

/// What a node tells the others about its memory.
package struct NodeUsage: Equatable, Sendable {
    package let node: MemberID
    /// 0 stands for no limit.
    package var limits: MemorySize
    package var replicas: [ReplicaUsage]
    /// False if it only updates the listed replicas.
    var isComplete: Bool = true

    package init(
        node: MemberID, limits: MemorySize, replicas: [ReplicaUsage], isComplete: Bool = true
    ) {
        self.node = node
        self.limits = limits
        self.replicas = replicas
        self.isComplete = isComplete
    }
}

extension MemorySize: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let (data, keys): (UInt64, UInt64) = (try reader.read(), try reader.read())
        guard max(data, keys) <= Self.maximumBytes else { throw reader.invalid("size") }
        self.init(data: Int(data), keys: Int(keys))
    }

    package func write(to writer: inout ByteWriter) {
        for bytes in [data, keys] { writer.write(UInt64(clamping: min(bytes, Self.maximumBytes))) }
    }
}

extension ReplicaUsage: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        guard let role = Role(rawValue: try reader.read()) else { throw reader.invalid("role") }
        self.init(
            group: try reader.read(), index: try reader.read(), layout: try reader.next(),
            size: try reader.next(), role: role,
            reads: try reader.read(), hasKeys: try reader.next(), hasKeysWithTTL: try reader.next())
    }

    package func write(to writer: inout ByteWriter) {
        writer.write(tag: role.rawValue, group, index, layout, size, reads, hasKeys, hasKeysWithTTL)
    }
}

extension NodeUsage: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            node: try reader.node(), limits: try reader.next(), replicas: try reader.next(),
            isComplete: try reader.next())
    }

    package func write(to writer: inout ByteWriter) {
        writer.write(node.rawValue)
        limits.write(to: &writer)
        replicas.write(to: &writer)
        isComplete.write(to: &writer)
    }
}
