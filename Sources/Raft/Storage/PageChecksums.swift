// SPDX-License-Identifier: Apache-2.0

/// The checksums of a file, page by page: whoever reads a little need not read all to know that it is what was written.
struct PageChecksums: Sendable {
    private var full: [UInt32] = []
    /// That of the last page as far as it goes.
    private var last: UInt32 = 0
    /// That of all.
    private(set) var whole: UInt32 = 0
    /// How many bytes there are.
    private(set) var count = 0

    /// True if the bytes begin like a ``Manifest``.
    private(set) var isManifest = false

    private static let pageLength = 4096

    /// Takes the next bytes in.
    mutating func add(_ bytes: [UInt8]) {
        if count == 0 { isManifest = bytes.starts(with: ManifestEncoder.header) }
        whole = CRC32C.checksum(bytes, in: 0..<bytes.count, continuing: whole)
        var next = 0
        while next < bytes.count {
            let end = min(bytes.count, next + Self.pageLength - count % Self.pageLength)
            last = CRC32C.checksum(bytes, in: next..<end, continuing: last)
            count += end - next
            next = end
            guard count % Self.pageLength == 0 else { return }
            full.append(last)
            last = 0
        }
    }

    /// The pages that some bytes lie in.
    func range(around wanted: Range<Int>) -> Range<Int> {
        let start = wanted.lowerBound / Self.pageLength * Self.pageLength
        let end = (wanted.upperBound + Self.pageLength - 1) / Self.pageLength * Self.pageLength
        return start..<min(end, count)
    }

    /// Whether whole pages are what they were.
    func match(_ bytes: [UInt8], in range: Range<Int>) -> Bool {
        guard bytes.count == range.count else { return false }
        return stride(from: 0, to: bytes.count, by: Self.pageLength).allSatisfy { start in
            let page = (range.lowerBound + start) / Self.pageLength
            let end = min(start + Self.pageLength, bytes.count)
            return CRC32C.checksum(bytes, in: start..<end)
                == (page < full.count ? full[page] : last)
        }
    }
}
