// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The trace of a run: a ring buffer of the most recent lines, and a hash of all lines.
struct Trace {
    /// The kind of event that a trace line records.
    enum Kind: UInt8 {
        case start, loaded, recovered, stored, founded
        case frame, connected, disconnected, refused
        case turn, role, logDone, logRead, applied
        case proposed, read, acknowledged, answered, rejected, unknown, unavailable
        case down, fault, ended
    }

    /// One event in the trace. What the numbers `a` to `d` mean depends on the kind; see ``TraceText``.
    struct Line {
        let time: MonotonicTime
        let kind: Kind
        /// The Raft group in which the event happened, as its position among the run's groups
        /// (``SimulatedGroup/number``).
        let group: Int
        let member: UInt16
        let a: UInt64
        let b: UInt64
        let c: UInt64
        let d: UInt64
    }

    private(set) var hash: UInt64 = 0xCBF2_9CE4_8422_2325
    private var ring: [Line] = []
    private var next = 0
    private let capacity: Int
    /// If set, this is called with every line that is added to the trace.
    var observer: ((Line) -> Void)?
    /// If set, this is called with each free-text note for the trace. Notes are neither kept nor hashed.
    var noteObserver: ((MonotonicTime, String) -> Void)?

    init(lines: Int) {
        capacity = max(1, lines)
        ring.reserveCapacity(capacity)
    }

    mutating func add(_ line: Line) {
        mix(line.time.nanoseconds)
        mix(UInt64(line.group) << 40 | UInt64(line.kind.rawValue) << 32 | UInt64(line.member))
        mix(line.a)
        mix(line.b)
        mix(line.c)
        mix(line.d)
        if ring.count < capacity {
            ring.append(line)
        } else {
            ring[next] = line
        }
        next = next + 1 == capacity ? 0 : next + 1
        observer?(line)
    }

    mutating func mix(_ value: UInt64) {
        hash = (hash ^ value) &* 0x9E37_79B9_7F4A_7C15
        hash ^= hash >> 29
    }

    /// The newest trace lines, oldest first.
    var lines: [Line] {
        ring.count < capacity ? ring : Array(ring[next...] + ring[..<next])
    }
}

/// Adds the lines of one group to the run's trace.
struct GroupTrace {
    let scheduler: Scheduler
    let group: Int

    func add(
        _ kind: Trace.Kind, _ member: MemberID?, at time: MonotonicTime, _ a: UInt64 = 0,
        _ b: UInt64 = 0, _ c: UInt64 = 0, _ d: UInt64 = 0
    ) {
        scheduler.trace.add(
            Trace.Line(
                time: time, kind: kind, group: group, member: member?.rawValue ?? 0, a: a, b: b,
                c: c, d: d))
    }
}
