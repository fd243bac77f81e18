// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A service's end of one connection: the handshake, the frames, and the limits on requests in flight.
final class ServiceConnection {
    enum State {
        /// The client's hello is incomplete.
        case greeting
        /// The client has yet to prove that it knows a secret. The proof covers `hellos`, the hellos of both ends.
        case authenticating(hellos: [UInt8])
        /// The client is authenticated, and waits for the `welcome` record that completes the handshake.
        case authenticated
        case open
    }

    let id: Int
    /// The connection closes at this time unless its handshake is complete.
    let handshakeDeadline: MonotonicTime
    private(set) var state = State.greeting
    private(set) var client: ClientIdentity
    /// The client protocol version: the service's highest at first, and the agreed one once hellos are exchanged.
    private(set) var version: UInt16
    /// Why the service closes the connection.
    private(set) var refusal: RequestRefusal?
    /// True if the connection closes after the next flush.
    var isClosing: Bool { refusal != nil }
    /// True while the connection is in the list of those to flush.
    var isScheduled = false
    private var stream: SealedStream
    private var input: [UInt8] = []
    /// Handshake bytes to send before any frame.
    private var unsealed: [UInt8] = []
    private var requestsInFlight = 0
    private var bytesInFlight = 0

    init(_ id: Int, client: ClientIdentity, version: UInt16, handshakeDeadline: MonotonicTime) {
        self.client = client
        self.version = version
        self.id = id
        self.handshakeDeadline = handshakeDeadline
        stream = SealedStream(key: ClientSecret.absent, hellos: [], isClient: false)
    }

    /// Takes bytes from the client. Malformed bytes close the connection.
    /// - Returns: The verified frames of an open connection, as ranges of one array.
    func receive(
        _ bytes: [UInt8], secret: ClientSecret?, frameLimit: Int, random: () -> UInt64
    ) -> (bytes: [UInt8], frames: [Range<Int>]) {
        input.append(contentsOf: bytes)
        if case .greeting = state { readHello(random) }
        if case .authenticating(let hellos) = state { authenticate(hellos, secret) }
        if case .authenticated = state, !input.isEmpty {
            refuse(.protocolError, "a request arrived before the welcome")
        }
        guard case .open = state else { return ([], []) }
        var frames: [Range<Int>] = []
        var offset = 0
        do throws(FrameViolation) {
            while let frame = try stream.open(input, at: &offset, limit: frameLimit) {
                frames.append(frame)
            }
        } catch {
            refuse(.protocolError, "the client \(error)")
        }
        guard offset > 0 else { return ([], []) }
        defer { input = Array(input[offset...]) }
        return (input, frames)
    }

    private func readHello(_ random: () -> UInt64) {
        guard input.count >= ClientWire.helloLength else { return }
        // Send a hello even to a client of another protocol, so that it can tell what listens here.
        let theirs: UInt16 = ClientWire.version(inHello: input) ?? 0
        if theirs > 0 { version = min(version, theirs) }
        unsealed = ClientWire.hello(version: version, random)
        guard theirs > 0 else {
            return close(.protocolError, "the client uses another protocol, or TLS")
        }
        state = .authenticating(hellos: input[..<ClientWire.helloLength] + unsealed)
        input.removeFirst(ClientWire.helloLength)
    }

    private func authenticate(_ hellos: [UInt8], _ secret: ClientSecret?) {
        guard input.count > FrameSeal.headerLength else { return }
        for (position, key) in (secret?.keys ?? [ClientSecret.absent]).enumerated() {
            var candidate = SealedStream(key: key, hellos: hellos, isClient: false)
            var offset = 0
            guard let frame = try? candidate.open(input, at: &offset, limit: 1),
                input[frame.lowerBound] == ClientWire.Request.authenticate.rawValue
            else { continue }
            stream = candidate
            client.secretName = secret?.names[position]
            state = .authenticated
            return input.removeFirst(offset)
        }
        // Send an invalid header. The client reads it as a wrong secret, and it reveals nothing about the secret.
        unsealed += [UInt8](repeating: 0, count: FrameSeal.headerLength)
        close(.authenticationFailed, "the client has no secret that the service accepts")
    }

