// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftPlatform

/// The listening socket of a client service, and its TLS handshakes. Confined to the loop once it is open.
final class ServiceListener: IOHandler, TurnTaker {
    let address: SocketAddress
    private var descriptor: FileDescriptor?
    private var loop: EventLoop?
    private var registration: Registration?
    private var reception: TLSReception?
    private var accepted: (Socket, SocketAddress) -> Void = { socket, _ in socket.close() }
    /// The time at which accepting connections starts, or resumes after a failure.
    private var pausedUntil: UInt64? = 0

    init(_ text: String) throws(RaftError) {
        let parsed: SocketAddress
        do throws(AddressError) { parsed = try SocketAddress(parsing: text) } catch {
            throw RaftError(.invalidConfiguration, "cannot listen for clients: \(error)")
        }
        var opened: FileDescriptor?
        do throws(SystemError) {
            let descriptor = try TCP.listen(on: parsed)
            opened = descriptor
            address = try TCP.localAddress(of: descriptor)
        } catch {
            opened?.close()
            throw RaftError(.transport, "cannot listen for clients: \(error)")
        }
        descriptor = opened
    }

    deinit { descriptor?.close() }

    /// Starts to accept connections.
    /// - Parameter accepted: Takes over a connection, after its TLS handshake if there is one.
    func open(
        on loop: EventLoop, tls: TLSCredentials?, demand: CertificateDemand,
        accepted: @escaping (Socket, SocketAddress) -> Void,
        refused: @escaping (SocketAddress, TLSError) -> Void
    ) {
        self.loop = loop
        self.accepted = accepted
        // A client that connects without TLS is sent the `hint` text. The text is longer than a hello of the client
        // protocol, so the client rejects it at once instead of waiting for more bytes.
        reception = tls.map {
            TLSReception(
                $0, demand: demand, loop: loop, hint: "this client service requires TLS\n",
                admit: accepted, refused: refused)
        }
        loop.add(self, phase: .collect)
    }

    func close() {
        if let registration = registration.take() { loop?.unregister(registration) }
        reception.take()?.close()
        descriptor.take()?.close()
        loop.take()?.remove(self)
        accepted = { socket, _ in socket.close() }
    }

    func turn(now: UInt64) -> Turn {
        if let end = pausedUntil, end <= now, let descriptor {
            pausedUntil = nil
            registration = try? loop?.register(descriptor, interest: .read, handler: self)
            if registration == nil { pause() }
        }
        return Turn(deadline: pausedUntil)
    }

    func ready(_ events: ReadyEvents) {
        guard let descriptor else { return }
        do throws(SystemError) {
            for _ in 0..<TCPListener.acceptedPerTurn {
                guard reception?.hasRoom() ?? true else { return pause() }
                guard let (socket, peer) = try TCP.accept(descriptor) else { return }
                if let reception {
                    reception.welcome(socket, from: peer)
                } else {
                    accepted(Socket(socket), peer)
                }
            }
        } catch {
            pause()
        }
    }

    private func pause() {
        guard let loop else { return }
        if let registration = registration.take() { loop.unregister(registration) }
        pausedUntil = loop.now + TCPListener.pause.nanoseconds
    }
}
