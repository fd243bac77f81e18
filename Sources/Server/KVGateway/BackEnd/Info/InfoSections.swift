// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// A section of `INFO`.
enum InfoSection: String, CaseIterable {
    case server, clients, memory, persistence, threads, stats, replication, cpu, modules, search
    case commandstats, errorstats, latencystats, cluster, keyspace, raft

    /// False for the sections that have a line for each command or thread.
    fileprivate var isDefault: Bool { ![.commandstats, .latencystats, .threads].contains(self) }

    var title: String { Self.titles[self] ?? rawValue }

    private static let titles: [InfoSection: String] = Dictionary(
        uniqueKeysWithValues: allCases.map {
            let name: String = $0.rawValue
            return ($0, $0 == .cpu ? "CPU" : name.prefix(1).uppercased() + name.dropFirst())
        })
}

/// The sections of `INFO` that a client asks for.
package struct InfoSections {
    private var bits: UInt32 = 0

    /// Reads the arguments of `INFO`; none means the default sections.
    init(_ arguments: RequestArguments) {
        let names = (1..<arguments.count).map { arguments.string(at: $0).lowercased() }
        let isAll = names.contains("all") || names.contains("everything")
        let isDefault = names.isEmpty || names.contains("default")
        for (bit, section) in InfoSection.allCases.enumerated()
        where isAll || isDefault && section.isDefault || names.contains(section.rawValue) {
            bits |= 1 << bit
        }
    }

    /// The sections, in their order.
    var all: [InfoSection] {
        InfoSection.allCases.enumerated().filter { bits >> $0.offset & 1 == 1 }.map(\.element)
    }
}
