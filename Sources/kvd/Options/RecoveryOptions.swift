// SPDX-License-Identifier: Apache-2.0

import Raft

/// How to go on with what one member has.
struct RecoveryOptions: Equatable {
    var dataDirectory: String
    /// Whether nobody is to be asked.
    var isConfirmed: Bool
    /// nil to keep all data in memory.
    var residentMemory: ResidentMemoryOptions?
    /// Settings that work but should be corrected.
    var warnings: [LogRecord]

    /// What can be set.
    static let names = ["data-dir", "yes", "resident-memory"]

    /// Reads and checks everything that was given; only flags count.
    init(_ arguments: [String]) throws(OptionsError) {
        let settings = try Settings(flags: arguments, names: Self.names)
        warnings = settings.warnings
        dataDirectory = try settings.required(
            "data-dir", "name the surviving member's data directory"
        )
        .text()
        isConfirmed = try settings["yes"]?.truth() ?? false
        residentMemory = try ResidentMemoryOptions(settings)
    }
}
