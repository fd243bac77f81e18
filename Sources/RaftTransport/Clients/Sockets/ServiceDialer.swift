// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// One attempt to connect to a service: name resolution, TCP and TLS. Confined to its loop.
final class ServiceDialer: IOHandler {
    private let address: String
    private let tls: TLSContext?
    private let loop: EventLoop
    private var completion: ((Result<Socket, SocketFailure>) -> Void)?
    /// The host's addresses that have not been tried yet.
    private var candidates: ArraySlice<SocketAddress> = []
    private var socket: Socket?
    private var registration: Registration?

    init(
        _ address: String, tls: TLSContext?, on loop: EventLoop,
        completion: @escaping (Result<Socket, SocketFailure>) -> Void
    ) {
        self.address = address
        self.tls = tls
        self.loop = loop
        self.completion = completion
    }

    /// Tries each address of the host in turn.
    /// - Parameter rotation: Selects the first address, so that an unresponsive one does not block every attempt.
    func start(_ resolver: Resolver, rotation: UInt64) {
        resolver.resolve { [self] result in
            switch result {
            case .success(let found):
                let first = Int(rotation % UInt64(max(1, found.count)))
                candidates = found[first...] + found[..<first]
                dialNext(after: SocketFailure("the host has no address"))
            case .failure(let error): completion.take()?(.failure(SocketFailure(error.description)))
            }
        }
    }

    /// Ends the connection attempt without calling the completion handler.
    func cancel() {
        completion = nil
        release()?.close()
    }

    func ready(_ events: ReadyEvents) {
        guard let socket, let registration else { return }
        do throws(SystemError) { try TCP.finishConnect(socket.descriptor) } catch {
            return dialNext(after: SocketFailure(error))
        }
        do throws(TLSError) {
            if let interest = try socket.shakeHands() {
                return loop.modify(registration, interest: interest)
            }
        } catch {
            return dialNext(after: SocketFailure(error))
        }
        _ = release()
        completion.take()?(.success(socket))
    }

    private func dialNext(after failure: SocketFailure) {
        release()?.close()
        guard completion != nil, let candidate = candidates.popFirst() else {
            completion.take()?(.failure(failure))
            return
        }
        do throws(SystemError) {
            let descriptor = try TCP.connect(to: candidate)
            do throws(TLSError) { socket = try Socket(descriptor, to: address, tls) } catch {
                descriptor.close()
                return dialNext(after: SocketFailure(error))
            }
            registration = try loop.register(descriptor, interest: .write, handler: self)
        } catch {
            dialNext(after: SocketFailure(error))
        }
    }

    private func release() -> Socket? {
        if let registration = registration.take() { loop.unregister(registration) }
        return socket.take()
    }
}
