// SPDX-License-Identifier: Apache-2.0

// The default serialization of commands, outputs and states. `Codable` types need no extra code.
// For very frequent commands, such as a million per second, adopt WireCodable. It takes precedence
// if a type conforms to both.

extension StateMachine where Self: Codable, Capture == Self, Environment == Void {
    /// Restores a `Codable` state machine from the bytes that ``write(_:to:)`` wrote.
    public init(restoring reader: inout ByteReader, _: Void) throws(DecodingFailure) {
        self = try reader.decode()
    }
}

extension StateMachine where Capture: Codable {
    /// Serializes a captured state for a snapshot, through its `Codable` conformance.
    public static func write(_ capture: Capture, to writer: inout ByteWriter) {
        let start: Int = writer.bytes.count
        writer.encode(capture)
        guard writer.verifiesState, writer.failure == nil else { return }
        var reader: ByteReader = ByteReader(writer.bytes, in: start..<writer.bytes.count)
        do throws(DecodingFailure) { _ = try reader.decode(Capture.self) } catch {
            writer.failure = EncodingFailure("its bytes do not decode again: \(error)")
        }
    }
}

extension StateMachine where Self: ~Copyable, Command: Codable {
    /// Serializes a `Codable` command. A command that fails to encode is rejected as too large.
    public static func write(command: Command, to writer: inout ByteWriter) {
        writer.encodeRequest(command)
    }

    /// Deserializes a `Codable` command.
    public static func readCommand(
        from reader: inout ByteReader
    ) throws(DecodingFailure) -> Command {
        try reader.decode()
    }
}

extension StateMachine where Self: ~Copyable, Output: Codable {
    /// Serializes a `Codable` output.
    public static func write(output: Output, to writer: inout ByteWriter) { writer.encode(output) }

    /// Deserializes a `Codable` output.
    public static func readOutput(from reader: inout ByteReader) throws(DecodingFailure) -> Output {
        try reader.decode()
    }
}

extension StateMachine where Self: ~Copyable, Command: WireCodable {
    /// Serializes the command through its `WireCodable` conformance.
    @inlinable
    public static func write(command: Command, to writer: inout ByteWriter) {
        command.write(to: &writer)
    }

    /// Deserializes a command through its `WireCodable` conformance.
    @inlinable
    public static func readCommand(
        from reader: inout ByteReader
    ) throws(DecodingFailure) -> Command {
        try Command(from: &reader)
    }
}

extension StateMachine where Self: ~Copyable, Output: WireCodable {
    /// Serializes the output through its `WireCodable` conformance.
    @inlinable
    public static func write(output: Output, to writer: inout ByteWriter) {
        output.write(to: &writer)
    }

    /// Deserializes an output through its `WireCodable` conformance.
    @inlinable
    public static func readOutput(from reader: inout ByteReader) throws(DecodingFailure) -> Output {
        try Output(from: &reader)
    }
}

extension StateMachine where Self: ~Copyable, Command: Codable & WireCodable {
    /// Serializes the command through its `WireCodable` conformance.
    @inlinable
    public static func write(command: Command, to writer: inout ByteWriter) {
        command.write(to: &writer)
    }

    /// Deserializes a command through its `WireCodable` conformance.
    @inlinable
    public static func readCommand(
        from reader: inout ByteReader
    ) throws(DecodingFailure) -> Command {
        try Command(from: &reader)
    }
}

extension StateMachine where Self: ~Copyable, Output: Codable & WireCodable {
    /// Serializes the output through its `WireCodable` conformance.
    @inlinable
    public static func write(output: Output, to writer: inout ByteWriter) {
        output.write(to: &writer)
    }

    /// Deserializes an output through its `WireCodable` conformance.
    @inlinable
    public static func readOutput(from reader: inout ByteReader) throws(DecodingFailure) -> Output {
        try Output(from: &reader)
    }
}

extension StateMachine where Self: ~Copyable {
    /// Returns whether the bytes are exactly one command that this program can decode and run. If
    /// `keepsOutput` is true, its output must also be allowed in the retry cache.
    @inlinable
    static func canApply(_ bytes: ByteReader, keepsOutput: Bool) -> Bool {
        var reader: ByteReader = bytes
        do throws(DecodingFailure) {
            let command: Command = try readCommand(from: &reader)
            return reader.remaining == 0 && (!keepsOutput || mayBeRepeated(command))
                && requiredVersion(of: command) <= machineVersions.upperBound
        } catch {
            return false
        }
    }
}
