// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Holds commands back while their clients have too many unread outputs. Each connection's commands keep their order.
///
/// The size of an output is unknown until the command has run. So each running command reserves as much as its
/// connection's recent outputs took.
struct CommandPacer {
    struct Command {
        let ticket: ServiceWork.Ticket
        let stamp: SessionStamp
        let bytes: [UInt8]
    }

    private final class Lane {
        let id: Int
        var waiting: Queue<Command> = Queue()
        /// The expected output size of the connection's next command, in bytes. It rises at once with a large output,
        /// and falls gradually with smaller ones.
        var estimate: Int
        var reservedBytes: Int = 0

        init(_ id: Int, estimate: Int) { (self.id, self.estimate) = (id, estimate) }
    }

    /// The initial estimate of a command's output size. It limits a new connection to 16 running commands.
    static let cautiousEstimate: Int = 1 << 20
    private static let connectionBytes: Int = 16 << 20
    private static let serviceBytes: Int = 128 << 20

    private let firstEstimate: Int
    private var lanes: [Int: Lane] = [:]
    /// The connections with held-back commands, least recently served first.
    private var held: [Lane] = []
    private var reservedBytes: Int = 0

    init(firstEstimate: Int) { self.firstEstimate = firstEstimate }

    /// Adds a client's command to the batch that is proposed next, or holds it back to limit unread outputs.
    mutating func add(_ command: Command, to work: inout ServiceWork, _ backlog: ResponseBacklog) {
        let id: Int = command.ticket.connection
        let lane: Lane = lanes[id] ?? open(id)
        if held.isEmpty, hasRoom(lane, backlog) { return start(command, lane, &work) }
        if lane.waiting.isEmpty { held.append(lane) }
        lane.waiting.append(command)
    }

    func canRelease(_ backlog: ResponseBacklog) -> Bool { held.contains { hasRoom($0, backlog) } }

    /// Adds held-back commands to the batch that is proposed next, as far as the limits on unread outputs now allow.
    mutating func release(to work: inout ServiceWork, _ backlog: ResponseBacklog) {
        var (passed, served): ([Lane], [Lane]) = ([], [])
        for lane in held {
            if hasRoom(lane, backlog) { served.append(lane) } else { passed.append(lane) }
            while !lane.waiting.isEmpty, hasRoom(lane, backlog) {
                start(lane.waiting[0], lane, &work)
                lane.waiting.removeFirst(1)
            }
        }
        held = passed + served.filter { !$0.waiting.isEmpty }
    }

    /// Releases the bytes that a finished command had reserved, and updates its connection's output size estimate.
    /// - Parameter outputBytes: nil if the command has failed.
    mutating func finish(_ ticket: ServiceWork.Ticket, outputBytes: Int?) {
        reservedBytes -= ticket.reservedBytes
        guard let lane = lanes[ticket.connection] else { return }
        lane.reservedBytes -= ticket.reservedBytes
        if let outputBytes { lane.estimate = max(outputBytes, lane.estimate * 7 / 8) }
    }

    /// Drops the held commands of a closed connection. Its client sends them again.
    mutating func remove(_ id: Int) {
        if lanes.removeValue(forKey: id)?.waiting.isEmpty == false {
            held.removeAll { $0.id == id }
        }
    }

    private mutating func open(_ id: Int) -> Lane {
        let lane: Lane = Lane(id, estimate: firstEstimate)
        lanes[id] = lane
        return lane
    }

    private func hasRoom(_ lane: Lane, _ backlog: ResponseBacklog) -> Bool {
        lane.reservedBytes < Self.connectionBytes && reservedBytes < Self.serviceBytes
            && backlog.hasRoom(on: lane.id)
    }

    private mutating func start(_ command: Command, _ lane: Lane, _ work: inout ServiceWork) {
        var ticket: ServiceWork.Ticket = command.ticket
        ticket.reservedBytes = lane.estimate
        lane.reservedBytes += lane.estimate
        reservedBytes += lane.estimate
        work.batch.append(as: command.stamp) { $0.bytes.append(contentsOf: command.bytes) }
        work.tickets.append(ticket)
    }
}
