// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// One attempt at a connection, and the connection that comes of it.
///
/// Confined to the loop. Once ``end()`` was called it tells nothing more.
final class LaneSocket: IOHandler {
    private let lane: Int
    private unowned let owner: ClientLoop
    /// As the endpoint is called.
    private var endpoint = ""
    /// Those that are to be tried yet.
    private var addresses: ArraySlice<SocketAddress> = []
    private var socket: Socket?
    private var registration: Registration?
    private var isConnected = false
    private var hasEnded = false
    private var inbox: [UInt8] = []

    init(_ lane: Int, _ owner: ClientLoop) {
        self.lane = lane
        self.owner = owner
    }

    /// Tries all addresses that the endpoint has, one after the other.
    /// - Parameter attempt: Counts the attempts at this endpoint. Each one starts with another address.
    func connect(_ resolver: Resolver, attempt: Int) {
        endpoint = resolver.name
        resolver.resolve { [self] result in
            guard !hasEnded else { return }
            switch result {
            case .success(let found):
                // Servers that listen on loopback mostly use only IPv4.
                let sorted: [SocketAddress] =
                    found.filter { $0.family == .ipv4 } + found.filter { $0.family != .ipv4 }
                let first: Int = attempt % max(1, sorted.count)
                addresses = sorted[first...] + sorted[..<first]
                connectToNext(reason: "the host has no address")
            case .failure(let error): fail(reason: error.description)
            }
        }
    }

    /// Writes once.
    func write(_ bytes: UnsafeRawBufferPointer) throws(SystemError) -> WriteResult {
        guard let socket, isConnected else { return .wouldBlock }
        return try unsafe socket.write(bytes)
    }

    /// Says whether to wait for input, and for buffer space to write.
    func wait(forRead isReading: Bool, forWrite isWriting: Bool) {
        guard let registration, isConnected else { return }
        var interest: Interest = isReading ? .read : []
        if isWriting { interest.insert(.write) }
        owner.loop.modify(registration, interest: interest)
    }

    /// Closes the connection or gives the attempt up.
    func end() {
        hasEnded = true
        release()
    }

    func ready(_ events: ReadyEvents) {
        guard let socket else { return }
        guard isConnected else { return finishConnecting(socket) }
        // Bytes may still be there to be read behind a hang-up.
        guard !events.isDisjoint(with: [.readable, .hangup, .error]) else { return }
        inbox.removeAll(keepingCapacity: true)
        do throws(SystemError) {
            switch try socket.read(appendingTo: &inbox) {
            case .bytes: owner.received(inbox, on: lane)
            case .endOfFile: owner.lost(lane, .lost(reason: "the server closed the connection"))
            case .wouldBlock, .bufferFull: break
            }
        } catch {
            guard let failure = socket.failure else {
                return owner.lost(lane, .lost(reason: SystemError.text(of: error.errno)))
            }
            // With TLS 1.3 a client may be done before the server has looked at its certificate.
            let isBarred = failure.cause == .refusal
            let reason = failure.description
            owner.lost(lane, isBarred ? .barred(reason: reason) : .lost(reason: reason))
        }
    }

    /// Gives up the current address, if there is one, and tries the next.
    private func connectToNext(reason: String) {
        release()
        guard let address = addresses.popFirst() else { return fail(reason: reason) }
        do throws(SystemError) {
            let descriptor = try TCP.connect(to: address)
            do throws(TLSError) {
                socket = try Socket(descriptor, to: endpoint, owner.tls)
            } catch {
                descriptor.close()
                return fail(reason: error.description)
            }
            // A host that vanishes is noticed although nothing is owed.
            if address.family != .unix {
                try TCP.setKeepAlive(descriptor, idleSeconds: 15, intervalSeconds: 5, probeCount: 3)
            }
            registration = try owner.loop.register(descriptor, interest: .write, handler: self)
        } catch {
            connectToNext(reason: SystemError.text(of: error.errno))
        }
    }

    private func finishConnecting(_ socket: Socket) {
        do throws(SystemError) {
            try TCP.finishConnect(socket.descriptor)
        } catch {
            return connectToNext(reason: SystemError.text(of: error.errno))
        }
        do throws(TLSError) {
            if let interest = try socket.shakeHands() {
                if let registration { owner.loop.modify(registration, interest: interest) }
                return
            }
        } catch {
            return connectToNext(reason: "TLS handshake failed: \(error)")
        }
        isConnected = true
        wait(forRead: true, forWrite: false)
        owner.connected(lane)
    }

    private func fail(reason: String) { owner.lost(lane, .refused(reason: reason)) }

    private func release() {
        if let registration { owner.loop.unregister(registration) }
        registration = nil
        socket?.close()
        socket = nil
    }
}
