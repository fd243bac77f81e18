// SPDX-License-Identifier: Apache-2.0

import RaftSimulation
import Testing

@testable import Raft

/// Members that were started for different clusters do not wait for each other for ever.
@Suite struct `Founding a cluster` {
    private let ids = (1...3).compactMap { MemberID($0) }

    private func makeBootstrap(_ member: Int, with addresses: [String]) -> Bootstrap {
        Bootstrap(
            member: ids[member],
            members: zip(ids, addresses).map { Peer(id: $0, address: $1) }, begun: nil,
            interval: .milliseconds(50), random: SplitMix64(seed: UInt64(member)), now: .zero)
    }

    /// Lets two members greet each other until both have ended.
    /// - Parameter lost: How many of the first's rounds reach nobody.
    /// - Returns: Why each of them ended.
    private func greet(
        _ first: consuming Bootstrap, _ second: consuming Bootstrap, lost: Int = 0
    ) -> [RaftError?] {
        var bootstraps = [first, second]
        var failures: [RaftError?] = [nil, nil]
        for round in 0..<100 {
            for member in 0...1 where failures[member] == nil {
                let now = MonotonicTime.zero + .milliseconds(UInt64(50 * round))
                for action in bootstraps[member].deadlinePassed(at: now) {
                    switch action {
                    case .send(let message, ids[1 - member]):
                        if member == 0 && round < lost || failures[1 - member] != nil { continue }
                        _ = bootstraps[1 - member].receive(message, from: ids[member])
                    case .fail(let error): failures[member] = error
                    case .send, .store, .finished: break
                    }
                }
            }
        }
        return failures
    }

    @Test(arguments: [0, 5])
    func `both members with different lists end, whoever hears of it first`(lost: Int) {
        let failures = greet(
            makeBootstrap(0, with: ["a", "b", "c"]), makeBootstrap(1, with: ["x", "b", "c"]),
            lost: lost)
        for failure in failures {
            #expect(failure?.code == .invalidConfiguration)
            #expect(failure?.message.contains("another list of initial members") == true)
        }
    }

    @Test func `an offer is accepted when its id is on disk, however often it comes before`() {
        var bootstrap = makeBootstrap(1, with: ["a", "b", "c"])
        let cluster = ClusterID(high: 1, low: 2)
        let offer = BootstrapMessage.offer(
            cluster, fingerprint: bootstrap.fingerprint, versions: Versions())
        let acceptance = Bootstrap.Action.send(.accepted(cluster), to: ids[0])
        for _ in 0..<2 {
            let actions = bootstrap.receive(offer, from: ids[0])
            #expect(!actions.contains(acceptance))
        }
        let actions = bootstrap.stored()
        #expect(actions == [acceptance])
    }

    @Test func `members with equal lists wait for the others`() {
        let list = ["a", "b", "c"]
        #expect(greet(makeBootstrap(0, with: list), makeBootstrap(1, with: list)) == [nil, nil])
    }

    @Test func `an only member that was ended while it founded its cluster goes on with that`() {
        let peers = [Peer(id: ids[0], address: "a")]
        let identity = Identity(cluster: ClusterID(high: 1, low: 2), member: ids[0])
        var founding = Founding(identity, from: Origin(members: peers))
        var bootstrap = Bootstrap(
            member: ids[0], members: peers, begun: founding, interval: .milliseconds(50),
            random: SplitMix64(seed: 1), now: .zero)
        founding.isEstablished = true
        let actions = bootstrap.deadlinePassed(at: .zero)
        #expect(actions == [.store(founding)])
    }
}
