// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Owns the entries of `ACL LOG`: the requests that this member has recently denied.
package struct RefusalLog {
    /// Where a denied command was issued, as `ACL LOG` names it.
    package enum Context: String {
        case command = "toplevel"
        case transaction = "multi"
        case script = "lua"
    }

    /// One entry of `ACL LOG`, which counts similar denials together.
    private struct Item {
        var count: Int64 = 1
        let reason: String
        let context: Context
        let object: [UInt8]
        let user: [UInt8]
        var client: String
        /// Milliseconds on the monotonic clock.
        var time: UInt64

        func isLike(_ other: Item) -> Bool {
            reason == other.reason && context == other.context && object == other.object
                && user == other.user && other.time - time <= 60_000
        }
    }

    /// The latest first.
    private var items: [Item] = []
    /// The number of entries to keep.
    var limit = 128 {
        didSet { items = Array(items.prefix(limit)) }
    }

    /// Longer keys and names are truncated.
    private static let longestObject = 128

    /// - Parameter refusal: nil for a failed authentication.
    mutating func add(
        _ refusal: Refusal?, _ context: Context, _ user: [UInt8], _ client: String, at time: UInt64
    ) {
        let (reason, object): (String, [UInt8]) =
            switch refusal {
            case nil: ("auth", Array("AUTH".utf8))
            case .command(let name): ("command", Array(name.utf8))
            case .key(let key): ("key", key)
            case .channel(let channel): ("channel", channel)
            case .option(let name): ("key", Array(name.utf8))
            }
        var item = Item(
            reason: reason, context: context, object: Array(object.prefix(Self.longestObject)),
            user: Array(user.prefix(Self.longestObject)), client: client, time: time)
        if let index = items.prefix(10).firstIndex(where: { $0.isLike(item) }) {
            item.count += items.remove(at: index).count
        }
        items.insert(item, at: 0)
        if items.count > limit { items.removeLast() }
    }

    mutating func removeAll() { items = [] }

    /// Appends the reply to `ACL LOG`.
    func append(latest count: Int, at now: UInt64, with writer: ReplyWriter, to out: inout [UInt8])
    {
        writer.beginArray(min(count, items.count), to: &out)
        for item in items.prefix(count) {
            writer.beginMap(7, to: &out)
            writer.bulk("count", to: &out)
            writer.integer(item.count, to: &out)
            for word in ["reason", item.reason, "context", item.context.rawValue, "object"] {
                writer.bulk(word, to: &out)
            }
            writer.bulk(item.object, to: &out)
            writer.bulk("username", to: &out)
            writer.bulk(item.user, to: &out)
            writer.bulk("age-seconds", to: &out)
            writer.double(Double(now - item.time) / 1000, to: &out)
            writer.bulk("client-info", to: &out)
            writer.bulk(item.client, to: &out)
        }
    }
}
