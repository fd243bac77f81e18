// SPDX-License-Identifier: Apache-2.0

/// Whether a member's disk has room for what is to be written, and when to try again what it had none for.
struct DiskRoom: Sendable {
    /// Something that takes room.
    enum Need: Sendable {
        /// What the log lane has been given: until there is room nothing is written here.
        case log
        /// The segment that is made ahead: until there is room, what is left of the current one has to do.
        case spare
        /// Values that leave memory: until there is room, they stay there.
        case values
        /// What snapshots and the compaction of value files need in order to free space.
        case reserve
    }

    private enum Attempt: Sendable, Equatable {
        case due(MonotonicTime)
        case underWay
        /// Something is being thrown away first.
        case awaitsRoom
    }

    private struct Lack: Sendable {
        let need: Need
        var attempt: Attempt
        /// Whether nothing is left that could be thrown away for it at once.
        let isCertain: Bool
    }

    /// How long after it was in vain the same is tried again.
    private static let pause = Interval.seconds(1)

    private var lacks: [Lack] = []
    /// Whether there is not much left, which has been told.
    var isScarce = false

    /// Whether there is no room for something, and none to be made at once.
    var isFull: Bool { lacks.contains { $0.isCertain } }

    func isLacking(_ need: Need) -> Bool { lacks.contains { $0.need == need } }

    /// When something is to be tried again.
    var nextAttempt: MonotonicTime? {
        lacks.compactMap { if case .due(let time) = $0.attempt { time } else { nil } }.min()
    }

    /// Notes that there is no room for something.
    /// - Parameters:
    ///   - isMakingRoom: Whether some is being made; ``madeRoom(at:)`` follows.
    ///   - mayPass: Whether others are about to make some. The next attempt then waits for them.
    mutating func lacks(
        _ need: Need, isMakingRoom: Bool, mayPass: Bool = false, at now: MonotonicTime
    ) {
        let isCertain =
            !isMakingRoom && !mayPass || lacks.contains { $0.need == need && $0.isCertain }
        found(need)
        lacks.append(
            Lack(
                need: need,
                attempt: isMakingRoom && !mayPass ? .awaitsRoom : .due(now + Self.pause),
                isCertain: isCertain))
    }

    /// Notes that there was room for something.
    mutating func found(_ need: Need) { lacks.removeAll { $0.need == need } }

    /// Notes that all was thrown away that could be.
    mutating func madeRoom(at now: MonotonicTime) {
        for place in lacks.indices where lacks[place].attempt == .awaitsRoom {
            lacks[place].attempt = .due(now)
        }
    }

    @inline(__always)
    var lacksNothing: Bool { lacks.isEmpty }

    /// What is to be tried again now.
    mutating func takeDue(at now: MonotonicTime) -> [Need] {
        var due: [Need] = []
        for place in lacks.indices {
            guard case .due(let time) = lacks[place].attempt, time <= now else { continue }
            lacks[place].attempt = .underWay
            due.append(lacks[place].need)
        }
        return due
    }
}
