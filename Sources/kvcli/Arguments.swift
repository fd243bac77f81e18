// SPDX-License-Identifier: Apache-2.0

import KVClient
import SwiftRaftPlatform

/// What the command line asks for.
struct Arguments: Equatable {
    enum Format: String, CaseIterable {
        case simple, table, json
    }

    enum Consistency: String, CaseIterable {
        case linearizable, stale
    }

    enum Action: Equatable {
        case help
        /// What one command takes.
        case explain([String])
        case version
        /// Commands from standard input, one a line.
        case prompt
        /// Many commands from standard input, without waiting in between.
        case pipe
        /// One command of the server, as it is.
        case command([[UInt8]])
        case endpoint(EndpointCommand)
        case snapshot(SnapshotCommand)
        case archive(ArchiveCommand)
        /// Another member is to lead, the one with this id if any.
        case moveLeader(String?)
        case member(MemberCommand)
        case canStop(CanStopCommand)
        case skip(SkipCommand)
        case clock(ClockCommand)
        case region(RegionCommand)
        case group(GroupCommand)
        case watch(WatchCommand)
        case importData(ImportCommand)
        case exportData(ExportCommand)
        case bench(BenchCommand)
        case checkPerformance(PerformanceCheck)
        case checkConsistency(ConsistencyCheck)
        case checkHistory(HistoryCheck)
        case checkDisk
        case bundle(DebugBundle)
        case completion(ShellCompletion)

        /// Whether it reads or writes an application's keys, but cannot do so in a chosen database.
        var hasFixedDatabases: Bool {
            switch self {
            case .bench, .importData, .exportData: true
            case .help, .explain, .version, .completion, .checkHistory, .archive, .prompt, .pipe,
                .command, .endpoint, .snapshot, .moveLeader, .member, .canStop, .group, .watch,
                .skip, .clock,
                .region, .checkPerformance, .checkConsistency, .checkDisk, .bundle:
                false
            }
        }

        /// Whether it talks to a server.
        var connects: Bool {
            switch self {
            case .help, .explain, .version, .completion, .snapshot(.status), .snapshot(.restore),
                .checkHistory, .archive:
                false
            case .prompt, .pipe, .command, .endpoint, .snapshot, .moveLeader, .member, .canStop,
                .group,
                .watch, .skip, .clock, .region,
                .importData, .exportData, .bench, .checkPerformance, .checkConsistency, .checkDisk,
                .bundle:
                true
            }
        }
    }

    static let defaultEndpoint = "127.0.0.1:6379"
    static let maximumEndpoints = 64

    var endpoints = [defaultEndpoint]
    var format = Format.simple
    var consistency = Consistency.linearizable
    var timeout = Duration.seconds(5)
    /// The database in which commands, the prompt, `--pipe` and `watch` start.
    var database: Int = 0
    /// Whose the password is.
    var user = "default"
    var password: [UInt8]?
    /// The password file without its byte-order mark, quotes and outer spaces, if it has any.
    var cleanedPassword: [UInt8]?
    /// The endpoints as they were given, with the login and scheme of their URLs.
    private var endpointList: EndpointList?
    /// nil for connections without TLS.
    var tls: KVClient.Options.TLS?
    /// Whether the command's last argument is what standard input holds.
    var takesValueFromInput = false
    /// Where a backup is restored to.
    var dataDirectory: String?
    var action = Action.prompt
    /// The options that belong to the command alone, and what was given with them.
    var ownOptions: [String] = []
    var ownValues: [String: String] = [:]
    /// What stands behind `--exec`: a program and its arguments.
    var program: [String] = []

