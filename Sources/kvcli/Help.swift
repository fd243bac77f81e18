// SPDX-License-Identifier: Apache-2.0

import Raft

/// What kvcli says about itself; lines fit in 80 columns.
enum Help {
    static let version = "kvcli \(SwiftRaft.version)\n"

    /// What kvcli does by itself: how it is asked for, and what comes of it. Words in capitals are to be filled in.
    private static let own: [(usage: String, summary: String)] = [
        ("endpoint status", "Show each member's role, term and log index."),
        ("endpoint health", "Check that each member is up and has a leader."),
        ("endpoint hash", "Show and compare the members' state hashes."),
        ("member list", "List the members and their addresses."),
        (
            "member can-stop [ID] [--wait SECONDS]",
            "Check that the cluster can spare a member now. Exit code 8 means no."
        ),
        ("member add HOST:PORT [learner]", "Add a member at this peer address."),
        ("member remove ID", "Remove a member from the cluster."),
        ("member promote ID", "Make a learner a voter."),
        ("member demote ID", "Make a voter a learner."),
        ("member move ID HOST:PORT", "Change a member's peer address."),
        ("move-leader [ID]", "Transfer leadership to another member."),
        ("clock status", "Compare cluster time with the wall clocks."),
        ("clock correct [--yes]", "Move cluster time forward to the wall clocks."),
        ("skip-command [--yes]", "Skip a logged command that keeps crashing the members."),
        ("group list", "List the groups with their slots and nodes."),
        ("group status", "Show nodes, the plan and open transactions."),
        (
            "group add [N]",
            "Add N groups (default: 1) and give them slots. The first time, this shards the cluster."
        ),
        ("  [--yes]", "Do not ask before sharding the cluster."),
        ("  [--replicas N]", "Set the number of replicas of every group."),
        ("group remove ID", "Move a group's slots away, and delete it."),
        (
            "group repair ID [--yes]",
            "Rebuild a group that has lost its majority, from a surviving replica."
        ),
        ("  [--from-backup FILE|--empty]", "Rebuild it from a backup, or without keys."),
        ("  [--force]", "Accept damaged or unloaded replicas."),
        ("slots move FIRST-LAST --to ID", "Move slots to a group."),
        ("database move N --to ID", "Move database N (1 to 15) to a group."),
        (
            "drain NODE [--undo]",
            "Move all replicas off a node. With --undo, let it take replicas again."
        ),
        ("rebalance [--replicas N]", "Spread data, load and replicas evenly."),
        ("  [--cancel]", "Stop the plan that is in progress."),
        (
            "  [--dry-run]",
            "Only show the plan. Also for group add, remove and repair, moves and drain."
        ),
        ("  [--no-wait]", "Do not wait until the plan is done."),
        ("  [--yes]", "Accept a plan that overfills a node."),
        ("snapshot save FILE", "Back up all data to a file."),
        (
            "snapshot save FOLDER/ [--keep N]",
            "Back up to a timestamped file, and keep the newest N. For a folder, status and restore use the newest file."
        ),
        ("snapshot status FILE", "Verify a backup and describe it."),
        (
            "snapshot restore FILE --data-dir DIR",
            "Create a data directory for a new cluster. Do this for each member, then start them all."
        ),
        (
            "snapshot merge OUTPUT FILE...",
            "Make one backup of a sharded cluster from the files of kvd recover and earlier backups."
        ),
        ("bench [-t set,get,mixed]", "Measure throughput and latency."),
        ("  [-c CLIENTS] [-n REQUESTS]", "Defaults: 50 clients, 100000 requests."),
        ("  [-d BYTES] [-P PIPELINE]", "Defaults: 3-byte values, no pipelining."),
        ("  [-r KEYS]", "Use this many random keys instead of one."),
        ("check perf", "Find the bottleneck under a write load."),
        ("check consistency", "Test commands and transactions for anomalies."),
        ("  [--history FILE]", "Save the transactions as JSON, or as .edn."),
        ("check disk", "Verify and repair the files of all members."),
        ("check history FILE", "Check a saved history of transactions."),
        ("  [--edn FILE]", "Also convert it to EDN for Elle."),
        ("debug bundle FILE", "Collect diagnostics for a bug report."),
    ]

    /// What a prompt knows besides the servers' commands.
    static let prompt = own.map(\.usage).filter { !$0.hasPrefix(" ") } + ["help [COMMAND]", "quit"]

