// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// Owns the elements of the reply to `COMMAND INFO` in one version of RESP. They are encoded on first use.
struct EncodedDescriptions: Sendable {
    /// The elements for ``CommandDescription/all``, back to back.
    let all: [UInt8]
    /// Only looked up.
    private let byName: [String: [UInt8]]

    private static let resp2: EncodedDescriptions = EncodedDescriptions(.resp2)
    private static let resp3: EncodedDescriptions = EncodedDescriptions(.resp3)

    static func of(_ version: ProtocolVersion) -> EncodedDescriptions {
        version == .resp3 ? resp3 : resp2
    }

    private init(_ version: ProtocolVersion) {
        var byName: [String: [UInt8]] = [:]
        for command in CommandDescription.allWithSubcommands {
            byName[command.name] = ReplyWriter(version: version).encode {
                $0.append(command, to: &$1)
            }
        }
        all = CommandDescription.all.flatMap { byName[$0.name] ?? [] }
        self.byName = byName
    }

    /// The element for a command or subcommand with a name in lowercase; nil if there is no such command.
    subscript(name: String) -> [UInt8]? { name.utf8.count <= 64 ? byName[name] : nil }
}
