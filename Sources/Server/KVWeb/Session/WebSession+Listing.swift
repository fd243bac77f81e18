// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftHTTP

extension WebSession {
    /// Takes a part of what `SCAN` answers. A long listing leaves in chunks, as fast as the client takes them: with its
    /// escapes it may be nine times as long as its keys.
    /// - Returns: Whether it was the last.
    mutating func takeListing(_ part: ReplyReader.Part) -> Bool {
        let isLast = exchange?.listing.take(part) ?? false
        guard let count = exchange?.listing.text.count,
            count >= WebOutput.limit || isLast && progress.isAnswered
        else { return isLast }
        // For an HTTP/1.0 client, the body ends with the connection.
        let isChunked: Bool = exchange?.head.takesChunks == true
        if !progress.isAnswered {
            beginResponse(
                .ok, "application/json", length: nil,
                isChunked ? [("Transfer-Encoding", "chunked")] : [])
        }
        if sendsBodies, let text = exchange?.listing.text {
            output.append {
                guard isChunked else { return $0 += text }
                $0 += "\(String(count, radix: 16))\r\n".utf8
                $0 += text
                $0 += (isLast ? "\r\n0\r\n\r\n" : "\r\n").utf8
            }
        }
        exchange?.listing.text = []
        return isLast
    }
}
