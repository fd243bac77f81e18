// SPDX-License-Identifier: Apache-2.0

extension HTTPRequestParser {
    /// Reads a body in chunks, up to the next bytes of it or its end.
    mutating func parseChunked(_ bytes: Span<UInt8>) throws(HTTPError) -> Result {
        while true {
            switch state {
            case .chunkSize:
                let limit = HTTPLimits.maximumChunkLineBytes
                guard let line = try nextLine(bytes, limit: limit, .malformedChunk) else {
                    return .incomplete
                }
                let size = try Self.chunkSize(bytes, line)
                guard size <= limits.maximumBodyBytes - chunkedBytes else {
                    throw .bodyTooLarge(limit: limits.maximumBodyBytes)
                }
                chunkedBytes += size
                state = size == 0 ? .trailer : .chunk(size)
            case .chunk(let left):
                guard bytes.count > lineStart else { return .incomplete }
                let start = lineStart
                let end = min(start + left, bytes.count)
                state = end == start + left ? .chunkEnd : .chunk(start + left - end)
                lineStart = end
                return .body(start..<end, consumed: consumed())
            case .chunkEnd:
                guard bytes.count > lineStart else { return .incomplete }
                guard bytes[lineStart] == ASCII.carriageReturn else { throw .malformedChunk }
                guard bytes.count > lineStart + 1 else { return .incomplete }
                guard bytes[lineStart + 1] == ASCII.lineFeed else { throw .malformedChunk }
                lineStart += 2
                scanned = lineStart
                state = .chunkSize
            case .trailer:
                // Looked at, as it must not hide a request, and dropped.
                let tooLarge = HTTPError.headTooLarge(limit: limits.maximumHeadBytes)
                let limit = limits.maximumHeadBytes - 2 - lineStart
                guard limit >= 0 else { throw tooLarge }
                guard let line = try nextLine(bytes, limit: limit, tooLarge) else {
                    return .incomplete
                }
                if line.isEmpty {
                    state = .head
                    return .end(consumed: consumed())
                }
                _ = try Self.field(bytes, line)
            case .head, .body, .failed: preconditionFailure("a chunk in state \(state)")
            }
        }
    }

    /// Reads `1F` or `1F;name=value`.
    private static func chunkSize(
        _ bytes: Span<UInt8>, _ line: Range<Int>
    ) throws(HTTPError) -> Int {
        var size = 0
        var end = line.lowerBound
        while end < line.upperBound, let digit = ASCII.hexadecimalDigit(bytes[end]) {
            // More would not fit, and is more than any limit.
            guard size < 1 << 56 else { throw .malformedChunk }
            size = size << 4 | digit
            end += 1
        }
        let next: Int =
            (end..<line.upperBound).first { bytes[$0] != ASCII.space && bytes[$0] != ASCII.tab }
            ?? end
        guard end > line.lowerBound, end == line.upperBound || bytes[next] == UInt8(ascii: ";"),
            (end..<line.upperBound).allSatisfy({ ASCII.isFieldCharacter(bytes[$0]) })
        else { throw .malformedChunk }
        return size
    }
}
