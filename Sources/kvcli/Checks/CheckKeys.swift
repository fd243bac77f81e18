// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftNumerics

/// Names the keys of a check so that they reach every group that has slots.
struct CheckKeys: Sendable {
    private let prefix: String
    /// A hash tag for each group.
    private var tags: [String] = [""]

    var groupCount: Int { tags.count }

    /// Without a list of several groups, the keys get no tags, and spread by their names.
    init(prefix: String, _ list: GroupList?) {
        self.prefix = prefix
        // These numbers reach every slot.
        let found: [Int] = (list?.groups ?? []).filter { !$0.slots.isEmpty }.compactMap { group in
            (0..<110_000).first { number in
                let slot: Int = Int(KeySlot.of("\(number)".word))
                return group.slots.contains { $0.contains(slot) }
            }
        }
        if found.count > 1 { tags = found.map { "{\($0)}" } }
    }

    init(prefix: String, asking members: [String], _ arguments: Arguments) async {
        let client: KVClient? = try? arguments.makeClient(at: members)
        let reply: Value? = try? await client?.call("KV.GROUP", "LIST")
        await client?.close()
        self.init(prefix: prefix, reply.flatMap(GroupList.init))
    }

    /// The key for a name. Names that end in consecutive numbers get consecutive groups.
    subscript(name: String) -> String {
        let number: Int = name.split(separator: ":").last.flatMap { Int($0) } ?? 0
        return prefix + name + tags[number % tags.count]
    }
}
