// SPDX-License-Identifier: Apache-2.0

/// The checksums of a file's pages, with which a partial read can be verified without reading the whole file.
struct PageChecksums: Sendable {
    private var full: [UInt32] = []
    /// The checksum of the last, incomplete page.
    private var last: UInt32 = 0
    /// The running checksum of the whole file, over all bytes that have been added so far.
    private(set) var whole: UInt32 = 0
    /// The number of bytes that have been added.
    private(set) var count = 0

    /// True if the file begins like a ``Manifest``, a snapshot that refers to value files.
    private(set) var isManifest = false

    private static let pageLength = 4096

    /// Adds the next bytes of the file.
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

    /// Widens a range to page boundaries, but not beyond the last byte.
    func range(around wanted: Range<Int>) -> Range<Int> {
        let start = wanted.lowerBound / Self.pageLength * Self.pageLength
        let end = (wanted.upperBound + Self.pageLength - 1) / Self.pageLength * Self.pageLength
        return start..<min(end, count)
    }

    /// Whether `bytes`, which were read from the page-aligned `range`, match their checksums.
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
