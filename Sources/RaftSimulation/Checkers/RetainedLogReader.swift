// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Asks a member for its compacted entries and older snapshots, as a log shipping receiver would,
/// and inspects the files that keep them.
struct RetainedLogReader {
    let member: SimulatedMember
    let group: SimulatedGroup

    /// The paths of the log segments or snapshots that are retained only for log shipping, oldest first.
    func keptFiles(in directory: String) -> [String] {
        names(in: directory).filter { $0.hasSuffix(".kept") }.map { "\(directory)/\($0)" }
    }

    func names(in directory: String) -> [String] {
        member.disk.state.directories[directory]?.visible.keys.sorted() ?? []
    }

    /// Whether the member has durably stored the retention hold with this name. The file has a
    /// four-byte length before each name.
    func hasStoredHold(named name: String) -> Bool {
        var field: ByteWriter = ByteWriter()
        field.write(counted: Array(name.utf8))
        return member.disk.durableFile("wal/holds")?.durable.firstRange(of: field.bytes) != nil
    }

    /// The last entry of a retained segment, from bytes 4 to 11 of its index file.
    func lastEntry(of segment: String) -> LogIndex? {
        guard let bytes = member.disk.visibleImage(segment.dropLast(4) + "index"), bytes.count >= 12
        else { return nil }
        return LogIndex(bytes[4..<12].reversed().reduce(0) { $0 << 8 | UInt64($1) })
    }

    /// Returns the index of the newest snapshot up to `index` that the member offers to a log shipping receiver, or nil
    /// if there is none or its file is damaged. Zero stands for the group's initial state, which needs no file.
    func state(notAfter index: LogIndex) -> LogIndex? {
        guard case .success(let offer) = ask(.snapshot(notAfter: index)), offer.index <= index
        else { return nil }
        let name: String? = names(in: "snapshots").first {
            UInt64($0.prefix { $0 != "." }) == offer.index.rawValue
                && ($0.hasSuffix(".state") || $0.hasSuffix(".kept"))
        }
        let bytes: [UInt8]? = name.flatMap { member.disk.visibleImage("snapshots/\($0)") }
        return offer.index == .zero || bytes.map(SnapshotFiles.isIntact) == true ? offer.index : nil
    }

    /// Checks that the compacted entries that the member retains after an index equal the committed ones.
    /// - Returns: The index of the first entry that the member no longer has, if any.
    func firstMissing(after index: LogIndex, _ random: inout SplitMix64) -> LogIndex? {
        var decoder: ShipmentDecoder = ShipmentDecoder(after: index)
        while decoder.index < member.replica?.core.log.base.index ?? .zero {
            let expected: LogIndex = decoder.index.next
            let answer: ShippingWork.Answer = ask(
                .entries(
                    after: decoder.index, offset: decoder.offset, count: 1 + random.below(64 << 10))
            )
            guard case .success(let shipment) = answer else {
                return answer == .failure(.compacted) ? expected : nil
            }
            guard let entries = try? decoder.decode(shipment.bytes).map(\.entry),
                !shipment.bytes.isEmpty,
                entries.allSatisfy({
                    group.checks.logs.committed[Int($0.index.rawValue)].checksum == $0.checksum
                })
            else {
                group.fail(
                    "a retained entry is the committed one",
                    found: "\(member.id) ships other bytes from entry \(expected) on",
                    expected: "the committed entries")
                return nil
            }
        }
        return nil
    }

    private func ask(_ request: ShippingRequest) -> ShippingWork.Answer {
        switch member.process.ship(request, at: member.moment(group.now), initialState: { _ in [] })
        {
        case .done(let answer): return answer
        case .read(let job, let finish):
            guard case .snapshotLent(let bytes)? = member.reader?.run(.snapshot(job)) else {
                return .failure(.unavailable)
            }
            return finish(bytes)
        }
    }
}
