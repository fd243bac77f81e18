// SPDX-License-Identifier: Apache-2.0

/// A command for the gateway.
struct StoreCommand {
    var words: [[UInt8]]

    init(_ words: any CommandWord...) { self.words = words.map(\.commandBytes) }

    mutating func append(_ words: any CommandWord...) { self.words += words.map(\.commandBytes) }
}

/// A value that can be the name or an argument of a command.
protocol CommandWord {
    var commandBytes: [UInt8] { get }
}

extension [UInt8]: CommandWord {
    var commandBytes: [UInt8] { self }
}

extension String: CommandWord {
    var commandBytes: [UInt8] { Array(utf8) }
}

extension Int: CommandWord {
    var commandBytes: [UInt8] { Array(String(self).utf8) }
}
