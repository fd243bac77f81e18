// SPDX-License-Identifier: Apache-2.0

/// Snapshot metadata: the point at which a member's log starts, and the replicated metadata at that point.
///
/// A group is bootstrapped with an origin that precedes its first entry. Each snapshot has its own origin, and a
/// member that has the snapshot needs none of the entries that it covers.
package struct Origin: Hashable, Sendable {
    /// The last entry that the snapshot covers; index zero for the initial state of a new group.
    package let last: LogEnd
    /// The cluster time as of the snapshot's last entry.
    package let time: ClusterTime
    /// The configuration as of the snapshot's last entry, and the index of the entry that introduced it.
    package let step: ConfigurationHistory.Step
    /// The active versions as of the snapshot's last entry.
    package let versions: Versions

    /// Creates snapshot metadata.
    package init(
        last: LogEnd, time: ClusterTime, configuration: Configuration, configuredAt: LogIndex,
        versions: Versions
    ) {
        self.last = last
        self.time = time
        step = ConfigurationHistory.Step(index: configuredAt, configuration: configuration)
        self.versions = versions
    }

    /// Creates the initial snapshot metadata of a group that `members` bootstrap.
    package init(
        last: LogEnd = .zero, time: ClusterTime = .zero, members: [Peer],
        versions: Versions = Versions()
    ) {
        self.init(
            last: last, time: time, configuration: Configuration(initialMembers: members),
            configuredAt: .zero, versions: versions)
    }

    /// The configuration as of the last covered entry.
    package var configuration: Configuration { step.configuration }
    /// The members as of the snapshot's last entry, with their transport addresses.
    package var members: [Peer] { configuration.members }
}

extension Origin {
    func write(to writer: inout ByteWriter) {
        writer.write(last.index.rawValue)
        writer.write(last.term.rawValue)
        writer.write(time.milliseconds)
        versions.write(to: &writer)
        writer.write(step.index.rawValue)
        configuration.write(to: &writer)
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        let index = LogIndex(try reader.read())
        last = LogEnd(term: Term(try reader.read()), index: index)
        time = ClusterTime(milliseconds: try reader.read())
        versions = try Versions(from: &reader)
        let configuredAt = LogIndex(try reader.read())
        step = ConfigurationHistory.Step(
            index: configuredAt, configuration: try Configuration(from: &reader))
    }
}
