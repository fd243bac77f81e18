// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Ends the reads of a blocking state machine on time, whatever its thread is doing.
///
/// The replica enforces a read's timeouts only until it has confirmed the read's consistency. The read may then wait
/// for the state machine's thread, or run on it, for any time. The event loop and that thread race to end a read, and
/// the one that removes it from the table wins.
final class ReadLimits<Machine: StateMachine & ~Copyable>: Sendable {
    typealias Node = NodeLane<Machine>

    private enum Phase: Sendable {
        case unconfirmed, queued, running
    }

    private struct Read: Sendable {
        let caller: Node.Patience
        /// The read fails as overloaded if it has not started by this time.
        let startDeadline: MonotonicTime
        let failure: @Sendable (ReadError) -> Void
        var phase: Phase = .unconfirmed

        /// Whether the read may fail now. A caller with callbacks expects no failure while its body runs. An async
        /// call is resumed only once, so the late result is dropped.
        var mayFail: Bool { phase == .queued || phase == .running && caller.call != nil }

        /// When the read fails, unless it ends or starts before.
        var expiry: MonotonicTime? {
            guard mayFail else { return nil }
            return phase == .running
                ? caller.deadline : min(startDeadline, caller.deadline ?? startDeadline)
        }
    }

    private struct State: Sendable {
        /// The unfinished reads, by an id that is never reused.
        var reads: [UInt64: Read] = [:]
        var deadlines: DeadlineQueue = DeadlineQueue()
    }

    private let state: Locked<State> = Locked(State())

    /// When the event loop must call ``expire(at:)``.
    var deadline: MonotonicTime? { state.withLock { $0.deadlines.next } }

    /// Wraps a read so that it does not start once it is cancelled or has failed.
    func limit(
        _ reader: Node.Reader, id: UInt64, for caller: Node.Patience, startDeadline: MonotonicTime
    )
        -> Node.Reader
    {
        let read: Read = Read(caller: caller, startDeadline: startDeadline, failure: reader.failure)
        state.withLock { $0.reads[id] = read }
        return Node.Reader { [self] machine, context in
            let mayRun: Bool = state.withLock { state in
                state.reads[id]?.phase = .running
                return state.reads[id] != nil
            }
            if mayRun, caller.call?.isFinished != true, !reader.body(machine, context) {
                return false
            }
            _ = remove(id)
            return true
        } failure: { [self] error in
            remove(id)?.failure(error)
        }
    }

    /// Takes over the timeouts of a read whose consistency is confirmed.
    func confirm(_ id: UInt64) {
        state.withLock { state in
            state.reads[id]?.phase = .queued
            guard let expiry = state.reads[id]?.expiry else { return }
            state.deadlines.insert(id, at: expiry)
            let reads: [UInt64: Read] = state.reads
            state.deadlines.forget(allBut: reads.count) { reads[$0] != nil }
        }
    }

    /// Fails the confirmed reads whose time is up.
    func expire(at now: MonotonicTime) {
        while let read = takeOverdue(at: now) {
            let isCallersDeadline: Bool = read.caller.deadline.map { $0 <= now } ?? false
            read.failure(isCallersDeadline ? .deadlineExceeded : .overloaded)
        }
    }

    /// Fails the confirmed reads, because the state machine is discarded or stops.
    func abandon(because error: ReadError) {
        let ended: [Read] = state.withLock { state in
            state.reads.filter(\.value.mayFail).keys.sorted().compactMap {
                state.reads.removeValue(forKey: $0)
            }
        }
        for read in ended { read.failure(error) }
    }

    private func takeOverdue(at now: MonotonicTime) -> Read? {
        state.withLock { state in
            while let id = state.deadlines.popDue(at: now) {
                guard let expiry = state.reads[id]?.expiry else { continue }
                if expiry <= now { return state.reads.removeValue(forKey: id) }
                // The read has started in time, and now has until its caller's deadline.
                state.deadlines.insert(id, at: expiry)
            }
            return nil
        }
    }

    private func remove(_ id: UInt64) -> Read? {
        state.withLock { $0.reads.removeValue(forKey: id) }
    }
}
