// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine

/// Marks the step of a move among a group's keyspace events. It is sent as an event without a class.
enum MoveMarker: Equatable {
    case released(UInt32)
    case owned(UInt32)

    /// The markers of a group's latest moves.
    static func all(in slots: GroupSlots?) -> [MoveMarker] {
        var markers: [MoveMarker] = []
        if let move = slots?.outgoing, case .released = move.stage {
            markers.append(.released(move.id))
        }
        if let move = slots?.incoming, move.stage == .owned { markers.append(.owned(move.id)) }
        return markers
    }

    init?(_ event: KeyEvent) {
        guard event.type.isEmpty, let move = UInt32(String(decoding: event.key, as: UTF8.self))
        else { return nil }
        self = event.name == "owned" ? .owned(move) : .released(move)
    }

    var event: KeyEvent {
        let (name, move): (String, UInt32) =
            switch self {
            case .released(let move): ("released", move)
            case .owned(let move): ("owned", move)
            }
        return KeyEvent(name: name, type: [], key: Array("\(move)".utf8), database: 0)
    }
}

/// Keeps the events of each key in order when its slot moves, although the replica of the old group may lag.
///
/// After a group has got slots, its events wait until the old group's events have reached the release of these slots.
struct KeyEventOrder {
    private struct Hold {
        let group: GroupNumber
        let move: UInt32
        /// In milliseconds. The release never arrives if its replica fails.
        var until: UInt64
        var events: [(event: KeyEvent, until: UInt64)] = []
    }

    private var holds: [Hold] = []
    private var heldBytes: Int = 0
    /// The latest moves whose release has arrived.
    private var released: [UInt32] = []

    /// Until then, a release may have been missed.
    private var gapEnd: UInt64 = 0

    static var timeout: UInt64 { 30_000 }
    static var timeoutAfterGap: UInt64 { 2000 }
    static var maximumBytes: Int { 32 << 20 }

    mutating func add(
        _ events: [KeyEvent], of group: GroupNumber, at now: UInt64, publish: (KeyEvent) -> Void
    ) {
        let until: UInt64 = now + (now < gapEnd ? Self.timeoutAfterGap : Self.timeout)
        for event in events { route(event, of: group, until: until, publish) }
        resume(at: now, publish: publish)
    }

    /// Shortens the waits, because events begin to come from another replica, which may be past a release.
    mutating func noteGap(at now: UInt64) {
        gapEnd = now + Self.timeoutAfterGap
        shortenWaits(at: now)
    }

    /// Shortens only the waits that have begun.
    mutating func shortenWaits(at now: UInt64) {
        let end: UInt64 = now + Self.timeoutAfterGap
        for index in holds.indices {
            holds[index].until = min(holds[index].until, end)
            holds[index].events = holds[index].events.map { ($0.event, min($0.until, end)) }
        }
    }

    /// Publishes the events whose wait is over.
    mutating func resume(at now: UInt64, publish: (KeyEvent) -> Void) {
        while let index = holds.firstIndex(where: { released.contains($0.move) })
            ?? holds.firstIndex(where: { $0.until <= now || heldBytes > Self.maximumBytes })
        {
            let hold: Hold = holds.remove(at: index)
            for (event, until) in hold.events {
                heldBytes -= Self.size(of: event)
                route(event, of: hold.group, until: until, publish)
            }
        }
    }

    private mutating func route(
        _ event: KeyEvent, of group: GroupNumber, until: UInt64, _ publish: (KeyEvent) -> Void
    ) {
        if let index = holds.firstIndex(where: { $0.group == group }) {
            heldBytes += Self.size(of: event)
            return holds[index].events.append((event, until))
        }
        switch MoveMarker(event) {
        case nil: publish(event)
        case .released(let move): released = released.suffix(255) + [move]
        case .owned(let move):
            if !released.contains(move) {
                holds.append(Hold(group: group, move: move, until: until))
            }
        }
    }

    private static func size(of event: KeyEvent) -> Int { event.key.count + 96 }
}
