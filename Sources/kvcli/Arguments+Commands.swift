// SPDX-License-Identifier: Apache-2.0

import KVClient
import SwiftRaftPlatform

extension Arguments {
    /// Reads a command and what belongs to it.
    /// - Parameter isAtPrompt: Whether it was typed at a prompt, where WATCH is that of Redis.
    mutating func takeCommand(
        from words: ArraySlice<[UInt8]>, isAtPrompt: Bool
    ) throws(Complaint) {
        var rest = words.dropFirst()
        switch words.first.map(\.text) {
        case "help", "HELP", "?":
            let names = try takeWords(from: &rest)
            if action == .prompt { action = names.isEmpty ? .help : .explain(names) }
        case "endpoint": try takeEndpointCommand(from: &rest)
        case "snapshot": try takeSnapshotCommand(from: &rest)
        case "member": try takeMemberCommand(from: &rest)
        case let name? where ["group", "slots", "database", "rebalance", "drain"].contains(name):
            ownOptions = GroupCommand.options
            let words = try takeWords(from: &rest)
            if action != .prompt { return }
            if takesValueFromInput { throw Self.usage("-x does not apply to \(name)") }
            action = .group(try GroupCommand([name] + words, ownValues))
        case "move-leader": try takeSuccessor(from: &rest)
        case "skip-command":
            try takeOwn(0, SkipCommand.options, SkipCommand.usage, from: &rest) {
                .skip(SkipCommand(isConfirmed: $1["--yes"] != nil))
            }
        case "clock":
            try takeOwn(1, ClockCommand.options, ClockCommand.usage, from: &rest) {
                (words, values) throws(Complaint) in
                guard let command = ClockCommand(words[0], values) else {
                    throw Self.usage(ClockCommand.usage)
                }
                return .clock(command)
            }
        case "region" where !isAtPrompt:
            try takeOwn(1, RegionCommand.options, RegionCommand.usage, from: &rest) {
                (words, values) throws(Complaint) in .region(try RegionCommand(words[0], values))
            }
        case "bench":
            try takeOwn(0, BenchCommand.options, BenchCommand.usage, from: &rest) {
                (_, values) throws(Complaint) in .bench(try BenchCommand(values))
            }
        case "check" where rest.first == Array("perf".utf8):
            try takeOwn(1, PerformanceCheck.options, PerformanceCheck.usage, from: &rest) {
                (_, values) throws(Complaint) in .checkPerformance(try PerformanceCheck(values))
            }
        case "check" where rest.first == Array("history".utf8):
            try takeOwn(2, HistoryCheck.options, HistoryCheck.usage, from: &rest) {
                .checkHistory(HistoryCheck(path: $0[1], ednPath: $1["--edn"]))
            }
        case "check" where rest.first == Array("disk".utf8):
            try takeOwn(1, [], "usage: check disk", from: &rest) { _, _ in .checkDisk }
        case "check":
            try takeOwn(1, ConsistencyCheck.options, ConsistencyCheck.usage, from: &rest) {
                (words, values) throws(Complaint) in
                guard words[0] == "consistency" else {
                    throw Self.usage(
                        "unknown check \"\(words[0])\": expected perf, consistency, history or disk"
                    )
                }
                return .checkConsistency(try ConsistencyCheck(values))
            }
        case "debug":
            try takeOwn(2, DebugBundle.options, DebugBundle.usage, from: &rest) {
                (words, values) throws(Complaint) in
                guard words[0] == "bundle" else { throw Self.usage(DebugBundle.usage) }
                let web = MemberWeb.address(in: values)
                return .bundle(DebugBundle(path: words[1], web: web))
            }
        case "completion":
            let usage = "usage: completion bash|zsh|fish"
            try takeOwn(1, [], usage, from: &rest) { (words, _) throws(Complaint) in
                guard let shell = ShellCompletion(rawValue: words[0]) else {
                    throw Self.usage(usage)
                }
                return .completion(shell)
            }
        case "watch" where !isAtPrompt: try takeWatch(from: &rest)
        case "import" where !isAtPrompt:
            let count = rest.contains("--finish".word) ? 0 : 1
            try takeOwn(count, ImportCommand.options, ImportCommand.usage, from: &rest) {
                .importData(ImportCommand(origin: $0.first, values: $1))
            }
        case "archive" where !isAtPrompt:
            try takeOwn(2, ArchiveCommand.options, ArchiveCommand.usage, from: &rest) {
                (words, values) throws(Complaint) in .archive(try ArchiveCommand(words, values))
            }
        case "export" where !isAtPrompt:
            try takeOwn(1, ExportCommand.options, ExportCommand.usage, from: &rest) {
                (words, values) throws(Complaint) in
                .exportData(try ExportCommand(path: words[0], values: values))
            }
        default: action = .command(Array(words))
        }
    }

