// SPDX-License-Identifier: Apache-2.0

/// The active versions of replicated behavior: the state machine's and the framework's.
///
/// The framework's handling of entries is replicated behavior too: how sessions end, how long
/// tokens are remembered, and what an entry may contain. If you change any of that, increment
/// ``framework``, and keep the old behavior until the new version is active. The same log entries
/// raise both versions; see ``VersionSurvey``.
package struct Versions: Hashable, Sendable, CustomStringConvertible {
    /// The version of the Raft library's own replicated behavior, which is at least 1.
    package var framework: UInt32
    package var machine: MachineVersion

    package init(framework: UInt32 = 1, machine: MachineVersion = .first) {
        self.framework = framework
        self.machine = machine
    }

    /// The versions as text for a message. The framework's version is omitted while it is 1.
    package var description: String {
        "machine version \(machine)" + (framework == 1 ? "" : " (framework version \(framework))")
    }

    /// Returns whether at least one version is higher than in `others`, and neither is lower.
    func rises(above others: Versions) -> Bool {
        framework >= others.framework && machine >= others.machine && self != others
    }
}

/// The ranges of framework and machine versions that a program supports.
package struct Abilities: Hashable, Sendable {
    package var framework: ClosedRange<UInt32>
    package var machine: ClosedRange<MachineVersion>

    /// Creates the ranges of versions that a program supports.
    /// - Parameter framework: The supported framework versions. Only tests override the default.
    package init(
        machine: ClosedRange<MachineVersion> = .first ... .first,
        framework: ClosedRange<UInt32> = 1...1
    ) {
        self.framework = framework
        self.machine = machine
    }

    package var newest: Versions {
        Versions(framework: framework.upperBound, machine: machine.upperBound)
    }

    func include(_ versions: Versions) -> Bool {
        framework.contains(versions.framework) && machine.contains(versions.machine)
    }

    /// Returns the newest versions that all programs support, or nil if they have none in common.
    /// - Parameter programs: The supported versions of each program. It must not be empty.
    static func newestCommon(_ programs: [Abilities]) -> Versions? {
        guard let framework = programs.map(\.framework.upperBound).min(),
            let machine = programs.map(\.machine.upperBound).min()
        else { return nil }
        let versions = Versions(framework: framework, machine: machine)
        return programs.allSatisfy { $0.include(versions) } ? versions : nil
    }

    /// The supported versions as text for a message. The framework's range is omitted if it is only version 1.
    package var words: String {
        machine.words
            + (framework == 1...1
                ? "" : " (framework \(framework.lowerBound) to \(framework.upperBound))")
    }
}

extension Versions: WireCodable {
    /// Reads 8 bytes: the framework version and the machine version.
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let offset = reader.position
        framework = try reader.read()
        guard framework > 0 else { throw DecodingFailure("a framework version, not 0", at: offset) }
        machine = try MachineVersion(from: &reader)
    }

    /// Writes 8 bytes: the framework version and the machine version.
    package func write(to writer: inout ByteWriter) {
        writer.write(framework)
        machine.write(to: &writer)
    }
}

extension Abilities: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let lowest = try Versions(from: &reader)
        let offset = reader.position
        let highest = try Versions(from: &reader)
        guard lowest.framework <= highest.framework, lowest.machine <= highest.machine else {
            throw DecodingFailure("versions from \(lowest) on, not \(highest)", at: offset)
        }
        self.init(
            machine: lowest.machine...highest.machine,
            framework: lowest.framework...highest.framework)
    }

    package func write(to writer: inout ByteWriter) {
        Versions(framework: framework.lowerBound, machine: machine.lowerBound).write(to: &writer)
        newest.write(to: &writer)
    }
}

extension LogEntry {
    /// Returns the versions that a ``Kind/versions`` entry activates.
    /// - Throws: If the entry's payload is not exactly one pair of versions.
    package func versions() throws(DecodingFailure) -> Versions {
        var reader = ByteReader(bytes, in: Self.headerLength..<bytes.count)
        let versions = try Versions(from: &reader)
        try reader.finish()
        return versions
    }
}
