// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

/// The simulator's driver of a `ClientEngine`: a program that makes a few calls at once, waits for them, and pauses.
final class RemoteClientUser: SimulatedUser {
    /// A call that the workload has generated.
    struct Request {
        let call: RemoteCall
        var isLinearizableRead = false
        /// Frees the state that was kept for the call, such as a query's closure. It runs when the call has ended.
        var release: () -> Void = {}
    }

    typealias Generate = (inout SplitMix64, _ deadline: MonotonicTime) -> Request

    private let number: Int
    private let profile: ClientProfile
    private let checker: RemoteCallChecker
    private let generate: Generate
    private var random: SplitMix64
    /// The client's logic. It is created at the first event, because the number of members is not known earlier.
    private var engine: ClientEngine?
    private var pending: [(request: Request, history: RemoteCallChecker.History)] = []

    init(
        _ number: Int, _ profile: ClientProfile, _ checker: RemoteCallChecker, random: SplitMix64,
        generate: @escaping Generate
    ) {
        self.number = number
        self.profile = profile
        self.checker = checker
        self.random = random
        self.generate = generate
    }

    func take(_ event: UserEvent, _ turn: inout UserTurn) {
        var engine = self.engine.take() ?? makeEngine(members: turn.members)
        defer { self.engine = engine }
        switch event {
        case .started, .woken: if pending.isEmpty { begin(&engine, &turn) }
        case .connected: engine.connected()
        case .refused: engine.disconnected("connection refused", at: turn.now)
        case .disconnected: engine.disconnected("connection closed", at: turn.now)
        case .received(let bytes): engine.received(bytes, at: turn.now)
        }
        for action in engine.poll(at: turn.now) {
            switch action {
            case .connect(let address): turn.connect(to: (Int(address) ?? 1) - 1)
            case .send(let bytes): turn.send(bytes)
            case .disconnect: turn.disconnect()
            }
        }
        guard !pending.isEmpty else { return }
        for (request, history) in pending { history.noteStamps(of: request.call) }
        for call in engine.takeFinished() { end(call, &turn) }
        if pending.isEmpty { return turn.rest() }
        if let deadline = engine.deadline { turn.wake(after: max(deadline, turn.now) - turn.now) }
    }

    /// The client starts with at most three addresses, and has to discover the others.
    private func makeEngine(members: Int) -> ClientEngine {
        var options = RaftClientOptions()
        options.responseTimeout = .milliseconds(200 << random.next(below: 5))
        options.sessionLifetime = .seconds(random.next(below: 2) == 0 ? 1 : 60)
        let count = min(members, 3)
        var nonces = random.split("nonces")
        return ClientEngine(
            addresses: (0..<count).map { "\((number + $0) % count + 1)" }, secret: nil,
            options: options, version: number % 3 == 2 ? 1 : ClientWire.version
        ) { nonces.next() }
    }

    private func begin(_ engine: inout ClientEngine, _ turn: inout UserTurn) {
        for _ in 0...random.next(below: max(1, profile.pipeline)) {
            guard let ticket = turn.nextCall() else { return }
            var random = ticket.random
            // Short timeouts end calls at every stage: unsent, in flight, and between retries.
            let timeout: Interval =
                random.next(below: 16) == 0
                ? Interval(nanoseconds: 50_000 << random.next(below: 14)) : .seconds(5)
            let request = generate(&random, turn.now + timeout)
            let name = "call \(ticket.number) of client \(number)"
            pending.append(
                (
                    request,
                    checker.began(
                        name, request.call, isLinearizableRead: request.isLinearizableRead)
                ))
            engine.submit(request.call)
        }
    }

    private func end(_ call: RemoteCall, _ turn: inout UserTurn) {
        guard let position = pending.firstIndex(where: { $0.request.call === call }) else { return }
        let (request, history) = pending.remove(at: position)
        request.release()
        turn.ended(isAcknowledged: checker.ended(history, call))
    }
}
