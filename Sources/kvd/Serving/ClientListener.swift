// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// A port that clients connect to.
///
/// Confined to the loop.
final class ClientListener: IOHandler, TurnTaker {
    /// Where it listens; the port is the one the system chose if 0 was asked for.
    let address: SocketAddress

    private let loop: EventLoop
    private let descriptor: FileDescriptor
    private var file: UnixSocket?
    private var registration: Registration?
    private var accept: ((Socket, SocketAddress) -> Void)?
    private var reception: TLSReception?
    /// When to accept again after descriptors had run out.
    private var pausedUntil: UInt64?

    /// Connections accepted at a time: others wait for the commands of those who are connected.
    private static let burst = 64
    private static let pauseNanoseconds: UInt64 = 100_000_000
    /// So long others wait when very many are agreeing on TLS.
    private static let crowdNanoseconds: UInt64 = 10_000_000

    /// Takes the port; throws if it is taken.
    init(_ address: SocketAddress, loop: EventLoop) throws(SystemError) {
        descriptor = try TCP.listen(on: address)
        do throws(SystemError) {
            // A client whose host has vanished is dropped after a minute. Otherwise it would keep its connection slot, and
            // its blocking pop would take an element that nobody receives.
            try TCP.probeWhenIdle(descriptor, idleSeconds: 30, intervalSeconds: 10, probeCount: 3)
            self.address = try TCP.localAddress(of: descriptor)
        } catch {
            descriptor.close()
            throw error
        }
        self.loop = loop
    }

    init(_ file: UnixSocket, at address: SocketAddress, loop: EventLoop) {
        (self.file, self.address, descriptor) = (file, address, file.descriptor)
        self.loop = loop
    }

    /// Begins to accept clients.
    /// - Parameters:
    ///   - encryption: nil for none.
    ///   - hint: What is said to those who don't speak TLS and should.
    ///   - accept: Takes each of them in, or closes its socket.
    func start(
        _ encryption: Encryption?, hint: String,
        _ accept: @escaping (Socket, SocketAddress) -> Void
    ) throws(SystemError) {
        self.accept = accept
        reception = encryption?.reception(on: loop, hint: hint, admit: accept)
        registration = try loop.register(descriptor, interest: .read, handler: self)
        loop.add(self, phase: .collect)
    }

    /// Accepts no more.
    func stop() {
        file.take()?.removeFile()
        guard let registration else { return }
        self.registration = nil
        loop.unregister(registration)
        loop.remove(self)
        reception?.close()
        descriptor.close()
    }

    func ready(_ events: ReadyEvents) {
        for _ in 0..<Self.burst {
            guard reception?.hasRoom() ?? true else { return pause(Self.crowdNanoseconds) }
            do throws(SystemError) {
                guard let (client, address) = try TCP.accept(descriptor) else { return }
                if let reception {
                    reception.welcome(client, from: address)
                } else {
                    accept?(Socket(client), file == nil ? address : self.address)
                }
            } catch {
                Log.shared.write(
                    .warning, "cannot accept clients; will try again", ["error": error])
                return pause(Self.pauseNanoseconds)
            }
        }
    }

    func turn(now: UInt64) -> Turn {
        guard let until = pausedUntil else { return .idle }
        guard now >= until else { return Turn(deadline: until) }
        pausedUntil = nil
        if let registration { loop.modify(registration, interest: .read) }
        return .idle
    }

    /// The port stays readable while connections wait: without a pause the loop would spin.
    private func pause(_ nanoseconds: UInt64) {
        pausedUntil = loop.now + nanoseconds
        if let registration { loop.modify(registration, interest: []) }
    }
}