    /// Takes a command with so many words behind its name and options of its own.
    private mutating func takeOwn(
        _ count: Int, _ options: [String], _ usage: String, from rest: inout ArraySlice<[UInt8]>,
        _ make: (_ words: [String], _ values: [String: String]) throws(Complaint) -> Action
    ) throws(Complaint) {
        ownOptions = options
        let words = try takeWords(from: &rest)
        if action != .prompt { return }
        guard words.count == count, !takesValueFromInput else { throw Self.usage(usage) }
        action = try make(words, ownValues)
    }

    private mutating func takeWatch(from rest: inout ArraySlice<[UInt8]>) throws(Complaint) {
        ownOptions = ["--since", "--exec"]
        let words = try takeWords(from: &rest)
        if action != .prompt { return }
        guard words.count < 2, !takesValueFromInput else {
            throw Self.usage(
                "usage: watch [PREFIX] [--since REVISION] [--exec PROGRAM ARGUMENT...]")
        }
        action = .watch(
            WatchCommand(
                prefix: words.first ?? "", since: ownValues["--since"], program: program))
    }

    private mutating func takeEndpointCommand(
        from rest: inout ArraySlice<[UInt8]>
    ) throws(Complaint) {
        try takeOptions(from: &rest)
        if action != .prompt { return }
        let names = EndpointCommand.allCases.map(\.rawValue).joined(separator: ", ")
        guard let word = rest.popFirst().map(\.text) else {
            throw Self.usage("endpoint needs one of: \(names)")
        }
        guard let command = EndpointCommand(rawValue: word) else {
            throw Self.usage("unknown endpoint command \"\(word)\": expected one of: \(names)")
        }
        try takeOptions(from: &rest)
        if let extra = rest.first {
            throw Self.usage("endpoint \(word) takes no argument \"\(extra.text)\"")
        }
        if takesValueFromInput { throw Self.usage("-x does not apply to endpoint \(word)") }
        if action == .prompt { action = .endpoint(command) }
    }

    /// Takes all that is left: words, and options wherever they stand among them.
    private mutating func takeWords(
        from rest: inout ArraySlice<[UInt8]>
    ) throws(Complaint) -> [String] {
        var words: [String] = []
        try takeOptions(from: &rest)
        while let word = rest.popFirst() {
            words.append(word.text)
            try takeOptions(from: &rest)
        }
        return words
    }

    private mutating func takeSnapshotCommand(
        from rest: inout ArraySlice<[UInt8]>
    ) throws(Complaint) {
        ownOptions = ["--keep"]
        let words = try takeWords(from: &rest)
        if action != .prompt { return }
        guard words.first == "merge" ? words.count > 2 : words.count == 2, !takesValueFromInput
        else {
            throw Self.usage(
                "snapshot needs one of: save FILE, status FILE, restore FILE --data-dir DIR, merge OUTPUT FILE..."
            )
        }
        var count: Int?
        if ownValues["--keep"] != nil {
            guard words[0] == "save", BackupFolder(words[1]) != nil else {
                throw Self.usage("--keep applies only to: snapshot save FOLDER/")
            }
            count = Int(try Self.number("--keep", in: ownValues, 1...1e6, 1))
        }
        switch (words[0], dataDirectory) {
        case ("save", nil): action = .snapshot(.save(words[1], keeping: count))
        case ("status", nil): action = .snapshot(.status(words[1]))
        case ("merge", nil): action = .snapshot(.merge(Array(words[2...]), into: words[1]))
        case ("restore", let directory?):
            action = .snapshot(.restore(words[1], directory: directory))
        case ("restore", nil):
            throw Self.usage(
                "snapshot restore needs --data-dir, the data directory of the new member")
        case ("save", _), ("status", _), ("merge", _):
            throw Self.usage("--data-dir does not apply to snapshot \(words[0])")
        default:
            throw Self.usage(
                "unknown snapshot command \"\(words[0])\": expected save, status, restore or merge")
        }
    }

    private mutating func takeMemberCommand(
        from rest: inout ArraySlice<[UInt8]>
    ) throws(Complaint) {
        ownOptions = CanStopCommand.options
        let words = try takeWords(from: &rest)
        if action != .prompt { return }
        if takesValueFromInput { throw Self.usage("-x does not apply to member") }
        if words.first == "can-stop" {
            return action = .canStop(try CanStopCommand(words.dropFirst(), ownValues))
        }
        guard ownValues.isEmpty else { throw Self.usage("--wait applies only to member can-stop") }
        action = .member(try MemberCommand(words))
    }

    private mutating func takeSuccessor(from rest: inout ArraySlice<[UInt8]>) throws(Complaint) {
        try takeOptions(from: &rest)
        if action != .prompt { return }
        let id = rest.popFirst().map(\.text)
        if let id, UInt16(id) ?? 0 == 0 {
            throw Self.usage("invalid member ID \"\(id)\": expected a number from 1 to 65535")
        }
        try takeOptions(from: &rest)
        guard rest.isEmpty else { throw Self.usage("move-leader takes at most one member ID") }
        if takesValueFromInput { throw Self.usage("-x does not apply to move-leader") }
        if action == .prompt { action = .moveLeader(id) }
    }

