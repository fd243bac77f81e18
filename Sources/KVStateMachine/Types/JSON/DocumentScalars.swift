// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments
internal import SwiftRaftNumerics

/// The commands for numbers, booleans and strings in a document.
enum DocumentScalars: CommandFamily {
    static let all: [CommandSpec] = [
        arithmetic(610, "json.numincrby", "Add to numbers in a JSON document", .sum),
        arithmetic(611, "json.nummultby", "Multiply numbers in a JSON document", .product),
        arithmetic(
            615, "json.numpowby", "Raise numbers in a JSON document to a power",
            .power { Maths.power($0, $1) }, from: .release4JSON),
        .documentWrite(
            612, "json.toggle", 3, [.denyoomInRelease3, .expands], since: "2.0.0",
            "Invert booleans in a JSON document",
            syntax: "key path"
        ) { call, meter in
            let (key, path): (Key, Path) = (call.key(), try call.path(meter))
            return .editing(key, path, to: "a bool", meter) { planner, _ in
                { match in
                    guard match.node.kind == .boolean else { return .done(nil) }
                    let isTrue: Bool = !match.node.text.elementsEqual("true".utf8)
                    let text: [UInt8] = Array(String(isTrue).utf8)
                    try planner.replace(match, by: .boolean, text: text)
                    return .done(path.isLegacy ? .bytes(text) : .integer(isTrue ? 1 : 0))
                }
            }
        },
        .documentWrite(
            613, "json.strappend", -3, [.denyoom, .expands], "Append to strings in a JSON document",
            syntax: "key [path] json"
        ) { call, meter in
            let (key, path): (Key, Path) = (call.key(), call.has(2) ? try call.path(meter) : .root)
            return .editing(key, path, to: "a string", values: [call.jsonText()], meter) {
                planner, values in
                { match in
                    guard match.node.kind == .string, match.node.text.count >= 2 else {
                        return .done(nil)
                    }
                    let (old, more): (ByteSpan, Node) = (match.node.text, values.node(at: 0))
                    guard more.kind == .string else { throw KVError.wrongValue(expected: "string") }
                    var text: [UInt8] = [UInt8](span: old.part(0..<old.count - 1))
                    text.append(span: more.text.part(1..<more.text.count))
                    try planner.replace(match, by: .string, text: text)
                    return .done(.integer(Int64(text.withSpan(StringText.length))))
                }
            }
        },
        .documentRead(
            614, "json.strlen", -2, "Get the lengths of strings in a JSON document, in bytes",
            syntax: "key [path]"
        ) { keyspace, call, meter in
            let (key, path): (Key, Path) = (call.key(), try call.path(meter))
            return try keyspace.query(
                key, path, noKey: path.isLegacy ? .null : .error(.noDocument), meter
            ) {
                try $0.read(missing: .error(.noPath), mismatch: .wrongValue(expected: "string")) {
                    match in
                    guard match.node.kind == .string else { return .done(nil) }
                    meter.charge(bytes: match.node.text.count)
                    return .done(.integer(Int64(StringText.length(of: match.node.text))))
                }
            }
        },
    ]

    private static func arithmetic(
        _ number: UInt16, _ name: StaticString, _ summary: StaticString,
        _ operation: Arithmetic, from feature: StoreFeature = .json
    ) -> CommandSpec {
        .documentWrite(
            number, name, 4, [.expands], summary, syntax: "key path number", from: feature
        ) {
            call, meter in
            let (key, path): (Key, Path) = (call.key(), try call.path(meter))
            let rules: DocumentRules = call.documentRules
            return .editing(key, path, values: [call.jsonText()], meter) { planner, values in
                guard Number(values.node(at: 0)) != nil else {
                    throw KVError("ERR bad input number")
                }
                return { match in
                    guard match.node.kind == .integer || match.node.kind == .number else {
                        return .done(nil)
                    }
                    meter.charge(operation.steps)
                    // RedisJSON has unsigned arithmetic only in arrays.
                    let isElement: Bool = match.depth > 0 && match.node.label.isEmpty
                    guard
                        let new = try operation.apply(
                            match.node, values.node(at: 0),
                            allowsUnsigned: isElement && rules != .release3)
                    else { return .done(nil) }
                    try planner.replace(match, by: new.kind, text: new.text)
                    return .done(KVReply(new.kind, text: new.text))
                }
            } reply: { all, last in
                if path.isLegacy {
                    let text: KVReply =
                        last.map { .bytes($0.numberText) } ?? .error(.noPath(to: "a number"))
                    return .done(.byProtocol(resp2: text, resp3: .array(all)))
                }
                var list: [UInt8] = [UInt8(ascii: "[")]
                return try meter.forEach(all.indices) {
                    meter.charge(8)
                    if $0 > 0 { list.append(UInt8(ascii: ",")) }
                    return .done(list += all[$0].numberText)
                }.map { .byProtocol(resp2: .bytes(list + "]".utf8), resp3: .array(all)) }
            }
        }
    }
}

extension KVReply {
    init(_ number: Number) {
        switch number {
        case .integer(let value): self = .integer(value)
        case .real(let value): self = .double(value)
        }
    }

    /// Creates the reply for a number's canonical text. An integer outside RESP's signed 64 bits becomes a big number.
    fileprivate init(_ kind: Node.Kind, text: [UInt8]) {
        let string: String = String(decoding: text, as: UTF8.self)
        let reply: KVReply? =
            kind == .integer
            ? Int64(string).map(KVReply.integer) : Double(string).map(KVReply.double)
        self = reply ?? .marked(text, .bigNumber)
    }

    /// The JSON text of a number; `null` for any other reply.
    fileprivate var numberText: [UInt8] {
        if case .marked(let digits, .bigNumber) = self { return digits }
        if case .integer(let value) = self { return Number.integer(value).text }
        if case .double(let value) = self { return Number.real(value).text }
        return Array("null".utf8)
    }
}
