// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftPlatform

/// A client's thread: does the I/O that its ``ClientCore`` asks for.
///
/// `send`, `status`, `close` and `whenClosed` may be called from any thread; the rest is confined to the loop.
final class ClientLoop: TurnTaker, @unchecked Sendable {
    typealias Completion = @Sendable (Result<Value, ClientError>) -> Void
    typealias Listener = @Sendable (Value) -> Void

    /// What other threads may know of the core. It is updated before calls are completed.
    struct Status: Sendable {
        /// All known endpoints.
        var endpoints: [String]
        /// The index of the one that the next call is likely to go to.
        var preferred: Int
        var protectsWrites: Bool
        var isSharded: Bool

        /// All known endpoints, starting with the preferred one.
        var endpointsByPreference: [String] {
            Array(endpoints[preferred...] + endpoints[..<preferred])
        }

        init(_ core: ClientCore) {
            endpoints = core.endpoints
            preferred = core.preferredEndpoint
            protectsWrites = core.protectsWrites
            isSharded = core.routes.isSharded
        }
    }

    private enum Request: Sendable {
        /// A command, and whom to tell what became of it. It is completed once, on the loop.
        case call(UInt64, ClientRequest, timeout: Duration?, Completion)
        /// Forgets a call that nobody waits for any more.
        case cancel(UInt64)
        case close
    }

    private struct Inbox {
        var requests: [Request] = []
        var lastCall: UInt64 = 0
        var isClosed = false
    }

    let loop: EventLoop
    /// nil for connections without TLS.
    let tls: TLSContext?
    /// How many calls may be pending.
    let maximumCalls: Int
    /// The database that a new connection selects.
    let database: Int
    private let inbox = Locked(Inbox())
    private let closed = Gate()
    private let published: Locked<Status>
    private let listener: Listener?
    /// Receives the push messages of a subscription, and decides whether more are read.
    private let pushes: PushInbox?
    private var core: ClientCore
    /// By endpoint; another one where another member has its place.
    private var resolvers: [Int: Resolver] = [:]
    /// The number of connection attempts, by endpoint.
    private var attempts: [Int: Int] = [:]
    private var sockets: [LaneSocket?]
    /// Looked up only.
    private var completions: [UInt64: Completion] = [:]
    private var requests: [Request] = []

    private init(
        _ core: ClientCore, _ tls: TLSContext?, _ listener: Listener?, _ pushes: PushInbox?
    ) throws(SystemError) {
        self.core = core
        self.core.isListening = listener != nil || pushes != nil
        self.pushes = pushes
        self.tls = tls
        maximumCalls = core.options.maximumCalls
        database = core.options.database
        self.listener = listener
        let loop = try EventLoop(name: "kv-client")
        self.loop = loop
        published = Locked(Status(core))
        sockets = Array(repeating: nil, count: core.options.connections)
        loop.add(self, phase: .process)
        loop.start()
    }

    /// Creates a core for endpoints of the form `HOST:PORT`, and starts a loop for it.
    static func start(
        _ endpoints: [String], _ options: KVClient.Options, _ tls: TLSContext?,
        _ listener: Listener?, pushes: PushInbox? = nil
    ) throws(ClientError) -> ClientLoop {
        let name = Array(SystemRandom.hexadecimal(byteCount: 16).utf8)
        let core = ClientCore(
            endpoints: endpoints, options: options, tokenPrefix: name, seed: SystemRandom.uint64(),
            requestsForwarding: true)
        do throws(SystemError) { return try ClientLoop(core, tls, listener, pushes) } catch {
            throw .cannotConnect(endpoint: endpoints[0], reason: "\(error)")
        }
    }

    // MARK: From any thread

    /// A number for a call.
    private func nextCall() -> UInt64 {
        inbox.withLock { inbox in
            inbox.lastCall += 1
            return inbox.lastCall
        }
    }

    /// Hands a request to the loop.
    /// - Returns: False if the loop has ended.
    @discardableResult
    private func post(_ request: Request) -> Bool {
        let isTaken = inbox.withLock { inbox in
            guard !inbox.isClosed else { return false }
            inbox.requests.append(request)
            return true
        }
        if isTaken { loop.wake() }
        return isTaken
    }

    /// Ends everything, in half a second at most.
    func close() { post(.close) }