    /// Counts a request as in flight until it is answered. Every counted request must be answered.
    /// - Returns: Whether the request is within the connection's limits.
    func admit(byteCount: Int) -> Bool {
        requestsInFlight += 1
        bytesInFlight += byteCount
        return requestsInFlight == 1
            || requestsInFlight <= ClientWire.requestsInFlight
                && bytesInFlight <= ClientWire.bytesInFlight
    }

    // MARK: Responses

    func welcome(to cluster: ClusterID, member: MemberID, frameLimit: Int) {
        state = .open
        stream.records.write(ClientWire.Response.welcome.rawValue)
        stream.records.write(cluster.high)
        stream.records.write(cluster.low)
        stream.records.write(member.rawValue)
        stream.records.write(UInt32(frameLimit))
    }

    /// Tells an authenticated client why the connection closes.
    func refuse(_ refusal: ClientRefusal, _ reason: String) {
        stream.reserve(5 + reason.utf8.count)
        stream.records.write(ClientWire.Response.refused.rawValue)
        reason.write(to: &stream.records)
        close(refusal, reason)
    }

    /// Closes the connection after the next flush, without telling the client why.
    func close(_ reason: ClientRefusal, _ message: String) {
        refusal = refusal ?? RequestRefusal(reason, message)
    }

    func send(_ directory: ServiceDirectory) {
        stream.reserve(ClientWire.frameBytes / 2)
        stream.records.write(ClientWire.Response.members.rawValue)
        directory.write(to: &stream.records)
    }

    func reportRunning(_ id: UInt64) {
        stream.reserve(9)
        stream.records.write(ClientWire.Response.running.rawValue)
        stream.records.write(id)
    }

    func answer(_ ticket: ServiceWork.Ticket, _ reply: ServiceReply) {
        switch reply {
        case .session(let id):
            begin(.session, ticket, byteCount: 8)
            stream.records.write(id.rawValue)
        case .answer(let bytes, let index):
            guard bytes.count <= ClientWire.resultBytes else {
                return answer(ticket, .failure(.tooLarge, Self.tooLong(bytes)))
            }
            answer(ticket, output: bytes, at: index)
        case .failure(let failure, let text, let index):
            // An error can quote a value of any size.
            let message: String = String(decoding: text.utf8.prefix(1000), as: UTF8.self)
            begin(.failure, ticket, byteCount: 13 + message.utf8.count)
            stream.records.write(
                (version < 2 && failure.refusal != nil ? .invalid : failure).rawValue)
            stream.records.write(index.rawValue)
            message.write(to: &stream.records)
        }
    }

    func answer(_ ticket: ServiceWork.Ticket, output: [UInt8], at index: LogIndex) {
        guard output.count <= ClientWire.resultBytes else {
            return answer(ticket, .failure(.outputLost, Self.tooLong(output), at: index))
        }
        begin(.result, ticket, byteCount: 12 + output.count)
        stream.records.write(index.rawValue)
        stream.records.write(counted: output)
    }

    /// Returns the bytes to send, which may be none.
    func takeOutput() -> [UInt8] {
        defer { unsealed = [] }
        return unsealed.isEmpty ? stream.takeOutput() : unsealed + stream.takeOutput()
    }

    private func begin(_ type: ClientWire.Response, _ ticket: ServiceWork.Ticket, byteCount: Int) {
        requestsInFlight -= 1
        bytesInFlight -= ticket.byteCount
        stream.reserve(9 + byteCount)
        stream.records.write(type.rawValue)
        stream.records.write(ticket.id)
    }

    private static func tooLong(_ bytes: [UInt8]) -> String {
        "a result of \(bytes.count) bytes exceeds the limit of \(ClientWire.resultBytes)"
    }
}
