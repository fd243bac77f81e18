// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The requests of a client, from submission to result, and the session that makes retries safe.
///
/// A command keeps its stamp (session id and sequence number) in all attempts, so the members execute it at most
/// once. It gets a new stamp only if its session has ended and no attempt with the old stamp can have been executed.
struct RequestTracker {
    private struct Request {
        let call: RemoteCall
        let ordinal: Int

        /// Whether the request still needs a result. It checks `unfinished` first, because the caller's thread may be
        /// reading the items of a finished call.
        var isOpen: Bool { call.unfinished > 0 && call.items[ordinal].result == nil }
    }

    private enum Attempt {
        case request(Request, byteCount: Int)
        case openSession
        case answered
    }

    /// The most bytes that a request record has besides its payload: type, id, session stamp and length.
    private static let recordOverhead = 1 + 8 + 24 + 4

    private let options: RaftClientOptions
    /// The calls in submission order. Finished calls are removed lazily, as are finished requests in the other queues.
    private var calls = Queue<RemoteCall>()
    /// Commands that have no session id and sequence number yet.
    private var unstamped = Queue<Request>()
    /// The requests that can be sent as they are: queries, and commands to retry.
    private var sendable = Queue<Request>()
    /// The requests that were sent on the current connection, from the oldest unanswered one that is not in
    /// `overtakenQueries`. Its id is `firstID`.
    private var attempts = Queue<Attempt>()
    private var firstID: UInt64 = 1
    /// The unanswered queries before `firstID`, by id.
    private var overtakenQueries: [UInt64: Attempt] = [:]
    private var bytesInFlight = 0
    /// The ids of the unanswered queries that the member has reported as running, and whose callers waited then.
    private var runningQueries: Set<UInt64> = []
    private var session: ClientSession?
    private var isOpeningSession = false
    /// The number of commands and queries that have no result yet.
    private var pendingCount = 0
    private var pendingBytes = 0
    private var nextExpiry: MonotonicTime?
    /// The calls that have finished and that the driver has not taken yet.
    var finished: [RemoteCall] = []
    /// The protocol version of the current connection.
    var version: UInt16 = ClientWire.version

    init(_ options: RaftClientOptions) { self.options = options }

    var hasCalls: Bool { pendingCount > 0 }
    var awaitsResponse: Bool { !attempts.isEmpty || !overtakenQueries.isEmpty }
    var awaitsRunningQuery: Bool { !runningQueries.isEmpty }
    /// True if there are calls besides the queries that the member is running.
    var hasOtherCalls: Bool { pendingCount > runningQueries.count }
    /// The time at which to check for timed-out calls with `expire`.
    var deadline: MonotonicTime? { hasCalls ? nextExpiry : nil }

    // MARK: Calls

    mutating func submit(_ call: RemoteCall) {
        call.unfinished = call.items.count { $0.result == nil }
        guard call.unfinished > 0 else { return finished.append(call) }
        pendingCount += call.unfinished
        pendingBytes += call.payload.count
        if call.isCancelled { return cancel(call) }
        guard pendingCount <= options.maximumPendingRequests,
            pendingBytes <= options.maximumPendingBytes
        else {
            return abandon(
                call, .overloaded,
                "\(pendingCount) pending requests of \(pendingBytes) bytes would exceed the client's limits of "
                    + "\(options.maximumPendingRequests) and \(options.maximumPendingBytes); wait for earlier "
                    + "calls, or use smaller batches")
        }
        removeFinished()
        calls.append(call)
        nextExpiry = min(nextExpiry ?? call.deadline, call.deadline)
        for ordinal in call.items.indices {
            let request = Request(call: call, ordinal: ordinal)
            if call.isQuery { sendable.append(request) } else { unstamped.append(request) }
        }
    }

    mutating func cancel(_ call: RemoteCall) {
        call.isCancelled = true
        abandon(call, .cancelled, "the call was cancelled")
    }

    /// Ends the calls whose deadline has passed.
    /// - Parameter cause: The most recent failure, for the error message.
    mutating func expire(at now: MonotonicTime, cause: String?) {
        guard let due = nextExpiry, due <= now else { return }
        var next: MonotonicTime?
        for call in calls.elements where call.unfinished > 0 {
            if call.deadline <= now {
                abandon(call, .timedOut, "the call timed out" + (cause.map { " (\($0))" } ?? ""))
            } else {
                next = min(next ?? call.deadline, call.deadline)
            }
        }
        // Each scan for timeouts visits all calls, so wait at least 2 ms to let calls that expire together share a scan.
        nextExpiry = next.map { max($0, now + .milliseconds(2)) }
        removeFinished()
    }

    mutating func abandonAll(_ code: RaftClientError.Code, _ message: String) {
        for call in calls.elements { abandon(call, code, message) }
        removeFinished()
    }