    /// Returns when everything has ended.
    func whenClosed() async {
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            closed.whenOpen { continuation.resume() }
        }
    }

    static let isClosed = ClientError.notSent("the client is closed")

    var status: Status { published.withLock { $0 } }

    /// Sends a request and waits for its result. Cancelling the task ends the wait.
    func send(_ request: ClientRequest, timeout: Duration?) async -> CommandResult {
        if Task.isCancelled { return .failure(.cancelled) }
        let id = nextCall()
        return await withTaskCancellationHandler {
            await withCheckedContinuation { (continuation: CheckedContinuation<_, Never>) in
                let completion: Completion = { continuation.resume(returning: $0) }
                guard post(.call(id, request, timeout: timeout, completion)) else {
                    return completion(.failure(Self.isClosed))
                }
                // The handler may have run before the call was submitted.
                if Task.isCancelled { post(.cancel(id)) }
            }
        } onCancel: {
            post(.cancel(id))
        }
    }

    // MARK: On the loop

    func turn(now: UInt64) -> Turn {
        inbox.withLock { inbox in
            requests.removeAll(keepingCapacity: true)
            swap(&inbox.requests, &requests)
        }
        for request in requests {
            switch request {
            case .call(let id, let call, let timeout, let completion):
                completions[id] = completion
                core.submit(id, call, timeout: timeout, at: now)
            case .cancel(let id): core.cancel(id, at: now)
            case .close: core.close(at: now)
            }
        }
        core.advance(to: now)
        perform()
        // What has left makes room for what waits.
        while flush() {
            core.advance(to: now)
            perform()
        }
        let deadline = core.nextDeadline
        return Turn(deadline: deadline == .max ? nil : deadline)
    }

    private func perform() {
        let status = Status(core)
        published.withLock { $0 = status }
        for action in core.takeActions() {
            switch action {
            case .connect(let lane, let endpoint):
                if lane == sockets.count { sockets.append(nil) }
                sockets[lane]?.end()
                let socket = LaneSocket(lane, self)
                sockets[lane] = socket
                let attempt: Int = attempts[endpoint, default: 0]
                attempts[endpoint] = attempt + 1
                socket.connect(resolver(endpoint), attempt: attempt)
            case .close(let lane): end(lane)
            case .finish(let id, let result):
                completions.removeValue(forKey: id)?(result)
            case .closed: endAll()
            }
        }
    }

    private func resolver(_ endpoint: Int) -> Resolver {
        let name = core.endpoints[endpoint]
        if let resolver = resolvers[endpoint], resolver.name == name { return resolver }
        let resolver = Resolver(name, on: loop)
        resolvers[endpoint] = resolver
        return resolver
    }

    /// Writes what there is to send; whether anything has left.
    private func flush() -> Bool {
        var hasProgress = false
        for (lane, socket) in sockets.enumerated() {
            guard let socket, core.outputCount(lane) > 0 else { continue }
            do throws(SystemError) {
                let result = try core.withOutput(of: lane) { bytes throws(SystemError) in
                    try unsafe bytes.withUnsafeBytes { buffer throws(SystemError) in
                        try unsafe socket.write(buffer)
                    }
                }
                guard case .bytes(let count) = result else { continue }
                core.consumeOutput(count, of: lane)
                hasProgress = true
            } catch {
                end(lane)
                core.lost(lane, .lost(reason: SystemError.text(of: error.errno)), at: loop.now)
                hasProgress = true
            }
        }
        // A reply can be behind push messages, so reading never pauses during a call.
        let isReading = !completions.isEmpty || pushes?.hasSpace != false
        for (lane, socket) in sockets.enumerated() {
            socket?.wait(forRead: isReading, forWrite: core.outputCount(lane) > 0)
        }
        return hasProgress
    }

    private func end(_ lane: Int) {
        sockets[lane]?.end()
        sockets[lane] = nil
    }

    private func endAll() {
        for lane in sockets.indices { end(lane) }
        let left = inbox.withLock { inbox in
            inbox.isClosed = true
            return exchange(&inbox.requests, with: [])
        }
        for case .call(_, _, _, let completion) in left { completion(.failure(Self.isClosed)) }
        loop.remove(self)
        loop.stop()
        closed.open()
        pushes?.connectionLost()
    }
}

// What sockets tell.
extension ClientLoop {
    func connected(_ lane: Int) { core.connected(lane, at: loop.now) }

    func received(_ bytes: [UInt8], on lane: Int) {
        core.received(bytes, on: lane, at: loop.now)
        guard core.isListening else { return }
        for message in core.takeMessages() {
            listener?(message)
            pushes?.receive(message)
        }
    }

    func lost(_ lane: Int, _ loss: ClientCore.Loss) {
        end(lane)
        core.lost(lane, loss, at: loop.now)
        pushes?.connectionLost()
    }
}
