// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

extension DataType {
    static var stream: DataType { DataType(number: 6, layout: .orderedPairs) }
}

extension TypeDescriptor {
    static let stream: TypeDescriptor = TypeDescriptor(
        .stream, name: "stream",
        commands: [
            StreamCommands.all, StreamReadCommands.all, StreamGroupCommands.all,
            StreamClaimCommands.all, StreamDeletionCommands.all, StreamReleaseCommands.all,
            ProducerCommands.all,
        ].flatMap(\.self),
        encoding: { _, _, _ in "stream" }, isValid: { $0.isSoundInStream },
        rdb: RDBCodec { key, layout, now in
            StreamEncoder(of: key, byteCount: layout.byteCount, at: now)
        } restorer: { first, allocator in
            if case .stream = first {
                StreamRestorer(PackedTree(.stream, in: allocator))
            } else {
                nil
            }
        })
}

extension CommandSpec.Group {
    package static var stream: Self {
        Self("stream", .stream, events: .streams, of: .stream, writeSteps: 4000)
    }
}

extension StreamRestorer: CollectionRestorer {
    /// Eviction stops at the first group, because a group's pending entries arrive in no useful order.
    var allowsEviction: Bool { !hasGroups }

    func add(_ element: RDBElement, at _: Int64) throws(KVError) {
        guard case .stream(let part) = element else { throw .badPayload }
        try add(part)
    }

    func extraBytes(for element: RDBElement) -> Int {
        guard case .stream(let part) = element else { return 0 }
        return extraBytes(forPart: part)
    }

    func finish() throws(KVError) { try endGroup() }
}