    private mutating func abandon(
        _ call: RemoteCall, _ code: RaftClientError.Code, _ message: String
    ) {
        guard call.unfinished > 0 else { return }
        for ordinal in call.items.indices {
            let request = Request(call: call, ordinal: ordinal)
            if request.isOpen { fail(request, code, message) }
        }
    }

    private mutating func fail(
        _ request: Request, _ code: RaftClientError.Code, _ message: String,
        refusal: ClientRefusal? = nil
    ) {
        let item = request.call.items[request.ordinal]
        let mayTakeEffect = !request.call.isQuery && (item.isInFlight || item.isInDoubt)
        if mayTakeEffect { cover(.remoteCallFailedInDoubt) }
        let error = RaftClientError(
            code, message, outcome: mayTakeEffect ? .unknown : .notExecuted, refusal: refusal)
        finish(request, .failure(error))
    }

    private mutating func finish(
        _ request: Request, _ result: Result<RemoteCall.Reply, RaftClientError>
    ) {
        let call = request.call
        if let stamp = call.items[request.ordinal].stamp, stamp.session == session?.id {
            session?.finish(stamp.sequence)
        }
        call.items[request.ordinal].result = result
        call.unfinished -= 1
        pendingCount -= 1
        guard call.unfinished == 0 else { return }
        pendingBytes -= call.payload.count
        finished.append(call)
    }

    /// Drops finished calls and requests, to keep the queues proportional to the number of pending requests.
    private mutating func removeFinished() {
        while calls.first?.unfinished == 0 { calls.removeFirst(1) }
        let limit = 2 * pendingCount + 16
        if calls.count > limit { calls.removeAll { $0.unfinished == 0 } }
        if unstamped.count > limit { unstamped.removeAll { !$0.isOpen } }
        if sendable.count > limit { sendable.removeAll { !$0.isOpen } }
    }

    // MARK: Sending

    /// Writes as many requests as the session's window and the protocol's limits allow.
    /// - Parameter limit: The service's maximum frame size.
    mutating func send(to stream: inout SealedStream, limit: Int) {
        while let request = sendable.first, hasCapacity(for: request) {
            sendable.removeFirst(1)
            if request.isOpen { send(request, to: &stream, limit: limit) }
        }
        while let request = unstamped.first, hasCapacity(for: request) {
            if request.isOpen {
                guard session != nil else { return openSession(&stream) }
                guard let stamp = session?.begin() else { return }
                request.call.items[request.ordinal].stamp = (stamp.session, stamp.sequence)
                send(request, to: &stream, limit: limit)
            }
            unstamped.removeFirst(1)
        }
    }

    private func hasCapacity(for request: Request) -> Bool {
        guard awaitsResponse, request.isOpen else { return true }
        let byteCount = request.call.items[request.ordinal].range.count
        return attempts.count + overtakenQueries.count < ClientWire.requestsInFlight
            && bytesInFlight + byteCount <= ClientWire.bytesInFlight
    }

    private mutating func openSession(_ stream: inout SealedStream) {
        guard !isOpeningSession else { return }
        isOpeningSession = true
        stream.reserve(Self.recordOverhead)
        begin(.openSession, .openSession, &stream.records)
        stream.records.write(Interval(options.sessionLifetime).nanoseconds)
    }

    private mutating func send(_ request: Request, to stream: inout SealedStream, limit: Int) {
        let call = request.call
        let range = call.items[request.ordinal].range
        guard call.type != .status || version >= 2 else {
            return fail(
                request, .incompatible,
                "the service is too old to report its status; upgrade the member")
        }
        guard range.count + Self.recordOverhead <= limit else {
            return fail(
                request, .tooLarge,
                "a request of \(range.count) bytes does not fit in the service's maximumFrameBytes of \(limit)"
            )
        }
        stream.reserve(range.count + Self.recordOverhead)
        begin(
            .request(request, byteCount: range.count), call.type,
            &stream.records)
        if let (id, sequence) = call.items[request.ordinal].stamp {
            let acknowledged: UInt64 = id == session?.id ? session?.finishedThrough ?? 0 : 0
            SessionStamp(session: id, sequence: sequence, acknowledgedThrough: acknowledged)
                .write(to: &stream.records)
        }
        stream.records.write(counted: call.payload[range])
        call.items[request.ordinal].isInFlight = true
        bytesInFlight += range.count
    }

    private mutating func begin(
        _ attempt: Attempt, _ type: ClientWire.Request, _ writer: inout ByteWriter
    ) {
        writer.write(type.rawValue)
        writer.write(firstID + UInt64(attempts.count))
        attempts.append(attempt)
    }

    // MARK: Responses

