// SPDX-License-Identifier: Apache-2.0

package import KVGateway

extension FrontEnd {
    /// The latest table that has reached this front end; nil unless the cluster is sharded.
    package var routing: RoutingTable? { context.view.routing }

    /// Lets the front end reach the groups once the cluster is sharded.
    package func attach(to switchboard: Switchboard, seed: UInt64) {
        context.links = GroupLinks(context, connections, switchboard, frontEnd: number, seed: seed)
    }
}
