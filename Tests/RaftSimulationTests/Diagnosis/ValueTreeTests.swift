// SPDX-License-Identifier: Apache-2.0

import Synchronization
import Testing

@testable import RaftSimulation

@Suite struct `Comparison of values by reflection` {
    private func sides(_ left: Any, _ right: Any) -> [String]? {
        let difference = ValueDifference(ValueTree(reflecting: left), ValueTree(reflecting: right))
        return (difference?.sides(from: "x")).map { [$0.left, $0.right] }
    }

    enum Lock {
        case free
        case held(by: String, token: Int?)
    }

    @Test func `a path leads through dictionaries, arrays and enum payloads`() {
        let (one, two) = (Lock.held(by: "ann", token: 1), Lock.held(by: "ann", token: nil))
        #expect(
            sides(["a": [one]], ["a": [two]])
                == ["x[\"a\"][0].held.token = 1", "x[\"a\"][0].held.token = nil"])
        #expect(sides(one, Lock.free) == ["x = .held(by: \"ann\", token: 1)", "x = .free"])
        #expect(sides([1], [1, 2]) == ["x[1] is absent", "x[1] = 2"])
    }

    @Test func `the order of a set is no difference`() {
        #expect(sides(Set(0..<100), Set((0..<100).reversed())) == nil)
    }

    final class Node {
        let lock = Mutex(0)
        var next: Node?
        var value = 0
    }

    @Test func `cycles and noncopyable properties are skipped`() {
        let (one, two) = (Node(), Node())
        (one.next, two.next, two.value) = (one, two, 1)
        #expect(sides(one, two) == ["x.value = 0", "x.value = 1"])
        (one.next, two.next) = (nil, nil)
    }

    @Test func `a long value is abbreviated`() {
        #expect(ValueTree.summary(of: String(repeating: "a", count: 5000)).count < 250)
    }
}
