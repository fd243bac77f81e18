// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

extension KVReply {
    /// Parses RESP that a back end has written. Written again in the same protocol version, the result has the same bytes.
    init?(parsing bytes: [UInt8]) {
        var rest: ArraySlice<UInt8> = bytes[...]
        guard let reply = Self.parse(&rest, depth: 0) else { return nil }
        self = reply
    }

    /// Deeper than the reply for the deepest JSON document.
    private static var parsedDepth: Int { 300 }

    private static func parse(_ rest: inout ArraySlice<UInt8>, depth: Int) -> KVReply? {
        guard depth < parsedDepth, let type = rest.popFirst().map(Unicode.Scalar.init) else {
            return nil
        }
        let line: ArraySlice<UInt8> = rest.prefix { $0 != UInt8(ascii: "\r") }
        rest = rest.dropFirst(line.count + 2)
        var text: String { String(decoding: line, as: UTF8.self) }
        switch type {
        case "+": return .marked(Array(line), .status)
        case "-": return .error(KVError(text: Array(line)))
        case ":": return Int64(text).map(KVReply.integer)
        case ",": return Double(text).map(KVReply.double)
        case "#": return .boolean(text == "t")
        case "(": return .marked(Array(line), .bigNumber)
        case "_": return .null
        case "$", "=":
            guard let count = Int(text), 0...rest.count ~= count else { return .null }
            let value: [UInt8] = Array(rest.prefix(count))
            rest = rest.dropFirst(count + 2)
            return type == "$" ? .bytes(value) : .marked(value, .verbatim)
        case "*", "~", "%":
            guard let count = Int(text), 0...rest.count ~= count else { return .noArray }
            var elements: [KVReply] = []
            for _ in 0..<(type == "%" ? 2 * count : count) {
                guard let element = parse(&rest, depth: depth + 1) else { return nil }
                elements.append(element)
            }
            return type == "*" ? .array(elements) : .grouped(elements, type == "~" ? .set : .map)
        case _: return nil
        }
    }
}
