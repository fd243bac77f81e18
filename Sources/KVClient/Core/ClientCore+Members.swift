// SPDX-License-Identifier: Apache-2.0

internal import RESP

// Members come and go: whoever is connected to one asks it now and then who the others are.
extension ClientCore {
    private static var membersInterval: UInt64 { 10_000_000_000 }
    private static var mostEndpoints: Int { 64 }

    /// Asks who the members are, along with calls, unless that is known well enough.
    mutating func findMembers(at now: UInt64) {
        guard options.findsMembers, maySendOwnCall, !isClosing, now >= findsMembersAt,
            lanes.contains(where: { $0.state == .open })
        else { return }
        findsMembersAt = now + Self.membersInterval
        startOwnCall(["KV.MEMBER", "LIST"], .findMembers, deadline: findsMembersAt, at: now)
    }

    /// Learns from the answer where members are that nobody has named; those that were named stay.
    mutating func learnMembers(_ answer: Value) {
        let found = answer.clientAddresses
        for name in found.prefix(Self.mostEndpoints) where !endpoints.contains(name) {
            if let gone = endpoints.indices.dropFirst(namedCount).first(where: { place in
                !found.contains(endpoints[place])
                    && !lanes.contains { $0.endpoint == place && $0.state != .idle }
            }) {
                endpoints[gone] = name
                health[gone] = EndpointHealth()
            } else if endpoints.count < namedCount + Self.mostEndpoints {
                endpoints.append(name)
                health.append(EndpointHealth())
            }
        }
        routes.resolve(among: endpoints)
    }

    /// Asks a sharded cluster which node leads each slot, while there are calls to send.
    mutating func findSlots(at now: UInt64) {
        guard options.findsMembers, options.database == 0, !options.isExclusive, !isClosing,
            !queue.isEmpty,
            routes.beginRefresh(at: now)
        else { return }
        startOwnCall(
            ["CLUSTER", "SLOTS"], .findSlots, deadline: now + Self.membersInterval, at: now)
    }

    /// Takes the result of `CLUSTER SLOTS`. The leaders become endpoints, if there is space.
    mutating func learnSlots(_ result: CommandResult) {
        routes.endRefresh(result, at: now)
        for name in routes.leaders
        where !endpoints.contains(name) && endpoints.count < namedCount + Self.mostEndpoints {
            endpoints.append(name)
            health.append(EndpointHealth())
        }
        routes.resolve(among: endpoints)
    }
}
