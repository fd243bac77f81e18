// SPDX-License-Identifier: Apache-2.0

/// One or more commands that travel together on one connection, and are retried together.
///
/// The result of a pipeline or a transaction is an array with one reply for each command.
struct ClientRequest: Sendable {
    enum Form: Sendable {
        case single
        /// Independent commands. They carry no stamps, so writes among them are not retried.
        case pipeline
        /// `MULTI`, queued commands, and a last command that ends the transaction.
        case transaction
        /// A command that the server may hold for so many milliseconds.
        case blocking(BlockingCommand, milliseconds: Int)
    }

    let form: Form
    /// The commands before the last one.
    let leading: [Command]
    /// The last command, which carries the stamp.
    let last: Command
    /// What sending the request without a stamp does.
    let effect: CommandEffect
    let canBeStamped: Bool
    /// Whether an error reply may be a script's own text. Inside a transaction it cannot: there a
    /// script's reply is an element of the array that `EXEC` returns.
    let isBareScript: Bool

    init(_ command: Command) { self.init(command, .single) }

    init(_ command: BlockingCommand, waiting milliseconds: Int) {
        self.init(command.arguments, .blocking(command, milliseconds: milliseconds))
    }

    private init(_ command: Command, _ form: Form) {
        precondition(!command.isEmpty, "a command needs a name")
        let kind = CommandKind(of: command)
        self.form = form
        leading = []
        last = command
        effect = CommandEffect(kind)
        canBeStamped = kind.canBeStamped
        isBareScript = (kind == .other ? CommandKind(of: command.carried) : kind) == .script
    }

    init(pipeline commands: [Command]) {
        form = .pipeline
        leading = commands.dropLast()
        last = commands[commands.count - 1]
        effect = Self.effect(of: commands)
        canBeStamped = false
        isBareScript = false
    }

    /// - Parameter end: `EXEC` or `DISCARD`, as the caller wrote it.
    init(transaction commands: [Command], end: Command = Command(words: "EXEC")) {
        form = .transaction
        leading = [Command(words: "MULTI")] + commands
        last = end
        effect = end.name == "DISCARD" ? .read : Self.effect(of: commands)
        canBeStamped = effect == .write && end.count == 1
        isBareScript = false
    }

    private static func effect(of commands: [Command]) -> CommandEffect {
        commands.contains { CommandEffect(of: $0) == .write } ? .write : .read
    }

    var isTransaction: Bool { if case .transaction = form { true } else { false } }

    /// The slot of the first key; nil if there is none.
    var slot: UInt16? { leading.lazy.compactMap(\.slot).first ?? last.slot }

    /// Whether it is a bare `FLUSHALL` or `FLUSHDB`, whose retries a sharded cluster recognizes only from machine version 16.
    var isFlush: Bool { last.name == "FLUSHALL" || last.name == "FLUSHDB" }

    /// How long the server may hold the request; nil unless it blocks.
    var waitMilliseconds: Int? {
        if case .blocking(_, let milliseconds) = form { milliseconds } else { nil }
    }

    /// What error messages call the request.
    var name: String {
        switch form {
        case .single, .blocking: last.name
        case .pipeline: "the batch"
        case .transaction: leading.count == 2 ? leading[1].name : "the transaction"
        }
    }
}
