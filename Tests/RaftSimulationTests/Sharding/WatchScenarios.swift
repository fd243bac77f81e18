// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVGateway
import RESP
import Raft
import RaftSimulation
import Testing

@testable import KVSimulation

struct WatchScenarios {
    @Test(
        "an initial sync omits a key that moves and is deleted before the target starts its part",
        .slow)
    func moveBetweenTheStartsOfASync() throws {
        let script: MoveScript = try MoveScript()
        script.call("SET gone{a} 1", "SET kept{a} 1")
        let node: MemberID = try script.followers(of: script.source)[0]
        let targets: [MemberID] = script.nodes(of: script.target)
        script.cluster.directory.hosting?.drops = { from, to, message in
            guard case .packet = message else { return false }
            return from == node && targets.contains(to)
        }
        var (copy, isReady): ([String: String], Bool) = ([:], false)
        let watcher: ClientConnection = script.connect(to: node)
        watcher.onEvent = { event in
            if event[position: 1].text == "begin" { copy = [:] }
            if event[position: 1].text == "ready" { isReady = true }
            if let key = event[position: 3].text { copy[key] = event[position: 4].text }
        }
        let reply = script.send("KV.WATCH", on: watcher)
        script.run(milliseconds: 20)
        try script.move()
        script.call("DEL gone{a}", "SET kept{a} 2")
        script.cluster.directory.hosting?.drops = nil
        #expect(try reply() == "OK")
        try script.run { isReady }
        #expect(copy == ["kept{a}": "2"])
    }

    @Test(
        "a watcher is told of keys that move and are deleted during the target's part of a sync",
        .slow)
    func moveIntoAnUnfinishedSync() throws {
        let script: MoveScript = try MoveScript()
        let name: String = String(repeating: "x", count: 30_000)
        let keys: [String] = (0..<8).map { "gone\($0){a}" }
        for number in 0..<40 { script.call("SET \(name)\(number){b} 1") }
        for key in keys { script.call("SET \(key) 1") }
        let node: MemberID = try script.followers(of: script.source)[0]
        let targets: [MemberID] = script.nodes(of: script.target)
        var (copy, isReady): ([String: String], Bool) = ([:], false)
        let watcher: ClientConnection = script.connect(to: node)
        watcher.onEvent = { event in
            if event[position: 1].text == "begin" { copy = [:] }
            if event[position: 1].text == "ready" { isReady = true }
            if let key = event[position: 3].text { copy[key] = event[position: 4].text }
        }
        #expect(try script.send("KV.WATCH", on: watcher)() == "OK")
        // Without acknowledgements, the target stops its part after a few keys.
        script.cluster.directory.hosting?.drops = { from, to, message in
            guard case .packet = message else { return false }
            return from == node && targets.contains(to)
        }
        try script.run { keys.allSatisfy { copy[$0] != nil } }
        try script.move()
        script.call("DEL " + keys.joined(separator: " "))
        #expect(!isReady)
        script.cluster.directory.hosting?.drops = nil
        try script.run { isReady }
        #expect(copy.keys.filter(keys.contains).isEmpty)
    }
}
