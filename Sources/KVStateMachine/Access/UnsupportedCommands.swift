// SPDX-License-Identifier: Apache-2.0

/// The commands, subcommands and ACL categories of Redis 8.8 and Valkey 9.1 that kvd does not have.
///
/// An ACL rule may name them, so that rules written for Redis load unchanged. Such a rule is stored like any other, and has no
/// effect until kvd gains the command. A name that no server knows is still refused, because it is probably a typo.
enum UnsupportedCommands {
    /// - Parameter subject: A rule in lower case without its sign: `debug`, `client|kill` or `@cuckoo`.
    static func contains(_ subject: some StringProtocol) -> Bool {
        let name = String(subject)
        if let dot = name.firstIndex(of: "."), !name.contains("|") {
            return modulePrefixes.contains(String(name[..<dot]))
                && CommandUnits.place(of: name) == nil
        }
        return names.contains(name)
    }

    /// The modules that come with Redis 8 name their commands `prefix.command`.
    private static let modulePrefixes = words("json ft ts bf cf cms topk tdigest")

    private static let commands = words(
        """
        asking clusterscan debug failover hotkeys \
        migrate pfdebug pfselftest replicaof \
        restore-asking shutdown slaveof trimslots \
        vadd vcard vdim vemb vgetattr vinfo vismember vlinks \
        vrandmember vrange vrem vsetattr vsim arcount ardel ardelrange arget argetrange argrep arinfo arinsert \
        arlastitems arlen armget armset arnext arop arring arscan arseek arset \
        @array @timeseries @cuckoo @cms @topk @tdigest
        """)

    private static let subcommands = [
        ("client", "import-source"),
        (
            "cluster",
            """
            addslots addslotsrange bumpepoch cancelslotmigrations count-failure-reports countkeysinslot delslots \
            delslotsrange failover flushslot flushslots forget getkeysinslot getslotmigrations links meet \
            migrateslots migration myshardid replicas replicate reset saveconfig set-config-epoch setslot slaves \
            slot-stats syncslots
            """
        ),
        (
            "sentinel",
            """
            ckquorum config debug failover flushconfig help info-cache is-master-down-by-addr monitor \
            pending-scripts remove reset set simulate-failure
            """
        ),
        ("config", "rewrite"),
        ("hotkeys", "get help reset start stop"),
        ("module", "load loadex unload"),
        ("script", "debug show"),
    ]

    private static let names = Set(
        commands + subcommands.flatMap { command, names in words(names).map { "\(command)|\($0)" } }
    )

    private static func words(_ text: String) -> [String] {
        text.split(separator: " ").map(String.init)
    }
}
