// SPDX-License-Identifier: Apache-2.0

/// Where a member's server is found without looking the type of its machine up.
final class ServerSeat {
    var server: SimulatedConnections?
    var calls: NodeCalls?
}
