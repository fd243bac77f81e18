// SPDX-License-Identifier: Apache-2.0

internal import Raft

// The non-generic interface to the simulated servers and their clients.
extension Machines where Machine: ~Copyable {
    var hasFront: Bool { front != nil }
    var isScripted: Bool { workload.script != nil }

    func tell(_ server: Int, _ event: ServerEvent) {
        guard let server = seats[server].server else { return }
        switch event {
        case .turn(let now, let time, let refusesGrowth):
            server.beginTurn(at: now, clusterTime: time, refusesGrowth: refusesGrowth)
        case .ready: server.ready()
        case .connected(let connection): server.connected(connection)
        case .received(let bytes, let connection): server.received(bytes, on: connection)
        case .disconnected(let connection): server.disconnected(connection)
        }
    }

    func attachNode(of server: Int) -> NodeCalls? {
        let station = stations[server]
        guard let node = station.server?.node else { return nil }
        node.station = station
        node.calls.server = station.server as? any EventLoopServer
        seats[server].calls = node.calls
        return node.calls
    }

    func wholeState(_ member: Int) -> (index: LogIndex, hash: UInt64?)? {
        let station = stations[member]
        return station.applier.isHalfway ? nil : (station.applier.index, station.applier.stateHash)
    }

    func takeRound(of server: Int) -> ServerRound? {
        let round = nextRound(of: seats[server])
        if let recorder, case .propose(_, let batch)? = round {
            recorder.asks(batch) { reader throws(DecodingFailure) in
                try Machine.readCommand(from: &reader)
            }
        }
        return round
    }

    private func nextRound(of seat: ServerSeat) -> ServerRound? {
        if let calls = seat.calls { return calls.due.popFirst() }
        guard let server = seat.server else { return nil }
        if let (token, operation) = server.takeOperation() { return .operate(token, operation) }
        if let (token, batch) = server.takeBatch() { return .propose(token, batch) }
        guard let read = server.takeRead() else { return nil }
        return .read(read.token, read.consistency, timeout: nil)
    }

    func finish(_ round: UInt64, ordinal: Int, of server: Int, _ end: ServerCommandEnd) {
        let station = stations[server]
        let result: Result<Applied<Machine.Output>, ProposalError> =
            switch end {
            case .output(let place, let index):
                station.outputs[place].outcome.result(at: index)
            case .failed(let error): .failure(error)
            }
        if let node = station.server?.node {
            return node.finish(round, ProposalResult(ordinal: ordinal, result: result))
        }
        station.server?.finish(round, [ProposalResult(ordinal: ordinal, result: result)])
    }

    func finish(operation: UInt64, of server: Int, _ end: ServerCommandEnd) {
        let station = stations[server]
        let result: Result<SessionID, ProposalError> =
            switch end {
            case .output(let place, _): station.outputs[place].outcome.session
            case .failed(let error): .failure(error)
            }
        if let calls = seats[server].calls {
            calls.operations.removeValue(forKey: operation)?(result)
            return
        }
        station.server?.finish(operation, operation: result)
    }

    func finishRead(_ round: UInt64, of server: Int, _ error: ReadError?) {
        if let calls = seats[server].calls { return calls.finishRead(round, error) }
        let station = stations[server]
        if let error {
            station.server?.fail(round, error)
        } else {
            station.server?.answer(
                round, from: station.applier.machine, at: station.applier.index)
        }
    }

    func flush(_ server: Int) -> [ServerOutput] {
        seats[server].server?.flush() ?? []
    }

    func take(_ event: UserEvent, by user: Int, _ turn: inout UserTurn) {
        users[user].take(event, &turn)
    }

    func verdict(within bounds: TimeBounds) -> SimulationFailure? {
        front?.timeBounds = bounds
        return front?.verdict()
    }
}
