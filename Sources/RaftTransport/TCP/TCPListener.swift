// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// A listening socket. Once it is registered with an event loop, only that loop's thread may use it.
final class TCPListener: IOHandler, @unchecked Sendable {
    /// How long to stop accepting after a failure, in the hope that file descriptors become available.
    static let pause = Interval.milliseconds(100)
    /// The maximum number of connections accepted per event-loop iteration, so that a flood cannot delay other work.
    static let acceptedPerTurn = 32

    /// Where the socket listens.
    let address: SocketAddress
    private var descriptor: FileDescriptor?
    private var registration: Registration?
    private unowned var endpoint: TCPEndpoint?
    private(set) var pausedUntil: MonotonicTime?

    /// Opens the socket, but does not register it with an event loop yet.
    init(_ address: SocketAddress) throws(SystemError) {
        let descriptor = try TCP.listen(on: address)
        do throws(SystemError) {
            self.address = try TCP.localAddress(of: descriptor)
        } catch {
            descriptor.close()
            throw error
        }
        self.descriptor = descriptor
    }

    deinit { descriptor?.close() }

    /// Starts to accept connections for an endpoint.
    func open(for endpoint: TCPEndpoint) {
        self.endpoint = endpoint
        guard let descriptor else { return }
        do throws(SystemError) {
            registration = try endpoint.loop.register(descriptor, interest: .read, handler: self)
        } catch {
            pause(endpoint)
        }
    }

    /// Closes the socket; on the loop's thread.
    func close() {
        if let registration { endpoint?.loop.unregister(registration) }
        registration = nil
        descriptor?.close()
        descriptor = nil
        endpoint = nil
        pausedUntil = nil
    }

    /// Resumes accepting connections, if the pause after a failure is over.
    func timePassed(at now: MonotonicTime) {
        guard let endpoint, let pausedUntil, pausedUntil <= now else { return }
        self.pausedUntil = nil
        if let registration {
            endpoint.loop.modify(registration, interest: .read)
        } else {
            open(for: endpoint)
        }
    }

    func ready(_ events: ReadyEvents) {
        guard let endpoint, let descriptor else { return }
        do throws(SystemError) {
            for _ in 0..<Self.acceptedPerTurn {
                let reception = endpoint.reception
                guard reception?.hasRoom() ?? true else { return pause(endpoint) }
                guard let (socket, peer) = try TCP.accept(descriptor) else { return }
                if let reception {
                    reception.welcome(socket, from: peer)
                } else {
                    endpoint.accepted(Socket(socket), from: peer)
                }
            }
        } catch {
            pause(endpoint)
        }
    }

    private func pause(_ endpoint: TCPEndpoint) {
        if let registration { endpoint.loop.modify(registration, interest: []) }
        pausedUntil = endpoint.now + Self.pause
        endpoint.deadlineChanged()
    }
}
