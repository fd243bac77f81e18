// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
internal import Raft

/// Owns a large reply while it is sent on a link to another node.
///
/// Its long strings go first, in parts. The reply follows without them, and `ReplyAssembly` puts them back.
struct ReplyDownload {
    private struct LongString {
        let position: UInt32
        let count: Int
        /// Returns some bytes from an offset on; nil if they cannot be read.
        let read: (Int) -> ArraySlice<UInt8>?

        init(_ bytes: [UInt8], at position: UInt32) {
            (self.position, count, read) = (position, bytes.count, { bytes[$0...] })
        }

        init(_ reply: SpooledReply) { (position, count, read) = (0, reply.byteCount, reply.bytes) }
    }

    let number: UInt32
    private(set) var reply: Reply = .buffer([])
    private(set) var byteCount: Int = 0
    /// The next is last.
    private var strings: [LongString] = []
    private var offset: Int = 0

    /// - Returns: nil if the reply is not large.
    init?(_ whole: Reply, number: UInt32, _ options: LargeValueOptions) {
        self.number = number
        switch whole {
        case .buffer(let bytes) where bytes.count > options.valueBytes:
            strings = [LongString(bytes, at: 0)]
        case .spooled(let spooled) where spooled.byteCount > options.valueBytes:
            strings = [LongString(spooled)]
        case .output(let output) where output.valueBytes > options.valueBytes:
            var (found, position): ([LongString], UInt32) = ([], 0)
            reply = .output(
                output.replacingStrings(from: &position) { position, bytes in
                    guard bytes.count >= options.stringBytes else { return bytes }
                    found.append(LongString(bytes, at: position))
                    return []
                })
            strings = found.reversed()
        case .short, .buffer, .lent, .spooled, .output, .failed, .refused, .revisions, .redirected:
            return nil
        }
        byteCount = strings.reduce(0) { $0 + $1.count }
    }

    /// - Returns: nil if ``reply`` is next.
    mutating func nextPart(upTo limit: Int) -> ReplyPart? {
        guard let string = strings.last else { return nil }
        guard let bytes = string.read(offset)?.prefix(limit) else {
            (reply, strings) = (SpooledReply.unreadable, [])
            return nil
        }
        offset += bytes.count
        if offset == string.count {
            strings.removeLast()
            offset = 0
        }
        return ReplyPart(
            number: number, string: string.position, totalBytes: string.count, bytes: Array(bytes))
    }
}

extension MemberState {
    /// nil until every node can take a reply in parts.
    package var downloadOptions: LargeValueOptions? {
        view.supportsLargeValues ? options.largeValues : nil
    }
}

extension Client {
    /// Begins to send a reply in parts, if it is large. Like a lent value, it holds back the client's later reads.
    @inline(never)
    func beginDownload(of reply: Reply, number: UInt32, _ options: LargeValueOptions) -> Bool {
        guard isOpen, let download = ReplyDownload(reply, number: number, options) else {
            return false
        }
        downloads.append(download)
        count(downloading: download.byteCount)
        schedule()
        return true
    }

    /// Sends the next parts, once the previous ones have been acknowledged.
    func continueDownloads() {
        while !downloads.isEmpty, let partBytes = outbox.downloadOptions?.partBytes {
            guard transitBytes < partBytes else { return awaitOutput() }
            if let part = downloads[0].nextPart(upTo: partBytes) {
                send(.replyPart(part), byteCount: part.bytes.count)
                continue
            }
            let done: ReplyDownload = downloads.removeFirst()
            // The front end holds all of it until it has reported its backlog.
            send(.reply(connection, number: done.number, done.reply), byteCount: done.byteCount)
            count(downloading: -done.byteCount)
        }
    }

    private func count(downloading change: Int) {
        lentBytes += change
        reserved.expected += change
        outbox.charge(self)
    }
}

extension KVReply {
    /// Replaces each bulk string by what `body` returns for its position and its bytes.
    package func replacingStrings(
        from position: inout UInt32, _ body: (UInt32, [UInt8]) -> [UInt8]
    ) -> KVReply {
        switch self {
        case .bytes(let bytes):
            defer { position += 1 }
            return .bytes(body(position, bytes))
        case .array(let replies):
            return .array(replies.map { $0.replacingStrings(from: &position, body) })
        case .grouped(let replies, let grouping):
            return .grouped(replies.map { $0.replacingStrings(from: &position, body) }, grouping)
        case .ok, .null, .integer, .type, .error, .unmet, .double, .noArray, .published, .marked,
            .boolean:
            return self
        }
    }
}
