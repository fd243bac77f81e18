// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftPlatform

/// Runs a `ClientEngine` on its own thread, with real sockets and time.
///
/// `perform`, `close` and `member` are thread-safe. Everything else belongs to the loop.
final class ClientDriver: TurnTaker, @unchecked Sendable {
    private enum Message: Sendable {
        case submit(RemoteCall, CheckedContinuation<Void, Never>)
        case cancel(RemoteCall)
    }

    private struct Shared {
        var messages: [Message] = []
        var isClosed = false
        var member: MemberID?
    }

    private let shared = Locked(Shared())
    private let loop: EventLoop
    private let tls: TLSContext?
    private let hasCertificate: Bool
    private var engine: ClientEngine
    private var dialer: ServiceDialer?
    private var socket: BufferedSocket?
    /// One DNS resolver per service address, so that a slow name has only one lookup at a time.
    private var resolvers: [String: Resolver] = [:]

    init(
        _ addresses: [String], secret: ClientSecret?, tls: TLSOptions?, options: RaftClientOptions
    ) throws(RaftError) {
        self.tls = try tls?.context()
        hasCertificate = tls?.certificateFile != nil
        do throws(SystemError) { loop = try EventLoop(name: "raft-client") } catch {
            throw RaftError(.transport, "cannot create an event loop: \(error)")
        }
        engine = ClientEngine(addresses: addresses, secret: secret, options: options) {
            SystemRandom.uint64()
        }
        loop.add(self, phase: .process)
        loop.start()
    }

    var member: MemberID? { shared.withLock { $0.member } }

    /// Submits a call, and returns when its query or each of its commands has a result.
    func perform(_ call: RemoteCall) async {
        await withTaskCancellationHandler {
            await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
                guard !post(.submit(call, continuation)) else { return }
                for ordinal in call.items.indices {
                    call.items[ordinal].result = .failure(
                        RaftClientError(.closed, "the client is closed"))
                }
                continuation.resume()
            }
        } onCancel: {
            _ = post(.cancel(call))
        }
    }

    func close() {
        shared.withLock { $0.isClosed = true }
        loop.wake()
    }

    /// Queues a message for the client's event loop.
    /// - Returns: `false` if the client is closed.
    private func post(_ message: Message) -> Bool {
        let count: Int = shared.withLock { shared in
            guard !shared.isClosed else { return 0 }
            shared.messages.append(message)
            return shared.messages.count
        }
        if count == 1 { loop.wake() }
        return count > 0
    }

    private var now: MonotonicTime { MonotonicTime(nanoseconds: loop.now) }

    func turn(now _: UInt64) -> Turn {
        let (messages, isClosed): ([Message], Bool) = shared.withLock { shared in
            defer { shared.messages = [] }
            return (shared.messages, shared.isClosed)
        }
        for message in messages {
            switch message {
            case .submit(let call, let continuation):
                call.continuation = continuation
                engine.submit(call)
            case .cancel(let call): engine.cancel(call)
            }
        }
        if isClosed {
            engine.close()
            disconnect()
            loop.stop()
        } else {
            for action in engine.poll(at: now) { perform(action) }
        }
        let member = isClosed ? nil : engine.member
        shared.withLock { $0.member = member }
        for call in engine.takeFinished() { call.continuation.take()?.resume() }
        return Turn(deadline: engine.deadline?.nanoseconds)
    }

    private func perform(_ action: ClientEngine.Action) {
        switch action {
        case .send(let bytes): socket?.send(bytes)
        case .disconnect: disconnect()
        case .connect(let address):
            let resolver = resolvers[address] ?? Resolver(address, on: loop)
            resolvers[address] = resolver
            resolver.cancel()
            let dialer = ServiceDialer(address, tls: tls, on: loop) { [self] in dialed($0) }
            self.dialer = dialer
            dialer.start(resolver, rotation: SystemRandom.uint64())
        }
    }

    private func dialed(_ result: Result<Socket, SocketFailure>) {
        switch result {
        case .failure(let failure): handle(.failure(failure))
        case .success(let connected):
            do throws(SystemError) {
                socket = try BufferedSocket(connected, on: loop) { [self] in handle($0) }
                engine.connected()
            } catch {
                handle(.failure(SocketFailure(error)))
            }
        }
    }

    private func handle(_ event: Result<[UInt8], SocketFailure>) {
        switch event {
        case .success(let bytes): engine.received(bytes, at: now)
        case .failure(let failure):
            let reason =
                failure.isAboutCertificate && !hasCertificate
                ? "the server requires a certificate, and this client has none; check that this is "
                    + "the client port and not the peer port, or set certificateFile in TLSOptions"
                : failure.reason
            engine.disconnected(reason, isRefusal: failure.isRefusal, at: now)
        }
    }

    private func disconnect() {
        dialer.take()?.cancel()
        socket.take()?.close()
    }
}
