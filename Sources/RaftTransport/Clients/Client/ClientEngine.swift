// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The logic of a ``RaftClient``, without I/O: it connects to one member at a time and follows the leader.
///
/// A driver reports events, and then performs the actions of `poll(at:)`. Sockets and the simulator both drive it.
package struct ClientEngine {
    package enum Action {
        /// Connect to this address, and call `connected` or `disconnected`. It is the last action that a poll returns.
        case connect(String)
        case send([UInt8])
        /// Close the connection or stop connecting, and report nothing more about it.
        case disconnect
    }

    private enum State {
        case idle
        case connecting
        case greeting(hello: [UInt8])
        case authenticating
        case ready(MemberID, frameLimit: Int)
    }

    /// A reason to give up a connection. It has an error code if retrying will not help.
    private struct Failure: Error {
        let message: String
        var code: RaftClientError.Code?
    }

    private let key: HMAC
    private let highestVersion: UInt16
    private let responseTimeout: Interval
    private let random: () -> UInt64
    private var requests: RequestTracker
    private var addresses: ServiceAddresses
    private var state = State.idle
    private var address = ""
    private var stream: SealedStream?
    private var input: [UInt8] = []
    private var actions: [Action] = []
    /// The cluster id of the first member that answered. The client stays with that cluster, because its session id
    /// means nothing in another one.
    private var cluster: ClusterID?
    /// True if the client moves to another member once its requests are answered.
    private var isLeaving = false
    /// Since when the connected member has reported that it knows no leader.
    private var leaderlessSince: MonotonicTime?
    /// Since when the connected member has sent requests away, without a successful one in between.
    private var unavailableSince: MonotonicTime?
    /// When the response timeout began: at the start of connecting, at the last bytes received, or when a request was
    /// sent while none awaited a response.
    private var waitingSince = MonotonicTime.zero
    /// The client neither connects nor sends before this time.
    private var pausedUntil: MonotonicTime?
    /// The number of backoffs since the last successful request. `lastFailure` is the cause of the latest one.
    private var backoffs: UInt64 = 0
    private var lastFailure: String?
    /// The number of failed connections since the last completed handshake. `refusal` is the latest permanent failure
    /// among them.
    private var failedConnections = 0
    private var refusal: Failure?

    /// - Parameters:
    ///   - addresses: At least one address.
    ///   - version: The highest protocol version. Tests lower it.
    ///   - random: The source of nonces and jitter.
    package init(
        addresses: [String], secret: ClientSecret?, options: RaftClientOptions,
        version: UInt16 = ClientWire.version, random: @escaping () -> UInt64
    ) {
        key = secret?.keys.first ?? ClientSecret.absent
        responseTimeout = Interval(options.responseTimeout)
        highestVersion = version
        self.random = random
        requests = RequestTracker(options)
        self.addresses = ServiceAddresses(addresses)
    }

    /// The member that the client is connected to.
    package var member: MemberID? {
        if case .ready(let member, _) = state { member } else { nil }
    }

    /// The time of the next poll, unless an event comes first.
    package var deadline: MonotonicTime? {
        [requests.deadline, responseDeadline, requests.hasCalls ? pausedUntil : nil].compactMap {
            $0
        }.min()
    }

    private var responseDeadline: MonotonicTime? {
        switch state {
        case .idle: nil
        case .connecting, .greeting, .authenticating: waitingSince + responseTimeout
        case .ready: requests.awaitsResponse ? waitingSince + responseTimeout : nil
        }
    }

    // MARK: Calls

    package mutating func submit(_ call: RemoteCall) { requests.submit(call) }

    package mutating func cancel(_ call: RemoteCall) { requests.cancel(call) }

    /// Fails all pending calls, because the client is closed.
    mutating func close() { requests.abandonAll(.closed, "the client is closed") }

    /// Returns the calls that have all their results.
    package mutating func takeFinished() -> [RemoteCall] {
        defer { requests.finished = [] }
        return requests.finished
    }

    /// Handles timers, and puts all requests that can be sent into one write.
    package mutating func poll(at now: MonotonicTime) -> [Action] {
        if let due = responseDeadline, due <= now {
            drop(
                Failure(
                    message: "no response within \(responseTimeout.nanoseconds / 1_000_000) ms"),
                at: now)
        }
        requests.expire(at: now, cause: lastFailure)
        if isLeaving, !requests.awaitsResponse {
            actions.append(.disconnect)
            reset()
        }
        if let end = pausedUntil, end <= now { pausedUntil = nil }
        // A slow query delays leaving. Other calls must not wait for it, so this member gets them meanwhile.
        let maySend: Bool = !isLeaving || requests.awaitsRunningQuery
        if pausedUntil == nil, maySend, requests.hasCalls { proceed(at: now) }
        defer { actions = [] }
        return actions
    }

    private mutating func proceed(at now: MonotonicTime) {
        switch state {
        case .idle:
            address = addresses.next()
            state = .connecting
            waitingSince = now
            actions.append(.connect(address))
        case .ready(_, let limit):
            guard var open = stream.take() else { return }
            if !requests.awaitsResponse { waitingSince = now }
            requests.send(to: &open, limit: limit)
            let bytes = open.takeOutput()
            stream = open
            if !bytes.isEmpty { actions.append(.send(bytes)) }
        case .connecting, .greeting, .authenticating: break
        }
    }

    // MARK: The connection

    package mutating func connected() {
        guard case .connecting = state else { return }
        let hello = ClientWire.hello(version: highestVersion, random)
        state = .greeting(hello: hello)
        actions.append(.send(hello))
    }

    /// Reports that the connection has failed or closed.
    /// - Parameter isRefusal: Whether TLS failed in a way that a retry will not change.
    package mutating func disconnected(
        _ reason: String, isRefusal: Bool = false, at now: MonotonicTime
    ) {
        if case .idle = state { return }
        if member != nil { addresses.retryLeader() }
        drop(Failure(message: reason, code: isRefusal ? .authenticationFailed : nil), at: now)
    }

    package mutating func received(_ bytes: [UInt8], at now: MonotonicTime) {
        if member != nil { waitingSince = now }
        input.append(contentsOf: bytes)
        do throws(Failure) {
            if case .greeting(let hello) = state { try readHello(after: hello) }
            var offset = 0
            while let range = try nextFrame(at: &offset) { try readFrame(range, at: now) }
            if offset > 0 { input = Array(input[offset...]) }
        } catch {
            drop(error, at: now)
        }
    }

    private mutating func drop(_ failure: Failure, at now: MonotonicTime) {
        let message = "\(address): \(failure.message)"
        actions = [.disconnect]
        reset()
        backOff(message, at: now)
        failedConnections += 1
        if let code = failure.code { refusal = Failure(message: message, code: code) }
        // Fail the pending calls for a permanent error only after as many connections have failed as there are
        // addresses. One misconfigured member must not fail calls that another member can serve.
        guard failedConnections >= addresses.all.count, let refusal, let code = refusal.code else {
            return
        }
        requests.abandonAll(code, refusal.message)
        (failedConnections, self.refusal) = (0, nil)
    }

    private mutating func reset() {
        requests.connectionEnded()
        state = .idle
        stream = nil
        input = []
        isLeaving = false
        (leaderlessSince, unavailableSince) = (nil, nil)
    }

    private mutating func backOff(_ cause: String, at now: MonotonicTime) {
        lastFailure = cause
        guard pausedUntil == nil else { return }
        backoffs += 1
        let milliseconds: UInt64 = min(5 * backoffs, 125)
        pausedUntil = now + .milliseconds(milliseconds + random() % milliseconds)
    }

    // MARK: Responses

    private mutating func readHello(after hello: [UInt8]) throws(Failure) {
        guard input.count >= ClientWire.helloLength else { return }
        guard let version = ClientWire.version(inHello: input) else {
            throw Failure(
                message:
                    "not a client service, or one that requires TLS; check the address and the TLS options",
                code: .incompatible)
        }
        guard (1...highestVersion).contains(version) else {
            throw Failure(
                message:
                    "the service uses client protocol version \(version), not 1 to \(highestVersion)",
                code: .incompatible)
        }
        requests.version = version
        var open = SealedStream(
            key: key, hellos: hello + input[..<ClientWire.helloLength], isClient: true)
        input.removeFirst(ClientWire.helloLength)
        open.records.write(ClientWire.Request.authenticate.rawValue)
        actions.append(.send(open.takeOutput()))
        stream = open
        state = .authenticating
    }

    private mutating func nextFrame(at offset: inout Int) throws(Failure) -> Range<Int>? {
        do throws(FrameViolation) {
            return try stream?.open(
                input, at: &offset, limit: ClientWire.resultBytes + ClientWire.frameBytes)
        } catch {
            guard error == .forged, member == nil else {
                throw Failure(message: "the service \(error)")
            }
            throw Failure(
                message: "the client and the service do not have the same client secret",
                code: .authenticationFailed)
        }
    }

    private mutating func readFrame(_ range: Range<Int>, at now: MonotonicTime) throws(Failure) {
        var reader = ByteReader(input, in: range)
        while reader.remaining > 0 {
            let failure: Failure?
            do throws(DecodingFailure) { failure = try readRecord(&reader, at: now) } catch {
                failure = Failure(message: "malformed response: \(error)")
            }
            if let failure { throw failure }
        }
    }

    private mutating func readRecord(
        _ reader: inout ByteReader, at now: MonotonicTime
    ) throws(DecodingFailure) -> Failure? {
        guard let type = ClientWire.Response(rawValue: try reader.read()) else {
            throw DecodingFailure("a known record type", at: reader.position)
        }
        switch type {
        case .welcome: return try readWelcome(&reader)
        case .refused: return Failure(message: try String(from: &reader))
        case .members:
            let directory = try ServiceDirectory(from: &reader)
            if let member, addresses.update(directory, from: member) { isLeaving = true }
            leaderlessSince = directory.leader == 0 ? leaderlessSince ?? now : nil
        case .session:
            let id = try reader.read(UInt64.self)
            try requests.opened(SessionID(try reader.read()), inResponseTo: id)
        case .result:
            let id = try reader.read(UInt64.self)
            let index = LogIndex(try reader.read())
            let bytes = ByteReader(input, in: try reader.readCountedRange())
            try requests.succeeded(id, RemoteCall.Reply(bytes: bytes, index: index))
            (backoffs, lastFailure, unavailableSince) = (0, nil, nil)
        case .failure: try readFailure(&reader, at: now)
        case .running: return try readRunning(&reader, at: now)
        }
        return nil
    }

    /// Handles the report that a query is running. Like any bytes, it has restarted the response timeout.
    private mutating func readRunning(_ reader: inout ByteReader, at now: MonotonicTime)
        throws(DecodingFailure) -> Failure?
    {
        let id: UInt64 = try reader.read()
        if try !requests.noteRunning(id), var open = stream.take() {
            open.records.write(ClientWire.Request.cancel.rawValue)
            open.records.write(id)
            actions.append(.send(open.takeOutput()))
            stream = open
        }
        // A member that is partitioned or stopping may finish the query, but it cannot serve the other calls.
        guard let since = [leaderlessSince, unavailableSince].compactMap({ $0 }).min(),
            since + responseTimeout <= now, requests.hasOtherCalls
        else { return nil }
        return Failure(message: "the member knows no leader, or is stopping")
    }

    private mutating func readWelcome(_ reader: inout ByteReader) throws(DecodingFailure)
        -> Failure?
    {
        let theirs = ClusterID(high: try reader.read(), low: try reader.read())
        guard let member = MemberID(UInt64(try reader.read(UInt16.self))) else {
            throw DecodingFailure("a member id", at: reader.position)
        }
        let limit = Int(try reader.read(UInt32.self))
        if let cluster, cluster != theirs {
            return Failure(
                message:
                    "the member belongs to cluster \(theirs), not \(cluster); if the cluster was "
                    + "restored or replaced, create a new client", code: .incompatible)
        }
        cluster = theirs
        state = .ready(member, frameLimit: limit)
        addresses.confirm(member, at: address)
        (failedConnections, refusal) = (0, nil)
        return nil
    }

    private mutating func readFailure(_ reader: inout ByteReader, at now: MonotonicTime)
        throws(DecodingFailure)
    {
        let id = try reader.read(UInt64.self)
        guard let failure = ClientWire.Failure(rawValue: try reader.read()),
            requests.version >= 2 || failure.refusal == nil
        else {
            throw DecodingFailure("a known failure code", at: reader.position)
        }
        let index = LogIndex(try reader.read())
        let message = try String(from: &reader)
        try requests.failed(id, failure, at: index, message)
        switch failure {
        case .unavailable, .unknown:
            isLeaving = true
            unavailableSince = unavailableSince ?? now
            backOff("\(address): \(message)", at: now)
        case .overloaded: backOff("\(address): \(message)", at: now)
        case .invalid, .tooLarge, .sessionEnded, .sessionEndedInDoubt, .outputLost, .unauthorized,
            .unsupportedRequest, .versionNotActive, .rejectedByCluster:
            break
        }
    }
}