    mutating func opened(_ id: SessionID, inResponseTo attempt: UInt64) throws(DecodingFailure) {
        guard case .openSession = try self.attempt(attempt) else { throw Self.unexpected(attempt) }
        _ = try take(attempt)
        session = ClientSession(id, window: 1024)
    }

    /// Records that the member is running a query.
    /// - Returns: False if the query's caller no longer waits.
    mutating func noteRunning(_ id: UInt64) throws(DecodingFailure) -> Bool {
        guard version >= 3, case .request(let request, _) = try attempt(id), request.call.isQuery
        else { throw Self.unexpected(id) }
        if request.isOpen { runningQueries.insert(id) } else { runningQueries.remove(id) }
        return request.isOpen
    }

    mutating func succeeded(_ attempt: UInt64, _ reply: RemoteCall.Reply) throws(DecodingFailure) {
        if let request = try take(attempt) { finish(request, .success(reply)) }
    }

    mutating func failed(
        _ attempt: UInt64, _ failure: ClientWire.Failure, at index: LogIndex, _ message: String
    ) throws(DecodingFailure) {
        guard let request = try take(attempt) else { return }
        switch failure {
        case .unavailable, .overloaded: sendable.append(request)
        case .unknown:
            cover(.serviceInDoubt)
            retryInDoubt(request)
        case .invalid, .unauthorized, .unsupportedRequest, .versionNotActive, .rejectedByCluster:
            fail(request, .invalidRequest, message, refusal: failure.refusal)
        case .tooLarge: fail(request, .tooLarge, message)
        case .outputLost:
            finish(
                request,
                .failure(RaftClientError(.outputLost, message, outcome: .executed(at: index))))
        case .sessionEnded, .sessionEndedInDoubt:
            let item = request.call.items[request.ordinal]
            guard let stamp = item.stamp else { return fail(request, .invalidRequest, message) }
            if stamp.session == session?.id { session = nil }
            if failure == .sessionEndedInDoubt, item.isInDoubt {
                cover(.sessionEndedInDoubt)
                return fail(request, .sessionEnded, message)
            }
            request.call.items[request.ordinal] = RemoteCall.Item(range: item.range)
            unstamped.append(request)
        }
    }

    /// Queues all unanswered requests for a retry on the next connection.
    mutating func connectionEnded() {
        let overtaken: [Attempt] = overtakenQueries.keys.sorted().compactMap {
            overtakenQueries[$0]
        }
        for case .request(let request, _) in overtaken + attempts.elements where request.isOpen {
            request.call.items[request.ordinal].isInFlight = false
            cover(.connectionEndedInDoubt)
            retryInDoubt(request)
        }
        attempts.removeAll()
        overtakenQueries = [:]
        runningQueries = []
        firstID = 1
        bytesInFlight = 0
        isOpeningSession = false
    }

    private mutating func retryInDoubt(_ request: Request) {
        request.call.items[request.ordinal].isInDoubt = true
        sendable.append(request)
    }

    private func attempt(_ id: UInt64) throws(DecodingFailure) -> Attempt {
        if id < firstID, let query = overtakenQueries[id] { return query }
        guard id >= firstID, id - firstID < UInt64(attempts.count) else {
            throw Self.unexpected(id)
        }
        return attempts[Int(id - firstID)]
    }

    /// Marks the sent request with this id as answered, and returns it if it still needs a result.
    private mutating func take(_ id: UInt64) throws(DecodingFailure) -> Request? {
        let attempt = try attempt(id)
        if id < firstID {
            overtakenQueries[id] = nil
        } else {
            attempts[Int(id - firstID)] = .answered
        }
        if awaitsRunningQuery { runningQueries.remove(id) }
        removeAnswered(upTo: id)
        switch attempt {
        case .answered: throw Self.unexpected(id)
        case .openSession:
            isOpeningSession = false
            return nil
        case .request(let request, let byteCount):
            bytesInFlight -= byteCount
            guard request.isOpen else { return nil }
            request.call.items[request.ordinal].isInFlight = false
            return request
        }
    }

    /// Removes the answered requests at the start of `attempts`.
    ///
    /// Answered requests count against the limit on requests in flight until they are removed. So a slow query that
    /// many of them have overtaken moves out of the way. Otherwise all calls would wait for it.
    private mutating func removeAnswered(upTo answered: UInt64) {
        while let first = attempts.first {
            switch first {
            case .answered: break
            case .openSession: return
            case .request(let request, _):
                guard attempts.count > ClientWire.requestsInFlight / 2, firstID < answered,
                    request.call.isQuery
                else { return }
                overtakenQueries[firstID] = first
            }
            attempts.removeFirst(1)
            firstID += 1
        }
    }

    private static func unexpected(_ id: UInt64) -> DecodingFailure {
        DecodingFailure("a response to a pending request, not to request \(id)", at: 0)
    }
}
