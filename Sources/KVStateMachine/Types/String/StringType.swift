// SPDX-License-Identifier: Apache-2.0

extension DataType {
    package static var string: DataType { DataType(number: 1, layout: .bytes) }
}

extension TypeDescriptor {
    static let string: TypeDescriptor = TypeDescriptor(
        .string, name: "string",
        commands: [
            StringCommands.all, StringPartCommands.all, BitCommands.all, BitRangeCommands.all,
            BitFieldCommands.all, HyperLogLogCommands.all, ConditionalStringCommands.all,
            BoundedIncrementCommands.all, SubsequenceCommands.all,
        ].flatMap(\.self),
        encoding: { entry, _, _ in
            if IntegerText.parse(entry.value) != nil { return "int" }
            return entry.valueLength <= 44 ? "embstr" : "raw"
        })
}

extension CommandSpec.Group {
    package static var string: Self { Self("string", .string, events: .strings) }
}

extension LoadPlan {
    /// For a command that takes one string after the other, and loads the later ones slice by slice.
    static let strings: LoadPlan = .sources { call, keyspace, cache in
        // A logged read cannot pause before its first slice, which takes a few HyperLogLogs.
        var left: Int = max(cache.probe.optionalBytes, 128 << 10)
        keyspace.visitKeys(of: call, skippingTargets: true) { entry in
            guard entry.isString else { return }
            if left > 0 { entry.requireAll() } else { cache.probe.isPartial = true }
            left -= entry.valueLength
        }
        cache.probe.optionalBytes = min(cache.probe.optionalBytes, max(0, left))
    }

    /// For `SET`, which needs the old value only for `GET` and for a comparison.
    static let oldStringIfRead: LoadPlan = .oldString { call in
        var options: CommandCall = call
        (_, _) = (options.next(), options.next())
        while !options.isEmpty {
            let word: ByteView = options.next()
            if word.matches("GET") || word.count >= 4 && word[0..<2].matches("IF") { return true }
        }
        return false
    }
}
