// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import Testing

@testable import KVControl
@testable import KVGateway

@Suite("The order of keyspace events across moves")
final class KeyEventOrderTests {
    private var order = KeyEventOrder()
    private var published: [String] = []

    private func add(_ events: KeyEvent..., of group: GroupNumber) {
        order.add(events, of: group, at: 0) { published.append($0.name) }
    }

    private func event(_ name: String, keyBytes: Int = 1) -> KeyEvent {
        KeyEvent(name: name, type: .all, key: Array(repeating: 49, count: keyBytes), database: 0)
    }

    @Test("events wait for those of the slot's earlier groups, and other groups go on")
    func chain() {
        add(MoveMarker.owned(8).event, event("third"), of: 3)
        add(MoveMarker.owned(7).event, event("second"), MoveMarker.released(8).event, of: 2)
        add(event("other"), of: 4)
        add(event("first"), MoveMarker.released(7).event, of: 1)
        #expect(published == ["other", "first", "second", "third"])
    }

    @Test("nothing waits if the release comes first")
    func inOrder() {
        add(MoveMarker.released(7).event, of: 1)
        add(MoveMarker.owned(7).event, event("set"), of: 2)
        #expect(published == ["set"])
    }

    @Test("the wait for a lost release is bounded in time and memory")
    func bounds() {
        add(MoveMarker.owned(7).event, event("late"), of: 2)
        order.resume(at: KeyEventOrder.timeout) { published.append($0.name) }
        #expect(published == ["late"])
        add(MoveMarker.owned(8).event, event("large", keyBytes: KeyEventOrder.maximumBytes), of: 2)
        #expect(published == ["late", "large"])
    }

    @Test("a lagging replica is awaited longer than one that has been replaced")
    func lag() {
        add(MoveMarker.owned(7).event, event("set"), of: 2)
        order.resume(at: 15_000) { published.append($0.name) }
        #expect(published.isEmpty)
        order.noteGap(at: 15_000)
        order.resume(at: 17_000) { published.append($0.name) }
        #expect(published == ["set"])
    }
}

@Suite struct `Keyspace events from several replicas of a group` {
    private func admitted(_ batches: [(index: UInt64, batch: UInt64, node: UInt64)]) throws
        -> [Bool]
    {
        var positions = KeyEventPositions()
        return try batches.map {
            var events = [KeyEventPositions.marker(for: .init(index: $0.index, batch: $0.batch))]
            let position = try #require(KeyEventPositions.take(from: &events))
            return positions.admit(position, of: 1, from: try #require(MemberID($0.node)))
        }
    }

    @Test func `are admitted once, although the next replica is behind`() throws {
        let admitted = try admitted([(5, 0, 1), (5, 1, 1), (4, 0, 2), (5, 2, 2), (6, 0, 2)])
        #expect(admitted == [true, true, false, false, true])
    }

    @Test func `are admitted once, although a replica applies its log again`() throws {
        let admitted = try admitted([(5, 0, 1), (4, 0, 1), (5, 0, 1), (6, 0, 1)])
        #expect(admitted == [true, false, false, true])
    }
}
