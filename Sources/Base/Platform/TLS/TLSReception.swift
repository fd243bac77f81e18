// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

/// Where connections stay until they have agreed on TLS: whoever listens sees only those that have.
///
/// However many come and however slow they are, others hardly notice: handshakes take about a millisecond of a turn,
/// and no longer than 5 s each, or 200 ms when others want their place.
///
/// Confined to the loop.
public final class TLSReception: TurnTaker {
    /// The most connections whose handshake is under way.
    public static let capacity = 128
    private static let patienceNanoseconds: UInt64 = 5_000_000_000
    private static let assuredNanoseconds: UInt64 = 200_000_000
    private static let nanosecondsPerTurn: UInt64 = 1_000_000

    fileprivate let loop: EventLoop
    fileprivate let hint: [UInt8]
    fileprivate let credentials: TLSCredentials
    private let demand: CertificateDemand
    private let admit: (Socket, SocketAddress) -> Void
    private let refused: (SocketAddress, TLSError) -> Void
    /// In the order in which they came.
    private var guests: [TLSGuest] = []
    private var busyTurn: UInt64?
    private var busyUntil: UInt64 = 0

    /// Takes part in the loop's turns until ``close()``.
    /// - Parameters:
    ///   - demand: Whether whoever connects has to show a certificate.
    ///   - hint: What somebody is told who does not speak TLS, in the language that he is likely to speak.
    ///   - admit: Takes a connection over.
    ///   - refused: Hears whom there was no agreement with, and why. The connection is closed.
    public init(
        _ credentials: TLSCredentials, demand: CertificateDemand, loop: EventLoop,
        hint: String = "",
        admit: @escaping (Socket, SocketAddress) -> Void,
        refused: @escaping (SocketAddress, TLSError) -> Void
    ) {
        self.credentials = credentials
        self.demand = demand
        self.loop = loop
        self.hint = Array(hint.utf8)
        self.admit = admit
        self.refused = refused
        loop.add(self, phase: .collect)
    }

    /// Whether a connection can be accepted now: when the place is full, instead of the one that is there longest,
    /// however much it has to say.
    public func hasRoom() -> Bool {
        guard guests.count >= Self.capacity else { return true }
        let end = loop.now + Self.patienceNanoseconds - Self.assuredNanoseconds
        guard let oldest = guests.first, oldest.deadline <= end else { return false }
        self.end(oldest)
        return true
    }

    /// Takes a connection in that was just accepted.
    public func welcome(_ descriptor: FileDescriptor, from address: SocketAddress) {
        do throws(SystemError) {
            guests.append(
                try TLSGuest(descriptor, address, self, until: loop.now + Self.patienceNanoseconds))
        } catch {
            descriptor.close()
        }
    }

    /// Closes all connections whose handshake is under way, and takes part no more.
    public func close() {
        while let guest = guests.last { end(guest) }
        loop.remove(self)
    }

    /// Ends handshakes that take too long.
    public func turn(now: UInt64) -> Turn {
        while let first = guests.first, first.deadline <= now {
            if first.session != nil, !first.isLeaving {
                refused(first.address, TLSError("the TLS handshake timed out", .lost))
            }
            end(first)
        }
        return Turn(deadline: guests.first?.deadline)
    }

    /// Whether there is time in this turn for one more step of a handshake, for which keys may be computed with.
    fileprivate func hasTime() -> Bool {
        let now = SystemClock.monotonicNanoseconds()
        guard busyTurn == loop.turnCount else {
            busyTurn = loop.turnCount
            busyUntil = now + Self.nanosecondsPerTurn
            return true
        }
        return now < busyUntil
    }

    fileprivate func session(for descriptor: FileDescriptor) throws(TLSError) -> TLSSession {
        try TLSSession(descriptor, credentials.context, demand: demand)
    }

    fileprivate func admit(_ guest: TLSGuest, _ socket: Socket) {
        forget(guest)
        admit(socket, guest.address)
    }

    fileprivate func refuse(_ guest: TLSGuest, _ reason: TLSError) {
        refused(guest.address, reason)
    }

    fileprivate func end(_ guest: TLSGuest) {
        forget(guest)
        guest.descriptor.close()
    }

    private func forget(_ guest: TLSGuest) {
        if let registration = guest.registration { loop.unregister(registration) }
        guest.registration = nil
        guests.removeAll { $0 === guest }
    }
}

/// A connection whose TLS handshake is under way, or that was refused and has not noticed yet.
private final class TLSGuest: IOHandler {
    let descriptor: FileDescriptor
    let address: SocketAddress
    let deadline: UInt64
    var registration: Registration?
    private(set) var session: TLSSession?
    private(set) var isLeaving = false
    private unowned let reception: TLSReception

    /// The first byte of whoever speaks TLS.
    private static let handshakeRecord: UInt8 = 22

    init(
        _ descriptor: FileDescriptor, _ address: SocketAddress, _ reception: TLSReception,
        until deadline: UInt64
    ) throws(SystemError) {
        self.descriptor = descriptor
        self.address = address
        self.reception = reception
        self.deadline = deadline
        registration = try reception.loop.register(descriptor, interest: .read, handler: self)
    }

    func ready(_ events: ReadyEvents) {
        guard reception.hasTime() else { return }
        if isLeaving { return takeRest() }
        do throws(TLSError) {
            if session == nil { session = try greet() }
            guard let session else { return }
            if let interest = try session.shakeHands() {
                if let registration { reception.loop.modify(registration, interest: interest) }
            } else {
                reception.admit(self, Socket(descriptor, session))
            }
        } catch {
            reception.refuse(self, error)
            leave()
        }
    }

    /// - Returns: nil if there is nothing to agree on.
    private func greet() throws(TLSError) -> TLSSession? {
        var first: UInt8 = 0
        guard recv(descriptor.rawValue, &first, 1, Int32(MSG_PEEK)) == 1 else {
            // Some only look whether anybody listens.
            reception.end(self)
            return nil
        }
        guard first == Self.handshakeRecord else {
            if reception.credentials.isOptional {
                reception.admit(self, Socket(descriptor))
                return nil
            }
            _ = try? descriptor.write(reception.hint)
            throw TLSError("the other side connected without TLS")
        }
        return try reception.session(for: descriptor)
    }

    /// What has been sent to it would get lost if the connection was closed while there is something to read.
    private func leave() {
        isLeaving = true
        try? TCP.shutdownWrite(descriptor)
        if let registration { reception.loop.modify(registration, interest: .read) }
    }

    private func takeRest() {
        var rest: [UInt8] = []
        switch try? descriptor.read(appendingTo: &rest) {
        case .bytes, .wouldBlock: break
        case .endOfFile, .bufferFull, nil: reception.end(self)
        }
    }
}