    /// Reads the command line, without the program's name.
    ///
    /// Options stand before the command: what follows its name belongs to it, as in redis-cli. Only
    /// kvcli's own commands take options behind them too.
    init(
        parsing arguments: [[UInt8]], environment: [String: String]
    ) throws(Complaint) {
        if let text = environment["KVCLI_ENDPOINTS"], !text.allSatisfy(\.isWhitespace) {
            try takeEndpoints(text, from: "KVCLI_ENDPOINTS")
        }
        if let text = environment["KVCLI_USER"], !text.isEmpty { user = text }
        if let text = environment["KVCLI_PASSWORD"], !text.isEmpty { password = Array(text.utf8) }
        var rest = arguments[...]
        try takeOptions(from: &rest)
        guard dataDirectory == nil || rest.first == Array("snapshot".utf8) else {
            throw Self.usage("--data-dir applies only to snapshot restore")
        }
        if rest.isEmpty {
            if takesValueFromInput { throw Self.usage("-x needs a command to add the value to") }
        } else if action == .pipe {
            throw Self.usage("--pipe takes its commands from standard input, not from arguments")
        } else if action == .prompt {
            try takeCommand(from: rest, isAtPrompt: false)
        }
        try applyEndpointURLs()
    }

    /// A complaint about the command line.
    static func usage(_ message: String) -> Complaint {
        Complaint("\(message). See: kvcli --help", .badUsage)
    }

    mutating func takeOptions(from rest: inout ArraySlice<[UInt8]>) throws(Complaint) {
        while let bytes = rest.first, bytes.count > 1, bytes.first == UInt8(ascii: "-") {
            rest = rest.dropFirst()
            let word = bytes.text
            if word == "--" { return }
            let parts = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let isAssigned = word.hasPrefix("--") && parts.count == 2
            let name = isAssigned ? String(parts[0]) : word
            func value() throws(Complaint) -> String {
                if isAssigned { return String(parts[1]) }
                guard let next = rest.popFirst() else { throw Self.usage("\(name) needs a value") }
                return next.text
            }
            switch name {
            case "--endpoints": try takeEndpoints(try value(), from: name)
            case "-w", "--write-out": format = try Self.choice(try value(), of: name)
            case "--consistency": consistency = try Self.choice(try value(), of: name)
            case "--timeout": timeout = try Self.seconds(try value(), of: name)
            case "--db": database = Int(try Self.number(name, in: [name: try value()], 0...15, 0))
            case "--user": user = try value()
            case "--password-file": try takePassword(from: try value())
            case "--data-dir" where !ownOptions.contains(name): dataDirectory = try value()
            case "--tls" where !isAssigned: tls = tls ?? .init()
            case "--cacert": enabledTLS.authorities = try value()
            case "--cert": enabledTLS.certificate = try value()
            case "--key" where !ownOptions.contains(name): enabledTLS.key = try value()
            case "-x" where !isAssigned: takesValueFromInput = true
            case "--pipe" where !isAssigned: action = .pipe
            case "--help" where !isAssigned: action = .help
            case "--version" where !isAssigned: action = .version
            // It can be repeated. Each value ends with a zero byte, which no argument contains.
            case "--prefix" where ownOptions == RegionCommand.options:
                ownValues[name, default: ""] += try value() + "\0"
            case "--exec" where ownOptions.contains(name):
                program = try [value()] + rest.map(\.text)
                rest = []
            case _
            where ownOptions.contains(name)
                && (ImportCommand.flags + GroupCommand.flags + ["--merge", "--check"]).contains(
                    name):
                if isAssigned { throw Self.usage("\(name) takes no value") }
                ownValues[name] = ""
            case _ where ownOptions.contains(name): ownValues[name] = try value()
            case "-h", "-p":
                throw Self.usage(
                    "unknown option \(name); name the server with --endpoints HOST:PORT")
            default: throw Self.usage("unknown option \(name)")
            }
        }
    }

    /// Whoever names a file means TLS.
    private var enabledTLS: KVClient.Options.TLS {
        get { tls ?? .init() }
        set { tls = newValue }
    }