    /// Where a load goes, and how.
    func loadTarget() async throws(Complaint) -> Load.Target {
        func places(_ names: [String]) throws(Complaint) -> [Load.Place] {
            do throws(AddressError) {
                return try names.map { name throws(AddressError) in
                    let socket: SocketAddress? = SocketAddress.path(ofEndpoint: name).flatMap(
                        SocketAddress.init(path:))
                    if let socket { return (name, socket) }
                    return (name, try SocketAddress(parsing: name))
                }
            } catch {
                throw Self.usage(error.description)
            }
        }
        var target = Load.Target(
            places: try places(endpoints), tls: try tlsContext(), user: user, password: password)
        guard let client = try? makeClient() else { return target }
        target.isSharded = await client.isSharded()
        // The proxy port refuses this, so a load can measure that port.
        if target.isSharded,
            let slots = (try? await client.call("CLUSTER", "SLOTS")).flatMap(SlotMap.init)
        {
            target.leaders = (slots, try places(slots.nodes))
        }
        await client.close()
        return target
    }

    /// Removes keys that a command has made for itself, also when Ctrl-C has ended it.
    func remove(_ keys: [String]) async {
        // In a task of its own, as this one may have been cancelled.
        await Task {
            guard let client = try? makeClient() else { return }
            await client.removeKeys(keys.map(\.word), with: "DEL")
            await client.close()
        }.value
    }

    /// Chooses between the two readings of a password file: as it is, and else cleaned.
    func withAcceptedPassword() async -> Arguments {
        guard let cleanedPassword, action.connects, let client = try? makeClient()
        else { return self }
        var arguments = self
        do throws(ClientError) { _ = try await client.call("PING") } catch {
            if error.description.hasPrefix("WRONGPASS") { arguments.password = cleanedPassword }
        }
        await client.close()
        return arguments
    }

    /// Continues as the user that has logged in at the prompt.
    mutating func take(_ login: (user: String, password: [UInt8])?) {
        if let login { (user, password) = login }
    }

    /// Whom connections trust that are none of a client's; nil without TLS.
    func tlsContext() throws(Complaint) -> TLSContext? {
        guard let tls else { return nil }
        do throws(TLSError) {
            return try TLSContext(
                TLSFiles(certificate: tls.certificate, key: tls.key, authorities: tls.authorities))
        } catch {
            throw Complaint("cannot set up TLS: \(error)", .invalidInput)
        }
    }

    /// The endpoints, for blocking connections.
    func servers() throws(Complaint) -> [ServerLink.Server] {
        let tls: TLSContext? = try tlsContext()
        return endpoints.map { server(at: $0, tls: tls) }
    }

    /// An address with this user's login, for a blocking connection.
    func server(at address: String, tls: TLSContext?) -> ServerLink.Server {
        ServerLink.Server(place: address, tls: tls, user: user, password: password)
    }

    /// Creates a client for database 0, without write protection.
    /// - Parameter addresses: nil for the endpoints.
    func makeClient(at addresses: [String]? = nil) throws(ClientError) -> KVClient {
        try KVClient(endpoints: addresses ?? endpoints, options: clientOptions(.none))
    }

    /// The options for one connection that the program has to itself.
    func clientOptions(
        _ protection: KVClient.Options.WriteProtection, database: Int = 0
    ) -> KVClient.Options {
        var options = KVClient.Options()
        options.writeProtection = protection
        options.database = database
        options.consistency = consistency == .stale ? .stale : .linearizable
        options.connections = 1
        options.isExclusive = true
        options.timeout = timeout
        options.user = user
        options.password = password
        options.tls = tls
        options.findsMembers = false
        // A load retries until the timeout. A single command tries each endpoint once.
        options.retries.rounds = protection == .session ? RetryPolicy.untilTimeout : 1
        let isAlone = endpoints.count == 1
        // Leave time for other endpoints. But a member without a majority takes up to 3 seconds to
        // say so: if the timeout allows it, wait for that reply.
        let share: Duration =
            timeout < .seconds(4) ? timeout / 2 : max(timeout / 2, .milliseconds(3250))
        options.patience = isAlone ? timeout : min(share, .seconds(4))
        options.connectTimeout =
            isAlone ? timeout : min(timeout / 2, .seconds(2))
        return options
    }
}

extension KVClient {
    /// Removes keys as far as it can, whichever slots they are in.
    func removeKeys(_ keys: [[UInt8]], with command: String) async {
        let commands =
            await isSharded() ? keys.map { [command.word, $0] } : [[command.word] + keys]
        _ = await call(all: commands)
    }
}
