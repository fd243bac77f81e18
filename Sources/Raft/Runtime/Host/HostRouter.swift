// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Distributes the events of a host's transport to its groups and its packet handler. Thread-safe.
package final class HostRouter: Sendable {
    private struct State {
        var groups: [GroupID: GroupTransport] = [:]
        /// The thread pool that runs the groups' event loops; nil until the first group is added.
        var loops: (any TaskQueue)?
        var packetHandler: RaftHost.PacketHandler?
    }

    private let state = Locked(State())

    package init() {}

    /// Routes a group's incoming messages to its transport from now on.
    /// - Throws: `.invalidConfiguration` if the group already has a node on this host.
    package func add(_ transport: GroupTransport, runningOn loops: any TaskQueue) throws(RaftError)
    {
        try state.withLock { state throws(RaftError) in
            guard state.groups[transport.group] == nil else {
                throw RaftError(
                    .invalidConfiguration,
                    "this host already has a node of group \(transport.group.rawValue); "
                        + "stop that node and wait for its run() to return")
            }
            state.groups[transport.group] = transport
            state.loops = loops
        }
    }

    package func remove(_ group: GroupID) {
        _ = state.withLock { $0.groups.removeValue(forKey: group) }
    }

    package func setPacketHandler(_ handler: RaftHost.PacketHandler?) {
        state.withLock { $0.packetHandler = handler }
    }

    /// Distributes a batch of transport events to the host's groups, on the transport's delivery thread.
    /// - Returns: The events for the primary node, which owns the transport. They are all events
    ///   except the envelopes, which carry the other groups' messages and application packets.
    package func route(_ events: [TransportEvent], from base: any Transport) -> [TransportEvent] {
        let concernsHost = events.contains { event in
            if case .received(let frame) = event { HostEnvelope.isEnvelope(frame) } else { true }
        }
        guard concernsHost else { return events }

        let state = state.withLock { $0 }
        var primary: [TransportEvent] = []
        var inputs: [(group: GroupTransport, host: MemberID, input: GroupTransport.Input)] = []
        func tellGroups(_ input: GroupTransport.Input, about host: MemberID) {
            // Sort the groups, so that a simulated run can be replayed.
            for (_, group) in state.groups.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
                inputs.append((group, host, input))
            }
        }
        for event in events {
            switch event {
            case .received(let frame) where HostEnvelope.isEnvelope(frame):
                do throws(DecodingFailure) {
                    switch try HostEnvelope(frame) {
                    case .packet(let packet): state.packetHandler?(frame.peer, packet)
                    case .records(let records):
                        for record in records {
                            guard let group = state.groups[record.group] else { continue }
                            inputs.append((group, frame.peer, .record(record)))
                        }
                    }
                } catch {
                    base.refuse(frame, because: "\(error)")
                }
                continue
            case .connected(let host, let channel): tellGroups(.connected(channel), about: host)
            case .disconnected(let host): tellGroups(.disconnected, about: host)
            case .received, .refused: break
            }
            primary.append(event)
        }
        if !inputs.isEmpty {
            // Wake the groups only after all have their inputs. They then run in one burst, and
            // their replies are combined into one frame too.
            state.loops?.deferringWakeUps {
                for (group, host, input) in inputs { group.take(input, from: host) }
            }
        }
        return primary
    }
}
