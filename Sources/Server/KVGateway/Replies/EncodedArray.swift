// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// The reply to a transaction that the back end has answered outside the log, and has already encoded.
struct EncodedArray {
    private let bytes: [UInt8]

    /// - Returns: nil if the reply is not encoded, or is no array.
    init?(_ reply: Reply, _ payload: UnsafeRawBufferPointer) {
        switch reply {
        case .short(.encoded(let range)): bytes = unsafe Array(payload[range])
        case .buffer(let buffer): bytes = buffer
        case .spooled(let spooled):
            guard case .buffer(let buffer) = spooled.loaded else { return nil }
            bytes = buffer
        case .short, .lent, .output, .failed, .refused, .revisions, .redirected: return nil
        }
        guard bytes.first == UInt8(ascii: "*"), !bytes.starts(with: "*-".utf8) else { return nil }
    }

    /// The array with the replies that the front end has given itself.
    func inserting(_ inserted: [InsertedReply]) -> [UInt8] {
        var (offset, count): (Int, Int) = (0, 0)
        var out: [UInt8] = []
        ReplyWriter().beginArray(readLine(at: &offset) + inserted.count, to: &out)
        for known in inserted {
            let start: Int = offset
            skip(known.position - count, at: &offset)
            out += bytes[start..<offset]
            out += known.bytes
            count = known.position + 1
        }
        out += bytes[offset...]
        return out
    }

    private func skip(_ count: Int, at offset: inout Int) {
        var left: Int = count
        while left > 0, offset < bytes.count {
            let type: Unicode.Scalar = Unicode.Scalar(bytes[offset])
            let number: Int = readLine(at: &offset)
            left -= 1
            guard number >= 0 else { continue }
            switch type {
            case "$", "=": offset = min(bytes.count, offset + number + 2)
            case "*", "~": left += number
            case "%": left += 2 * number
            case _: break
            }
        }
    }

    /// - Returns: The number after the type; -1 if there is none.
    private func readLine(at offset: inout Int) -> Int {
        let line: ArraySlice<UInt8> = bytes[offset...].prefix { $0 != UInt8(ascii: "\r") }
        offset = min(bytes.count, line.endIndex + 2)
        return Int(String(decoding: line.dropFirst(), as: UTF8.self)) ?? -1
    }
}
