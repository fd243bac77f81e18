// SPDX-License-Identifier: Apache-2.0

/// `LMPOP` and `ZMPOP`, and their blocking variants.
enum MultiplePop {
    static func entry(
        _ number: UInt16, _ name: StaticString, _ group: CommandSpec.Group, _ type: DataType,
        waits: Bool = false,
        _ summary: StaticString, syntax: StaticString
    ) -> CommandSpec {
        .write(
            number, name, waits ? -5 : -4, waits ? [.blocking] : [],
            group, since: "7.0.0", summary, syntax: syntax,
            keys: .counted(from: waits ? 3 : 2),
            complexity:
                "O(N+M*log(L)) where N is the number of keys and M that of elements removed.",
            from: .redis7Commands,
            check: { call throws(KVError) in
                if waits { _ = try call.next().timeout() }
                return .elements(try PopOptions(&call, type).count)
            }
        ) { keyspace, call throws(KVError) in
            if waits { _ = call.next() }
            let options = try PopOptions(&call, type)
            keyspace.news.hint.variant = .at(options.end)
            for key in options.keys {
                let name = key.bytes.bytes
                let reply = try PoppedElements.pop(
                    options.count, at: options.end, of: key, type, in: &keyspace
                ) {
                    let name = KVReply.bytes($0.name.bytes)
                    $1.append(type.layout == .sequence ? name : .array([name, .double($0.score)]))
                } finish: {
                    $0.map { .array([.bytes(name), .array($0)]) } ?? .noArray
                }
                if reply != .noArray { return reply }
            }
            return .noArray
        }.notifying(variants: [.at(.last): [type.layout == .sequence ? "rpop" : "zpopmax"]])
    }
}

/// `numkeys key [key …] LEFT | RIGHT | MIN | MAX [COUNT count]`
private struct PopOptions {
    let keys: [Key]
    let end: ListEnd
    private(set) var count = 1

    init(_ call: inout CommandCall, _ type: DataType) throws(KVError) {
        keys = try call.countedKeys(orElse: .syntax)
        guard !call.isEmpty else { throw .syntax }
        if type.layout == .sequence {
            end = try call.end()
        } else if call.take("MIN") {
            end = .first
        } else {
            guard call.take("MAX") else { throw .syntax }
            end = .last
        }
        guard !call.isEmpty else { return }
        guard call.take("COUNT"), !call.isEmpty else { throw .syntax }
        guard let number = IntegerText.parse(call.next()), number > 0 else {
            throw KVError("ERR count should be greater than 0")
        }
        guard call.isEmpty else { throw .syntax }
        count = Int(number)
    }
}
