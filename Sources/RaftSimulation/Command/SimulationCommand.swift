// SPDX-License-Identifier: Apache-2.0

public import Raft
internal import SwiftRaftPlatform

/// A command-line simulator for your state machine.
///
/// ```swift
/// @main struct CounterSim {
///     static func main() {
///         SimulationCommand<Counter>(name: "countersim", environment: (), workload: workload).main()
///     }
/// }
/// ```
///
/// `countersim run --seeds 1..1000` runs a range of seeds, `replay` repeats one run, `shrink`
/// minimizes a failing run, and `coverage` reports the coverage points reached. `--help` lists all
/// commands and options.
public struct SimulationCommand<Machine: StateMachine & ~Copyable>: Sendable {
    let name: String
    let environment: Machine.Environment
    private(set) var workload: SimulationWorkload<Machine>
    let profiles: [NamedProfile]
    var console = CommandConsole.standard

    /// Creates a command-line simulator.
    /// - Parameters:
    ///   - name: The program's name, used in help and error messages.
    ///   - environment: The value passed to each state machine's initializer.
    ///   - workload: The clients' behavior.
    ///   - profiles: The profiles that `--profile` can select. The first is the default.
    public init(
        name: String, environment: Machine.Environment,
        workload: SimulationWorkload<Machine>,
        profiles: [NamedProfile] = NamedProfile.all
    ) {
        precondition(!profiles.isEmpty, "\(name) has no profile")
        self.name = name
        self.environment = environment
        self.workload = workload
        self.profiles = profiles
    }

    /// Runs the command given by the process's arguments, then exits the process.
    public func main() -> Never {
        LastWords.enable()
        Process.exit(run(Array(CommandLine.arguments.dropFirst())))
    }

    /// Runs the command given by `arguments`.
    /// - Parameter arguments: The arguments, without the program name.
    /// - Returns: The exit code: 0 for success, 1 for a failure, or 2 for invalid arguments.
    public func run(_ arguments: [String]) -> Int32 {
        do throws(UsageError) {
            return try dispatch(arguments)
        } catch {
            console.error("\(name): \(error.message); see '\(name) --help'\n")
            return 2
        }
    }

    private func dispatch(_ arguments: [String]) throws(UsageError) -> Int32 {
        guard let first = arguments.first else { throw UsageError("missing command") }
        let rest = arguments.dropFirst()
        if first == "--help" || first == "-h" || first == "help" || rest.contains("--help") {
            console.output(help)
            return 0
        }
        guard let subcommand = Subcommand(rawValue: first) else {
            throw UsageError("unknown command '\(first)'")
        }
        let arguments = try CommandArguments(rest, options: subcommand.options)
        var command: SimulationCommand = self
        command.workload.targetPoint = arguments.text(.failAt)
        return try command.perform(subcommand, arguments)
    }

    private func perform(_ subcommand: Subcommand, _ arguments: CommandArguments) throws(UsageError)
        -> Int32
    {
        switch subcommand {
        case .run: return try arguments.operands.isEmpty ? runSeeds(arguments) : runCases(arguments)
        case .replay: return try replay(arguments)
        case .shrink: return try shrink(arguments)
        case .coverage: return try coverage(arguments)
        case .listProfiles: return listProfiles()
        }
    }

    private func listProfiles() -> Int32 {
        for profile in profiles { console.output("\(profile.name)\t\(profile.summary)\n") }
        return 0
    }

    /// The simulation profile that `--profile` names, or the first of `profiles` without that option.
    func profile(_ arguments: CommandArguments) throws(UsageError) -> NamedProfile {
        guard let wanted = arguments.text(.profile) else { return profiles[0] }
        guard let profile = profiles.first(where: { $0.name == wanted }) else {
            let known = profiles.map(\.name).joined(separator: ", ")
            throw UsageError("unknown profile '\(wanted)': expected one of \(known)")
        }
        return profile
    }
}
