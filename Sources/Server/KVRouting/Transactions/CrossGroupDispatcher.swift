// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft
import SwiftRaftNumerics

/// Chooses the coordinator for requests whose keys are in several groups. It owns nothing.
enum CrossGroupDispatcher {
    static func start(_ operation: GroupOperation) {
        guard let request = operation.requests.first, request.target != .allGroups else {
            return GroupFence(operation).start()
        }
        guard request.large == nil else {
            let text: String =
                "TOOLARGE a command across groups may have at most \(KVStore.maximumCommandBytes) bytes: give its keys one hash tag; not executed"
            return operation.end(with: [.refused(Array(text.utf8))])
        }
        if let table = operation.table, KeyReservation.isNeeded(for: request, in: table) {
            return KeyReservation.runRequest(of: operation, in: table)
        }
        if case .other(.revisions(_, let keys, _)) = request.details {
            return watch(keys, operation)
        }
        // Parsing a long request has taken much of this event-loop iteration, so plan it in a later one.
        if request.isLong, request.slots.isEmpty {
            return operation.pause { coordinate(request, in: operation) }
        }
        coordinate(request, in: operation)
    }

    private static func coordinate(_ request: RoutedRequest, in operation: GroupOperation) {
        guard let command = request.command else {
            return operation.end(with: [.output(.error(.tooLarge(limit: KVStore.maximumKeyBytes)))])
        }
        request.updateTimeout(at: operation.now)
        if case .other(.blocking(let logged, _, let wait, _)) = request.details {
            return BlockingCoordinator(command, logged, timeout: wait.timeout, in: operation)
                .start()
        }
        operation.router.links.transactions.run(command, in: operation) {
            // The reply to `EXEC` may lack the replies that the front end has given.
            guard case .output(.array(let elements)) = $0.reply, command.id.kind != .transaction,
                elements.count > LongArrayWriter.elementsPerSlice
            else { return end(operation, with: $0.reply) }
            LongArrayWriter(elements, as: request.version, in: operation).write {
                end(operation, with: .buffer($0))
            }
        }
    }

    /// Answers a request. If no group tracks the keys that it has read, the client must not cache them.
    static func end(_ operation: GroupOperation, with reply: Reply) {
        if let tracked = operation.requests[0].tracked,
            tracked.tracksScriptReads || !tracked.keys.isEmpty
        {
            operation.router.connection.receive(
                .invalidate(tracked.tracksScriptReads ? .all : .keys(tracked.keys)))
        }
        operation.end(with: [reply])
    }

    /// `WATCH`. The revisions need not be from one point in time, because `EXEC` compares all of them under locks.
    private static func watch(_ keys: [[UInt8]], _ operation: GroupOperation) {
        guard let owners = operation.table?.map.owners else { return }
        let parts: [(key: GroupNumber, value: [Int])] = Dictionary(grouping: keys.indices) {
            owners[KeySlot.of(keys[$0])].group
        }.sorted { $0.key < $1.key }
        operation.gather(parts) { part, done in
            let own: [[UInt8]] = part.value.map { keys[$0] }
            operation.send(
                .other, .other(.revisions(database: 0, keys: own, .linearizable)), [],
                owners.route(to: KeySlot.of(own[0])).spanning,
                on: operation.link(to: part.key, toLeader: true), completion: done)
        } completion: { answers in
            var revisions: [UInt64] = keys.map { _ in 0 }
            for ((group, indexes), answer) in zip(parts, answers) {
                if let text = answer.refusal { return operation.end(with: [.refused(text)]) }
                guard let found = answer.value?.elements else {
                    operation.noteProgress(in: answer, from: group)
                    guard !operation.isOverdue else {
                        return operation.end(with: [operation.refusal(by: group)])
                    }
                    return operation.pause { watch(keys, operation) }
                }
                for case (let index, .integer(let revision)) in zip(indexes, found) {
                    revisions[index] = UInt64(bitPattern: revision)
                }
            }
            operation.end(with: [.revisions(revisions)])
        }
    }
}
