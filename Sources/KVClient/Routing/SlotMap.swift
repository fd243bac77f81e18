// SPDX-License-Identifier: Apache-2.0

package import RESP
internal import SwiftRaftNumerics

/// Which node leads each slot, as `CLUSTER SLOTS` has told it.
package struct SlotMap: Sendable, Equatable {
    /// The nodes that lead slots, each as `HOST:PORT`.
    package private(set) var nodes: [String] = []
    /// For each slot an index into ``nodes``, or `.max` if the reply does not list the slot.
    private var owners: [UInt16] = Array(repeating: .max, count: KeySlot.count)

    /// Returns nil if the reply is malformed or lists no slots.
    package init?(_ reply: Value) {
        for range in (reply.elements ?? []).prefix(KeySlot.count) {
            guard let parts = range.elements, parts.count >= 3,
                let first = parts[0].integer, let last = parts[1].integer,
                0 <= first, first <= last, last < KeySlot.count,
                let leader = parts[2].elements, leader.count >= 2,
                let host = leader[0].text, let port = leader[1].integer
            else { return nil }
            let name =
                host.contains(":") && host.first != "[" ? "[\(host)]:\(port)" : "\(host):\(port)"
            let index = nodes.firstIndex(of: name) ?? nodes.count
            if index == nodes.count { nodes.append(name) }
            for slot in Int(first)...Int(last) { owners[slot] = UInt16(index) }
        }
        if nodes.isEmpty { return nil }
    }

    /// The index in ``nodes`` of the slot's leader; nil if it is not known.
    package func node(of slot: UInt16) -> Int? {
        owners[Int(slot)] == .max ? nil : Int(owners[Int(slot)])
    }
}
