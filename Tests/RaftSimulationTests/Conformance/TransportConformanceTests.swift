// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import RaftTransport
import SwiftRaftPlatform
import Testing

@Suite(.timeLimit(.minutes(1))) struct `Conformance of transports` {
    private let nowhere = ["", "", ""]

    @Test(.slow) func `TCP conforms`() async throws {
        let addresses = try freePorts(3).map { "127.0.0.1:\($0)" }
        let transports = try addresses.map { try TCPTransport(listen: $0) }
        let failure = await Conformance.failure(of: transports, at: addresses)
        #expect(failure == nil)
    }

    @Test(.slow) func `the network in memory conforms`() async {
        let network = InMemoryNetwork()
        let transports = (0..<3).map { _ in network.makeTransport() }
        let failure = await Conformance.failure(of: transports, at: nowhere)
        #expect(failure == nil)
    }

    private func failure(
        _ mistake: FlawedTransport.Mistake, isOrdered: Bool = true
    ) async -> SimulationFailure? {
        // Those who leave something out are waited for.
        let leavesOut: [FlawedTransport.Mistake] = [
            .losesAll, .knowsNoClusters, .stopsNothing, .saysNothingOfConnections,
        ]
        let network = InMemoryNetwork()
        let late = Locked<FlawedTransport.Deliver?>(nil)
        let transports = (0..<3).map { _ in
            FlawedTransport(network.makeTransport(), mistake, late: late)
        }
        return await Conformance.failure(
            of: transports, at: nowhere, isOrdered: isOrdered,
            patience: leavesOut.contains(mistake) ? .seconds(3) : .seconds(30))
    }

    @Test(.slow, arguments: quickSample(FlawedTransport.Mistake.allCases))
    func `a mistake is found`(_ mistake: FlawedTransport.Mistake) async {
        let property =
            switch mistake {
            case .altersByte, .cutsLongFrames: "frames arrive as they were sent"
            case .swapsFrames, .doublesFrames: "frames of a channel arrive in order, and once"
            case .mixesChannels, .mixesMembers:
                "a frame comes to the member it is for, as one of who has sent it"
            case .losesAll: "members that know each other are connected, and frames arrive"
            case .knowsNoClusters: "a member hears that another one is of a foreign cluster"
            case .deliversTwiceAtOnce: "a transport delivers one batch after the other"
            case .deliversAfterStop: "nothing is delivered after stop()"
            case .stopsNothing:
                "a member is told when the connection from another one has ended"
            case .saysNothingOfConnections:
                "a member is told when it is connected to another one"
            }
        let failure = await failure(mistake)
        #expect(failure?.property == property, "\(mistake.rawValue)")
    }

    @Test(.slow, arguments: [FlawedTransport.Mistake.swapsFrames, .doublesFrames])
    func `a transport may do what members bear, if it says so`(
        _ mistake: FlawedTransport.Mistake
    ) async {
        let failure = await failure(mistake, isOrdered: false)
        #expect(failure == nil)
    }
}
