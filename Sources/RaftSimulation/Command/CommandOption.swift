// SPDX-License-Identifier: Apache-2.0

/// An option of the command line.
struct CommandOption: Hashable {
    let name: String
    /// The placeholder for the option's value in the help text, or nil for a flag without a value.
    let value: String?
    let summary: String

    init(_ name: String, _ value: String?, _ summary: String) {
        self.name = name
        self.value = value
        self.summary = summary
    }
}

extension CommandOption {
    static let seeds = CommandOption(
        "--seeds", "A..B", "Seeds to run: A..B, A.. (no end), or a single seed.")
    static let minutes = CommandOption("--minutes", "M", "Do not start new seeds after M minutes.")
    static let jobs = CommandOption("--jobs", "J", "Number of threads (default: one per core).")
    static let profile = CommandOption(
        "--profile", "NAME", "Cluster and fault profile (listed below).")
    static let failFast = CommandOption("--fail-fast", nil, "Stop at the first failure.")
    static let failAt: CommandOption = CommandOption(
        "--fail-at", "POINT", "Count it as a failure if a run reaches this coverage point.")
    static let trace = CommandOption("--trace", nil, "Print every event.")
    static let html = CommandOption(
        "--html", "FILE", "Write an interactive timeline as an HTML file.")
    static let group: CommandOption = CommandOption(
        "--group", "G", "Group for --html (default: the one that failed, or 0).")
    static let json = CommandOption("--json", "FILE", "Save the run as a self-contained case file.")
    static let out = CommandOption("--out", "FILE", "Output file (default: PROGRAM-SEED.json).")
    static let any = CommandOption(
        "--any", nil, "Also accept cases that violate a different property.")
    static let effort = CommandOption(
        "--effort", "N", "Search budget in millions of events (default: 15).")
    static let marks = CommandOption(
        "--marks", nil, "Also fail if a coverage point is never reached.")
    static let points: CommandOption = CommandOption(
        "--points", nil, "Like --marks, for only the points that the profile names.")
    static let allowMissing = CommandOption(
        "--allow-missing", nil, "Do not fail if a coverage point is never reached.")
}

/// An error that says in one line what is wrong with the command-line arguments.
struct UsageError: Error, Hashable {
    let message: String

    init(_ message: String) { self.message = message }
}
