// SPDX-License-Identifier: Apache-2.0

// Compatibility with callers from when `ApplyBatch` returned a `CommandRecord` instead of a
// `CommandHead`.

extension CommandRecord {
    /// True if the output is needed, by a caller on this member or for a retry.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "use CommandHead")
    public var isAwaited: Bool { head.isAwaited }

    /// True if the output is stored for retries.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "use CommandHead")
    public var keepsOutput: Bool { head.keepsOutput }
}

extension ApplyBatch where Machine: ~Copyable {
    /// The next command with its bytes; nil after the last one.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "use the next() that returns CommandHead, and payload(of:)")
    @_disfavoredOverload
    public mutating func next() -> CommandRecord? {
        guard let head: CommandHead = next() else { return nil }
        return CommandRecord(head, payload: payload(of: head))
    }

    /// Keeps the output of a command.
    /// - Parameters:
    ///   - command: The most recently taken command.
    ///   - output: Its result.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "pass a CommandHead")
    public mutating func finish(_ command: CommandRecord, with output: Output) {
        finish(command.head, with: output)
    }

    /// Stops at a command that cannot be decoded.
    /// - Parameters:
    ///   - command: The most recently taken command.
    ///   - failure: What is wrong with its bytes.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "pass a CommandHead")
    public mutating func stop(at command: CommandRecord, _ failure: DecodingFailure) {
        stop(at: command.head, failure)
    }
}
