// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft

/// Carries one cluster's `KV.SHIP` requests to the cluster that an address names. Like kvd, it keeps an address until it fails.
///
/// It is `Sendable` only for the gateway's options. The simulator has one thread.
final class RegionRouter: RegionLinks, @unchecked Sendable {
    /// A link to each cluster, its own included, and the end of that cluster's host names.
    let routes: [(domain: String, link: RegionLink)]
    /// How often an address was given up because it led to the wrong cluster.
    private(set) var skipCount: Int = 0
    /// The number of addresses that each channel has given up. Only looked up.
    private var positions: [GroupNumber: Int] = [:]

    init(to regions: [Region], random: SplitMix64) {
        routes = regions.map {
            (
                $0.cluster.settings.domain,
                RegionLink(to: $0.cluster, random: random.split($0.description))
            )
        }
    }

    func send(
        _ request: [UInt8], to addresses: [String], on channel: GroupNumber, skipsAddress: Bool,
        completion: @escaping @Sendable (KVReply) -> Void
    ) {
        if skipsAddress {
            positions[channel, default: 0] += 1
            skipCount += 1
        }
        let host: Substring? =
            addresses.isEmpty
            ? nil
            : addresses[positions[channel, default: 0] % addresses.count].split(separator: ":")
                .first
        guard let link = routes.first(where: { host?.hasSuffix($0.domain) == true })?.link else {
            return completion(.error(KVError("ERR no such host")))
        }
        link.send(request, to: addresses, on: channel, skipsAddress: false) { [weak self] reply in
            if case .error = reply { self?.positions[channel, default: 0] += 1 }
            completion(reply)
        }
    }
}
