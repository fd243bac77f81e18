// SPDX-License-Identifier: Apache-2.0

/// The client side of a session, which numbers commands and tracks acknowledgements.
///
/// The design follows the dissertation (§6.3) and RIFL (SOSP '15).
///
/// ```swift
/// var session = ClientSession(try await node.openSession())
/// if let stamp = session.begin() {
///     // As often as it takes, on whatever member:
///     let applied = try await node.propose(command, as: session.stamp(of: stamp.sequence))
///     session.finish(stamp.sequence)
/// }
/// ```
public struct ClientSession: Sendable {
    /// The session's id.
    public let id: SessionID
    /// The maximum number of commands in flight, counted from the oldest unfinished one.
    public let window: UInt64
    /// The sequence number of the most recently started command.
    public private(set) var last: UInt64 = 0
    /// The sequence number up to which all commands are finished.
    public private(set) var finishedThrough: UInt64 = 0
    /// For each command after `finishedThrough`, in order, whether it is finished.
    private var finished = Queue<Bool>()

    /// Creates the client side of a session in which no command has been started.
    /// - Parameters:
    ///   - id: The id of an open session.
    ///   - window: The maximum number of commands in flight. It is clamped to between 1 and 1,024.
    public init(_ id: SessionID, window: UInt64 = 512) {
        self.id = id
        self.window = min(max(window, 1), 1024)
    }

    /// Starts a command and returns its session stamp, or returns `nil` if too many commands are in flight.
    public mutating func begin() -> SessionStamp? {
        guard last - finishedThrough < window else { return nil }
        last += 1
        finished.append(false)
        return stamp(of: last)
    }

    /// Returns the session stamp for retrying an unfinished command.
    ///
    /// For a command that has finished or has not begun, members refuse the stamp without executing anything.
    public func stamp(of sequence: UInt64) -> SessionStamp {
        SessionStamp(
            session: id, sequence: sequence,
            acknowledgedThrough: sequence <= last ? finishedThrough : sequence)
    }

    /// Marks a command as finished, because its outcome is known or no longer needed.
    ///
    /// You cannot retry the command afterwards. If it has not been executed by the time a later
    /// command acknowledges it, it never will be.
    public mutating func finish(_ sequence: UInt64) {
        guard sequence > finishedThrough, sequence <= last else { return }
        finished[Int(sequence - finishedThrough - 1)] = true
        while finished.first == true {
            finished.removeFirst(1)
            finishedThrough += 1
        }
    }
}
