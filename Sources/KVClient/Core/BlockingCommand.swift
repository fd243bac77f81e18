// SPDX-License-Identifier: Apache-2.0

/// A command that waits for data, such as `BLPOP`, or `XREAD` with `BLOCK`.
struct BlockingCommand: Sendable {
    /// The command as the caller gave it.
    private(set) var arguments: Command
    /// How long the caller wants to wait; nil for no limit.
    let milliseconds: Int?
    /// The index of the timeout argument.
    private let index: Int
    /// Stream commands count in milliseconds, all others in seconds.
    private let isStream: Bool
    /// For `XREAD`, the index of the first key; nil for other commands.
    private let firstStream: Int?

    /// Returns nil if the command does not block, or if the server will refuse its timeout.
    init?(_ arguments: Command) {
        let name = arguments.name
        var streams: Int?
        var timeout: Int?
        switch name {
        case "BLPOP", "BRPOP", "BLMOVE", "BRPOPLPUSH", "BZPOPMIN", "BZPOPMAX":
            timeout = arguments.count - 1
        case "BLMPOP", "BZMPOP": timeout = 1
        case "XREAD", "XREADGROUP":
            let options = arguments.streamOptions
            (streams, timeout) = (options.firstKey, options.timeout)
        default: return nil
        }
        guard arguments.count > 2, let timeout, timeout < arguments.count else { return nil }
        let text = String(decoding: arguments[timeout], as: UTF8.self)
        let value =
            streams == nil ? Double(text).map { $0 * 1000 } : Int(text).map { Double($0) }
        guard let value, value >= 0, value < 1e15 else { return nil }
        self.arguments = arguments
        milliseconds = value == 0 ? nil : Int(value.rounded(.up))
        index = timeout
        isStream = streams != nil
        firstStream = name == "XREAD" ? streams : nil
    }

    /// The command with another timeout, of 1 ms or more.
    func arguments(waiting milliseconds: Int) -> Command {
        var arguments = arguments
        let fraction =
            milliseconds % 1000 == 0 ? "" : ".\("\(1000 + milliseconds % 1000)".dropFirst())"
        let text = isStream ? "\(milliseconds)" : "\(milliseconds / 1000)\(fraction)"
        arguments[index] = Array(text.utf8)
        return arguments
    }

    /// The streams that `XREAD` reads from `$`, each with the index of that argument.
    var streamsReadFromEnd: [(key: [UInt8], index: Int)] {
        guard let firstStream, firstStream < arguments.count else { return [] }
        let count = (arguments.count - firstStream) / 2
        return (firstStream..<firstStream + count)
            .filter { arguments[$0 + count] == [UInt8(ascii: "$")] }
            .map { (arguments[$0], $0 + count) }
    }

    /// Replaces a `$` with an entry ID, so that a retry starts at the same entry.
    mutating func read(from id: String, at index: Int) { arguments[index] = Array(id.utf8) }
}
