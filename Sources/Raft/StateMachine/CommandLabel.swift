// SPDX-License-Identifier: Apache-2.0

/// What operators are told about a command at which members crash. See ``StateMachine/label(of:)``.
public struct CommandLabel: Hashable, Sendable {
    /// The command's name. It appears in logs and metrics, so it should hold none of the command's values.
    public let name: String
    /// Whether the group may skip the command if it keeps crashing members.
    public let isSkippable: Bool

    /// Creates the label that operators see for a command that crashes members.
    /// - Parameters:
    ///   - name: The command's name. It is cut to 64 Unicode scalars.
    ///   - isSkippable: `false` for an internal step of your service that later steps rely on.
    public init(_ name: String, isSkippable: Bool = true) {
        self.name = String(name.unicodeScalars.prefix(64))
        self.isSkippable = isSkippable
    }

    /// Creates a skippable label with the name of a command's enum case, or else of its type.
    init<Command>(naming command: Command) {
        let mirror: Mirror = Mirror(reflecting: command)
        let isEnum: Bool = mirror.displayStyle == .enum
        self.init(isEnum ? mirror.children.first?.label ?? "\(command)" : "\(Command.self)")
    }
}

extension StateMachine where Self: ~Copyable {
    /// Returns the first machine version, so every command is accepted.
    @inlinable
    public static func requiredVersion(of command: borrowing Command) -> MachineVersion { .first }

    /// Returns a skippable label with the name of the command's enum case, or else of its type.
    public static func label(of command: borrowing Command) -> CommandLabel {
        CommandLabel(naming: copy command)
    }

    /// Returns `nil`, so the proposer of a command that the group skips after crashes gets a
    /// rejection instead of an output.
    public mutating func skip(_ command: consuming Command, _ context: ApplyContext) -> Output? {
        nil
    }
}

/// Asks a state machine's type about encoded commands, for code that is not generic.
package struct CommandInspector: Sendable {
    /// The machine version that a command needs.
    package var requiredVersion: @Sendable (ByteReader) -> MachineVersion = { _ in .first }
    /// Returns the name that operators see for a crashing command at a position; nil if the command cannot be decoded.
    package var label: @Sendable (ByteReader, CommandPosition) -> CommandLabel? = { _, _ in nil }
    /// Returns the label and the required version of a command that is being proposed; nil if it cannot be decoded.
    var describe: @Sendable (ByteReader) -> (CommandLabel, MachineVersion)? = { _ in
        (CommandLabel("command"), .first)
    }

    /// Whether the state checksums that members compare cover the replies that are cached for retries.
    var comparesReplies: Bool = true

    package init() {}

    package init<Machine: StateMachine & ~Copyable>(_: Machine.Type) {
        comparesReplies = Machine.hasStableOutputs
        requiredVersion = { bytes in
            var reader: ByteReader = bytes
            return (try? Machine.requiredVersion(of: Machine.readCommand(from: &reader))) ?? .first
        }
        describe = { bytes in
            var reader: ByteReader = bytes
            guard let command = try? Machine.readCommand(from: &reader), reader.remaining == 0
            else { return nil }
            return (Machine.label(of: command), Machine.requiredVersion(of: command))
        }
        label = { bytes, _ in
            var reader: ByteReader = bytes
            return try? Machine.label(of: Machine.readCommand(from: &reader))
        }
    }
}
