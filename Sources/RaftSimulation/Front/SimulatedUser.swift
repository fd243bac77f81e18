// SPDX-License-Identifier: Apache-2.0

public import Raft

/// A client program without I/O, which sends requests to members and handles their responses.
///
/// A user has at most one connection at a time. Its behavior must depend only on the events that it
/// receives.
public protocol SimulatedUser: AnyObject {
    /// Handles a connection or timer event of this client.
    /// - Parameters:
    ///   - event: The event.
    ///   - turn: Collects the user's actions in response.
    func take(_ event: UserEvent, _ turn: inout UserTurn)
}

/// An event that is delivered to a simulated client program (a user).
public enum UserEvent: Sendable {
    /// The client may start to connect and make calls.
    case started
    /// The requested connection was established.
    case connected
    /// The requested connection failed.
    case refused
    /// Bytes arrived from the server.
    case received([UInt8])
    /// The connection broke, or the server closed it.
    case disconnected
    /// The requested timer fired.
    case woken
}

/// The actions that a simulated client program (a user) takes in response to one event.
public struct UserTurn: ~Copyable {
    /// The current time on the client's clock, which has no offset or drift.
    public let now: MonotonicTime
    /// The number of members.
    public let members: Int
    var tickets: CallTickets
    var actions: [Action] = []
    /// The number of calls that the client began while it handled this event, minus the number that ended.
    var opened = 0
    var acknowledged = 0

    enum Action {
        case connect(Int)
        case send([UInt8])
        case disconnect
        case wake(Interval)
        case rest
    }

    /// Begins a call, and returns its number and random generator, or `nil` if the client should make no more calls.
    public mutating func nextCall() -> (number: Int, random: SplitMix64)? {
        guard let ticket = tickets.take() else { return nil }
        opened += 1
        return ticket
    }

    /// Records that one of the client's calls has ended.
    /// - Parameter isAcknowledged: Whether the call is known to have succeeded.
    public mutating func ended(isAcknowledged: Bool) {
        opened -= 1
        if isAcknowledged { acknowledged += 1 }
    }

    /// Connects to the member with an index in 0 ..< ``members``, closing any previous connection.
    public mutating func connect(to member: Int) { actions.append(.connect(member)) }

    /// Sends bytes on the connection.
    public mutating func send(_ bytes: [UInt8]) { actions.append(.send(bytes)) }

    /// Closes the connection.
    public mutating func disconnect() { actions.append(.disconnect) }

    /// Sets the client's timer to fire after the given time, replacing any previous timer.
    public mutating func wake(after time: Interval) { actions.append(.wake(time)) }

    /// Sets the client's timer for the pause between calls that the client profile specifies.
    public mutating func rest() { actions.append(.rest) }
}