    private mutating func takePassword(from path: String) throws(Complaint) {
        do throws(SystemError) {
            let spellings = try SecretFile(path: path).spellings
            (password, cleanedPassword) = (spellings.first, spellings.dropFirst().first)
        } catch {
            throw Complaint("cannot read the password file: \(error)", .inputOutput)
        }
    }

    private mutating func takeEndpoints(_ text: String, from source: String) throws(Complaint) {
        do throws(EndpointList.Invalid) {
            endpointList = try EndpointList(parsing: [text])
        } catch {
            throw Self.usage("\(source): \(error.reason)")
        }
        endpoints = endpointList?.addresses ?? endpoints
        guard endpoints.count <= Self.maximumEndpoints else {
            throw Self.usage(
                "\(source) has \(endpoints.count) entries; the limit is \(Self.maximumEndpoints)")
        }
    }

    /// Takes the login, the database and TLS from endpoints that are URLs.
    private mutating func applyEndpointURLs() throws(Complaint) {
        var options = clientOptions(.none, database: database)
        do throws(EndpointList.Invalid) { try endpointList?.configure(&options) } catch {
            throw Self.usage(error.reason)
        }
        (user, password, tls) = (options.user, options.password, options.tls)
        database = options.database
        guard database == 0 || !action.hasFixedDatabases else {
            throw Self.usage("bench, import and export cannot be limited to database \(database)")
        }
    }

    private static func choice<Choice: RawRepresentable & CaseIterable>(
        _ text: String, of name: String
    ) throws(Complaint) -> Choice where Choice.RawValue == String {
        guard let choice = Choice(rawValue: text.lowercased()) else {
            let names = Choice.allCases.map(\.rawValue).joined(separator: ", ")
            throw usage("invalid \(name) \"\(text)\": expected one of: \(names)")
        }
        return choice
    }

    /// What a number on the command line measures, which decides the suffixes that it may have.
    enum Unit {
        case count, bytes, seconds

        /// The suffixes of sizes are those of kvd and of redis.conf.
        fileprivate var factors: [String: Double] {
            switch self {
            case .count: ["k": 1e3, "m": 1e6]
            case .seconds:
                ["ms": 0.001, "s": 1, "m": 60, "min": 60, "h": 3600, "d": 86_400, "w": 604_800]
            case .bytes:
                [
                    "b": 1, "k": 1e3, "m": 1e6, "kb": 1024, "ki": 1024, "kib": 1024,
                    "mb": 1_048_576, "mi": 1_048_576, "mib": 1_048_576,
                ]
            }
        }
    }

    /// The number behind an option of a command; `usual` if it was not given.
    static func number(
        _ name: String, in values: [String: String], _ range: ClosedRange<Double>, _ usual: Double,
        _ unit: Unit = .count
    ) throws(Complaint) -> Double {
        guard let text = values[name] else { return usual }
        let compact = text.lowercased().filter { !$0.isWhitespace && $0 != "_" }
        let suffix = String(compact.reversed().prefix(while: \.isLetter).reversed())
        guard let factor = suffix.isEmpty ? 1 : unit.factors[suffix],
            let number = Double(compact.dropLast(suffix.count)).map({ $0 * factor }),
            range.contains(number), unit == .seconds || abs(number - number.rounded()) < 1e-6
        else {
            let bounds = [range.lowerBound, range.upperBound].map { bound in
                Int(exactly: bound).map { "\($0)" } ?? "\(bound)"
            }
            let kind = unit == .count ? "a whole number" : unit == .bytes ? "bytes" : "seconds"
            throw usage(
                "invalid \(name) \"\(text)\": expected \(kind) from \(bounds[0]) to \(bounds[1])")
        }
        return unit == .seconds ? number : number.rounded()
    }

    private static func seconds(_ text: String, of name: String) throws(Complaint) -> Duration {
        .seconds(try number(name, in: [name: text], 0.001...86_400, 0, .seconds))
    }
}
