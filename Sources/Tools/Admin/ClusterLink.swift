// SPDX-License-Identifier: Apache-2.0

package import RESP
internal import SwiftRaftPlatform

/// A blocking connection to any one node of a cluster. After a failure it moves on to the next address.
package final class ClusterLink {
    /// Why the last node that was tried has failed.
    package struct Failure: Error {
        package let address: String
        package let reason: String
        /// True if the node has sent a temporary error, and false if it could not be reached.
        package let isRefusal: Bool
    }

    /// The first is in use.
    package private(set) var addresses: [String]
    /// nil until a node is needed, and after a failure.
    package private(set) var connection: ServerLink?
    /// Called between two attempts.
    package var whileWaiting: () -> Void = {}
    private let connect: (_ address: String) throws -> ServerLink

    /// - Parameter connect: Opens a connection, and prepares it for requests.
    package init(_ addresses: [String], connect: @escaping (_ address: String) throws -> ServerLink)
    {
        (self.addresses, self.connect) = (addresses, connect)
    }

    /// - Parameter timeout: How long a server may be silent.
    package convenience init(_ servers: [ServerLink.Server], timeout: Duration) {
        self.init(servers.map(\.place)) { address in
            guard let server = servers.first(where: { $0.place == address }) else {
                throw ServerLink.Broken(reason: "the address is unknown")
            }
            return try ServerLink(server, timeout: timeout)
        }
    }

    /// Replaces the addresses. The one in use stays in use if it is among them.
    package func use(_ new: [String]) {
        let position: Int? = addresses.first.flatMap(new.firstIndex)
        if position == nil { connection = nil }
        addresses = Array(new[(position ?? 0)...] + new[..<(position ?? 0)])
    }

    package func disconnect() { connection = nil }

    package func moveOn() {
        (connection, addresses) = (nil, Array(addresses.dropFirst() + addresses.prefix(1)))
    }

    /// Makes one attempt. It moves on after any error, because the connection may have unread replies.
    /// - Throws: ``Failure`` in place of ``ServerLink/Broken``, and the other errors of `body` and of the login.
    package func attempt<Result>(_ body: (ServerLink) throws -> Result) throws -> Result {
        guard let address = addresses.first else {
            throw Failure(address: "", reason: "no address is known", isRefusal: false)
        }
        do {
            let link: ServerLink = try connection ?? connect(address)
            connection = link
            return try body(link)
        } catch {
            moveOn()
            guard let broken = error as? ServerLink.Broken else { throw error }
            throw Failure(address: address, reason: broken.reason, isRefusal: broken.isRefusal)
        }
    }

    /// Repeats work that is safe to repeat, until the time has passed and each address has been tried.
    /// - Throws: The last refusal if there was one, because it says more than that another node is down.
    package func retrying<Result>(
        for timeout: Duration, rounds: Int = 1, _ body: (ServerLink) throws -> Result
    ) throws -> Result {
        let end: ContinuousClock.Instant = .now + timeout
        var (attempts, refusal): (Int, Failure?) = (0, nil)
        while true {
            do { return try attempt(body) } catch let failure as Failure {
                attempts += 1
                if failure.isRefusal { refusal = failure }
                guard !addresses.isEmpty, .now < end || attempts < rounds * addresses.count else {
                    throw refusal ?? failure
                }
            }
            whileWaiting()
            Thread.pause(milliseconds: 50)
        }
    }

    /// Sends a command that is safe to repeat.
    /// - Returns: The reply, which is no temporary error.
    package func call(_ command: [[UInt8]], retryingFor timeout: Duration) throws -> Value {
        try retrying(for: timeout) { try $0.call(command).unlessTemporaryError() }
    }
}

extension Value {
    /// - Throws: ``ServerLink/Broken`` for a temporary error.
    package func unlessTemporaryError() throws -> Value {
        guard isPassingError, let text = errorText else { return self }
        throw ServerLink.Broken(reason: text, isRefusal: true)
    }
}
