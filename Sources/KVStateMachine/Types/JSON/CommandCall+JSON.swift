// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

// Argument parsers that the JSON commands share.
extension CommandCall {
    /// The size of a reply with a number for each value that the path selects.
    func documentAnswerSize() -> CommandSpec.AnswerSize {
        var rest: CommandCall = self
        _ = rest.next()
        guard !rest.isEmpty else { return .small }
        let path: ByteSpan = ByteSpan(rest.next())
        guard path.count <= 256 else { return .values }
        let maySelectMany: Bool =
            path.contains { "*,:?".utf8.contains($0) }
            || zip(path, path.dropFirst()).contains { $0 == UInt8(ascii: ".") && $1 == $0 }
        return maySelectMany ? .values : .small
    }

    var documentRules: DocumentRules { semantics.has(.release4JSON) ? .current : .release3 }

    /// Takes a path. If no argument is left, it is the legacy path of the root.
    mutating func path(_ meter: WorkMeter) throws -> Path {
        isEmpty ? .root : try Path(ByteSpan(next()), meter, documentRules)
    }

    /// Takes a JSON text, which has to outlive the call.
    mutating func jsonText() -> ByteBuffer { ByteBuffer(ByteSpan(next())) }
}
