// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVShipping
internal import KVStateMachine
internal import Raft

/// Takes the snapshots of all groups at one point in time for a download, and reads them from their nodes.
///
/// It keeps moves paused for as long as it exists, because the replicas keep such snapshots only during a pause.
final class ClusterSnapshot: GroupSnapshots {
    private typealias Part = BackupCoordinator.Snapshot

    private let admin: GroupAdmin
    private let completion: (Result<Int, KVError>) -> Void
    /// In milliseconds.
    private let deadline: UInt64
    /// The directory's comes first.
    private var parts: [Part] = []
    private var barrierMilliseconds: UInt16 = 250

    private static var pauseMilliseconds: UInt32 { 10_000 }
    private static var retryMilliseconds: UInt64 { 100 }
    private static let moving: KVError = KVError(
        "TRYAGAIN a move has not ended, so the groups cannot be exported: see kvcli group status")

    /// - Parameter completion: Called later, with the number of snapshots.
    init(_ admin: GroupAdmin, completion: @escaping (Result<Int, KVError>) -> Void) {
        (self.admin, self.completion, deadline) = (admin, completion, admin.member.now + 60_000)
        renewPause()
        retry(after: Self.moving)
    }

    func read(
        _ range: Range<Int>, ofSnapshot position: Int, completion: @escaping ([UInt8]?) -> Void
    ) {
        guard !range.isEmpty else { return admin.calls.after(milliseconds: 0) { completion([]) } }
        let (part, count): (Part, Int) = (parts[position], min(range.count, GroupRead.maximumBytes))
        admin.calls.ask(
            .ship(.snapshot(part.index, offset: range.lowerBound, count: count)), of: part.group,
            on: part.node
        ) { [weak self] reply in
            guard let self else { return }
            if case .error(let error) = reply, error.message.hasPrefix("BUSY") {
                return admin.calls.after(milliseconds: Self.retryMilliseconds) { [weak self] in
                    self?.read(range, ofSnapshot: position, completion: completion)
                }
            }
            guard case .bytes(let encoded) = reply, let bytes = try? GroupShipment(encoded).bytes
            else { return completion(nil) }
            guard bytes.count == count, count < range.count else { return completion(bytes) }
            read(range.dropFirst(count), ofSnapshot: position) { rest in
                completion(rest.map { bytes + $0 })
            }
        }
    }

    private func renewPause() {
        // An operator's longer pause stays.
        if admin.map?.pausedUntil ?? 0 < admin.member.clusterTime
            + Int64(Self.pauseMilliseconds / 2)
        {
            admin.calls.change(.pauseFor(milliseconds: Self.pauseMilliseconds)) { _ in }
        }
        admin.calls.after(milliseconds: 1000) { [weak self] in self?.renewPause() }
    }

    private func begin(by map: ClusterMap) {
        // The copy of a large database can take longer than any client waits.
        guard map.moves.allSatisfy({ $0.slots.database != 0 }) else {
            return retry(after: Self.moving)
        }
        BackupCoordinator(admin.member, admin.calls, barrierMilliseconds) { [weak self] in
            self?.take($0, by: map)
        }.start(map, on: admin.presentNodes(of: map))
    }

    private func take(_ result: Result<[Part], KVError>, by map: ClusterMap) {
        switch result {
        case .success(let begun): parts = begun
        case .failure(let error):
            guard !error.message.hasPrefix("CLUSTERDOWN") else {
                return completion(.failure(error))
            }
            barrierMilliseconds = min(2 * barrierMilliseconds, 2000)
            return retry(after: error)
        }
        checkMoves(of: map) { [weak self] areCopying in
            self?.withMap { snapshot, current in
                // Without a handover in between, the snapshots hold every key once.
                guard areCopying, current.lastMove == map.lastMove, current.moves == map.moves
                else { return snapshot.retry(after: Self.moving) }
                snapshot.completion(.success(snapshot.parts.count))
            }
        }
    }

    /// Asks the replicas whose snapshots have begun whether the moves are still copying.
    private func checkMoves(of map: ClusterMap, completion: @escaping (Bool) -> Void) {
        var areCopying: Bool = true
        let all: Countdown = Countdown { completion(areCopying) }
        for part in parts {
            guard let move = map.move(involving: part.group) else { continue }
            all.enter()
            admin.calls.askState(of: part.group, on: part.node) { state in
                defer { all.leave() }
                guard let state, state.isServing, let slots = state.slots,
                    slots.outgoing?.id != move.id || slots.outgoing?.stage == .copying,
                    slots.incoming?.id != move.id || slots.incoming?.stage == .receiving
                else { return areCopying = false }
            }
        }
        all.leave()
    }

    private func retry(after error: KVError) {
        guard admin.member.now < deadline else { return completion(.failure(error)) }
        admin.calls.after(milliseconds: Self.retryMilliseconds) { [weak self] in
            self?.withMap { $0.begin(by: $1) }
        }
    }

    private func withMap(_ body: @escaping (ClusterSnapshot, ClusterMap) -> Void) {
        admin.refresh { [weak self] admin, isCurrent in
            guard let self else { return }
            guard isCurrent, let map = admin.map else {
                return completion(.failure(KVError(GroupAdmin.noLeader)))
            }
            body(self, map)
        }
    }
}