    /// What makes sense in a shell alone.
    private static let shellOwn: [(usage: String, summary: String)] = [
        ("region status", "Show the cluster's role, peer and lag."),
        ("region switch", "Make this standby the primary, losing nothing."),
        ("  [--max-lag SECONDS]", "Refuse at a higher lag. Default: 2."),
        ("  [--check]", "Only check the archive, logins and links."),
        ("  [--force]", "Switch even if that check fails."),
        ("region promote [--yes]", "Make this standby replace a lost primary."),
        (
            "region rejoin [--dry-run]",
            "Save this old primary's unshipped changes, and make it the standby."
        ),
        ("  [--merge]", "Carry over the changes that do not conflict."),
        ("  [--prefer newest|primary]", "Which write wins a conflict. Default: primary."),
        ("  [--prefix PREFIX]...", "Merge only keys with one of these prefixes."),
        ("  [--output DIR]", "Where to save. Default: the current directory."),
        ("  [--memory BYTES]", "Memory for values. Default: 1024mb."),
        ("  [--no-wait]", "Do not wait for the new copy."),
        ("  [--old-cluster ID]", "Rejoin a recovered cluster, or a second primary."),
        (
            "  [--primary LIST]",
            "The other cluster, also for switch and promote. If its login differs, add --primary-user, --primary-password-file, --primary-cacert, --primary-cert or --primary-key."
        ),
        ("watch [PREFIX]", "Print changes to keys as they happen."),
        ("  [--since REVISION]", "Resume after this revision."),
        (
            "  [--exec PROGRAM...]",
            "Run a program for each change. It gets $KVCLI_EVENT, $KVCLI_KEY, $KVCLI_VALUE and $KVCLI_REVISION."
        ),
        (
            "import FILE|DIRECTORY|-",
            "Import an RDB or AOF file, a multi-part AOF, or standard input. Files may be compressed."
        ),
        (
            "import redis[s]://[USER:PASSWORD@]HOST[:PORT]",
            "Import from a running Redis, Valkey or Redis Cluster and follow its writes. Ctrl-C catches up and exits."
        ),
        ("  [--replace]", "Delete all data in kvd first."),
        ("  [--skip-unsupported]", "Skip and list what kvd does not support."),
        ("  [--scan]", "Copy by SCAN and DUMP instead of replication, and do not follow."),
        ("  [--source-cacert FILE]", "TLS for Redis. Also --source-cert and --source-key."),
        ("import --finish", "Restore the TTLs after an import was killed."),
        ("export FILE", "Write all data to an RDB file; - is stdout."),
        ("  [--format redis|valkey]", "Required if hash fields have TTLs."),
        ("completion bash|zsh|fish", "Print a shell completion script."),
        (
            "help [COMMAND]",
            "Show a command's syntax. With @GROUP, list the commands of a group, such as @stream."
        ),
    ]

    /// What a shell can complete besides the servers' commands.
    static let shell = (own + ArchiveCommand.help + shellOwn).map(\.usage).filter {
        !$0.hasPrefix(" ")
    }

    private static let usages =
        ([
            ("COMMAND [ARGUMENT...]", "Run one command: kvcli set a 1 ex 10"),
            ("", "Start an interactive prompt, or run one command per line of standard input."),
            ("--pipe", "Bulk load commands from standard input, one per line or in RESP."),
        ] + own + ArchiveCommand.help + shellOwn).map(line).joined(separator: "\n")

    /// One usage, with its summary in a column of its own.
    private static func line(_ usage: String, _ summary: String) -> String {
        let (column, width) = (34, 46)
        let start = (usage.hasPrefix(" ") ? "        " : "  kvcli ") + usage
        let text = summary.wrapped(to: width).joined(separator: "\n" + "".padded(to: column))
        if start.count < column { return (start.padded(to: column) + text).trimmed }
        return start + "\n" + "".padded(to: column) + text
    }

    static let text = """
        kvcli - command-line client for a kvd cluster, or for any Redis server

        Usage:
        \(usages)

        Options, before the command:
          --endpoints LIST         Members to connect to, separated by commas. Each is
                                   HOST[:PORT], redis[s]://HOST[:PORT] or unix:PATH.
                                   Default: $KVCLI_ENDPOINTS, or 127.0.0.1:6379.
          -w simple|table|json     Output format. simple prints like redis-cli.
          --consistency linearizable|stale
                                   stale reads one member's data, which may be old.
          --timeout SECONDS        Limit for one command with its retries. Default: 5.
          --db N                   Database for commands and watch. Default: 0.
          --user NAME              User name. Default: $KVCLI_USER, or "default".
          --password-file FILE     File with the password. Default: $KVCLI_PASSWORD.
          --tls                    Connect with TLS.
          --cacert FILE            CA certificate. Default: the system's trust store.
          --cert FILE              Client certificate, if the members require one.
          --key FILE               Private key of the client certificate.
          -x                       Read the command's last argument from standard input.
          --                       End the options.

        Exit status:
          0 success         5 interrupted      9 outcome unknown (may have been applied)
          1 error           6 I/O error       10 no leader (not executed)
          2 cannot connect  7 not found      128 bad usage
          3 invalid input   8 condition failed (NX, XX, can-stop)

        kvcli retries a failed command on the other endpoints. A write carries a token
        or a session number, so a retry never applies it twice.

        """
}
