// SPDX-License-Identifier: Apache-2.0

/// The keys on which the answer to a read depends.
struct ReadScope {
    /// The keys that are known in advance.
    private(set) var keys: [DatabaseKey] = []
    /// The read may also look up any key with one of these prefixes, through ``Keyspace/entry(of:)``.
    private(set) var prefixes: [[UInt8]] = []

    private static var maximumArgumentBytes: Int { 1 << 20 }
    private static var maximumPrefixes: Int { 16 }

    /// - Parameter isInParts: True if the read is answered a few arguments at a time, and keeps no values in between.
    /// - Returns: nil if the answer depends on more than keys.
    init?(of call: CommandCall, isInParts: Bool) {
        if isInParts, call.command.spec.keys.areIndependent {
            prefixes = [[]]
        } else if call.command.name == "kv.combine" {
            keys = call.allArguments.dropFirst(2).map { DatabaseKey($0.bytes, in: 0) }
        } else {
            guard call.command.isOfOneKey || call.arguments.count <= Self.maximumArgumentBytes
            else { return nil }
            if call.command.name == "sort_ro" {
                prefixes = Self.prefixes(ofSort: call)
            } else if !Self.namesAllKeys(call) {
                return nil
            }
            keys = CommandKeys(of: call).names
        }
    }

    private static func namesAllKeys(_ call: CommandCall) -> Bool {
        guard call.command.kind != .transaction else {
            var items: CommandCall = call
            while !items.isEmpty {
                if case .command(let item) = items.item(), !namesAllKeys(item) { return false }
            }
            return true
        }
        guard call.command.name != "sort_ro" else { return prefixes(ofSort: call).isEmpty }
        guard case .read = call.command.spec.action, case .keys = call.command.spec.routing,
            !call.command.spec.isInternal, !["object", "memory"].contains(call.command.name)
        else { return false }
        return !CommandKeys(of: call).names.isEmpty
    }

    private static func prefixes(ofSort call: CommandCall) -> [[UInt8]] {
        var rest: CommandCall = call
        _ = rest.next()
        guard let options = try? SortOptions(&rest, storing: false) else { return [] }
        let all: [[UInt8]] = (options.results + [options.weight ?? .constant]).compactMap {
            if case .key(let before, _, _) = $0 { before } else { nil }
        }
        return all.count > maximumPrefixes ? [[]] : all
    }
}
