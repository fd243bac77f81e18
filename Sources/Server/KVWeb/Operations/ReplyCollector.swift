// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftHTTP

/// Builds the replies for one HTTP request from their parts, in bounded memory.
///
/// A single element can have 512 MiB, so the collector keeps only the first bytes of a long string.
struct ReplyCollector {
    static let longestString: Int = 64 << 10
    /// Once the collector has kept this many bytes, it keeps only ``shortString`` bytes of each further string.
    static let softLimit: Int = 512 << 10
    /// Beyond this many bytes, the collector only counts replies, and the request fails.
    private static let hardLimit: Int = 1 << 20
    private static let shortString: Int = 128
    /// The approximate memory of a reply without its bytes.
    private static let replyOverhead: Int = 32

    private let longestString: Int
    private var replies: [StoreReply] = []
    /// The incomplete lists, outermost first.
    private var lists: [(missing: Int, elements: [StoreReply])] = []
    private var string = ByteString(bytes: [], length: 0)
    private var bytesToKeep: Int = 0
    /// The total of all rounds, because an operation may hold on to earlier replies.
    private var keptBytes: Int = 0

    init(longestString: Int) { self.longestString = longestString }

    /// The number of complete replies that have not been taken.
    var replyCount: Int { replies.count }

    /// Takes a part of a reply, other than the bytes of a string.
    mutating func take(_ part: ReplyReader.Part) {
        switch part {
        case .status(let text):
            add(.string(ByteString(bytes: Array(text.utf8), length: text.utf8.count)))
        case .error(let text): add(.error(text))
        case .integer(let number): add(.integer(number))
        case .null: add(.null)
        case .list(0): add(.list([]))
        case .list(let count): lists.append((count, []))
        case .value(let length):
            bytesToKeep = min(length, keptBytes < Self.softLimit ? longestString : Self.shortString)
            keptBytes += bytesToKeep
            string = ByteString(bytes: [], length: length)
        case .bytes: break
        case .valueEnd: add(.string(string))
        }
    }

    /// Takes bytes of the current string.
    mutating func take(_ bytes: UnsafeRawBufferPointer) {
        unsafe string.bytes.append(contentsOf: bytes.prefix(bytesToKeep - string.bytes.count))
    }

    /// Removes and returns the complete replies.
    mutating func takeReplies() throws(WebError) -> [StoreReply] {
        defer { replies = [] }
        guard keptBytes <= Self.hardLimit else {
            throw WebError(
                .contentTooLarge, "TOOLARGE",
                "the page has more than 1 MiB of elements; use a smaller limit or a Redis client")
        }
        return replies
    }

    private mutating func add(_ reply: StoreReply) {
        keptBytes += Self.replyOverhead
        guard let last = lists.indices.last else { return replies.append(reply) }
        if keptBytes <= Self.hardLimit { lists[last].elements.append(reply) }
        lists[last].missing -= 1
        if lists[last].missing == 0 { add(.list(lists.removeLast().elements)) }
    }
}
