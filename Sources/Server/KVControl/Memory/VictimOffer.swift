// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// The best victims of one group without their names, the best first.
struct VictimOffer: Equatable {
    var ranks: [Int64] = []
    var sizes: [UInt32] = []
    var hasMore: Bool = false

    /// Takes the best victims of all offers until they free so many bytes.
    /// - Returns: How many it has taken from each.
    static func choose(freeing bytes: Int, from offers: [VictimOffer]) -> [Int] {
        let order: [(rank: Int64, position: Int, offer: Int)] = offers.indices.flatMap { offer in
            offers[offer].ranks.enumerated().map { ($1, $0, offer) }
        }
        var counts: [Int] = Array(repeating: 0, count: offers.count)
        var freed: Int = 0
        for (_, position, offer) in order.sorted(by: { $0 < $1 }) where freed < bytes {
            freed += Int(offers[offer].sizes[position])
            counts[offer] += 1
            // That group's next key may be better than all that are left.
            if counts[offer] == offers[offer].ranks.count, offers[offer].hasMore { break }
        }
        return counts
    }
}

extension VictimOffer {
    init(_ list: VictimList) {
        self.init(
            ranks: list.victims.map(\.rank), sizes: list.victims.map { UInt32(clamping: $0.bytes) },
            hasMore: list.hasMore)
    }

    init?(_ reply: KVReply?) {
        guard case .bytes(let bytes) = reply else { return nil }
        var reader: ByteReader = ByteReader(bytes)
        guard let ranks = try? [Int64](from: &reader), let sizes = try? [UInt32](from: &reader),
            let hasMore = try? Bool(from: &reader), ranks.count == sizes.count
        else { return nil }
        self.init(ranks: ranks, sizes: sizes, hasMore: hasMore)
    }

    var reply: KVReply {
        var writer: ByteWriter = ByteWriter()
        ranks.write(to: &writer)
        sizes.write(to: &writer)
        hasMore.write(to: &writer)
        return .bytes(writer.bytes)
    }
}
