// SPDX-License-Identifier: Apache-2.0

/// Gives access to a member's server without a lookup of the state machine's type metadata.
final class ServerSeat {
    var server: SimulatedConnections?
    var calls: NodeCalls?
}
