// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A snapshot manifest, which refers to values in value files. It is decoded independently of the production code so
/// that checkers can verify that code.
struct ManifestImage {
    private enum Piece {
        case literal(ArraySlice<UInt8>)
        case value(ValueAddress, isContent: Bool)
    }

    /// The snapshot manifest's blocks, each made of literal bytes and value addresses. The first holds the snapshot's
    /// header, and the last its trailer.
    private var blocks: [[Piece]] = []

    static func isManifest(_ bytes: [UInt8]) -> Bool {
        bytes.starts(with: Array("RaftSnap".utf8) + [3, 0, 0, 0])
    }

    /// Decodes a snapshot manifest, or returns nil unless the bytes are an intact manifest.
    init?(_ bytes: [UInt8]) {
        guard Self.isManifest(bytes), bytes.count > 36, SnapshotFiles.isIntact(bytes) else {
            return nil
        }
        let index: Int = Self.number(bytes, at: bytes.count - 24)
        var offset: Int = 12
        for block in 0..<Self.number(bytes, at: index + 4) {
            let split: Int = offset + Self.number(bytes, at: index + 8 + 20 * block)
            let end: Int = split + Self.number(bytes, at: index + 12 + 20 * block)
            blocks.append(Self.pieces(bytes, marks: offset..<split, local: split..<end))
            offset = end
        }
    }

    /// Reads a 32-bit little-endian number. Simulated files are small, so the low 32 bits of an offset are enough.
    private static func number(_ bytes: [UInt8], at offset: Int) -> Int {
        bytes[offset..<offset + 4].reversed().reduce(0) { $0 << 8 | Int($1) }
    }

    private static func pieces(_ bytes: [UInt8], marks: Range<Int>, local: Range<Int>) -> [Piece] {
        var (mark, next): (Int, Int) = (marks.lowerBound, local.lowerBound)
        func varint() -> Int {
            let first: Int = Int(bytes[mark])
            mark += 1
            return first < 0x80 ? first : first & 0x7F | varint() << 7
        }
        var pieces: [Piece] = []
        while mark < marks.upperBound {
            let head: Int = varint()
            pieces.append(.literal(bytes[next..<next + head >> 2]))
            next += head >> 2
            guard head & 3 != 2 else {
                next += varint()
                continue
            }
            let words: [UInt32] = (0..<4).map { UInt32(number(bytes, at: next + 4 * $0)) }
            let address: ValueAddress = ValueAddress(
                file: words[0], offset: words[1], length: words[2], checksum: words[3])
            pieces.append(.value(address, isContent: head & 3 == 0))
            next += 16
        }
        return pieces + [.literal(bytes[next..<local.upperBound])]
    }

    /// The addresses of all values in value files that the snapshot manifest refers to, including duplicates.
    var addresses: [ValueAddress] {
        blocks.joined().compactMap { if case .value(let address, _) = $0 { address } else { nil } }
    }

    /// The paths of the value files that the snapshot manifest refers to, sorted.
    var paths: [String] { Set(addresses.map(\.file)).sorted().map { ValueDirectory.path($0) } }

    /// Rebuilds the full snapshot from the manifest and its value files. `body` is the range of the sessions and the
    /// state.
    /// - Returns: nil if a value is missing or damaged.
    func content(on disk: SimulatedDisk) -> (bytes: [UInt8], body: Range<Int>)? {
        var bytes: [UInt8] = []
        var ends: [Int] = []
        for block in blocks {
            for piece in block {
                switch piece {
                case .literal(let literal): bytes += literal
                case .value(_, isContent: false): break
                case .value(let address, isContent: true):
                    guard let value = address.value(in: disk.visibleImage(address.path)) else {
                        return nil
                    }
                    bytes += value
                }
            }
            ends.append(bytes.count)
        }
        return (bytes, ends[0]..<ends[ends.count - 2])
    }
}

extension ValueAddress {
    var path: String { ValueDirectory.path(file) }

    var offsets: Range<Int> { Int(offset)..<Int(offset) + Int(length) }

    /// Returns the value at this address from the given contents of its value file, or nil if it is missing or damaged.
    func value(in image: [UInt8]?) -> ArraySlice<UInt8>? {
        guard let image, offsets.upperBound <= image.count,
            CRC32C.checksum(image, in: offsets) == checksum
        else { return nil }
        return image[offsets]
    }
}

extension SnapshotFiles {
    /// Returns the snapshot at a log index as a manifest that refers to value files, or nil unless it is an intact one.
    func manifest(at index: LogIndex) -> ManifestImage? {
        bytes(at: index).flatMap(ManifestImage.init)
    }

    /// The paths of the value files that the process sees, sorted.
    var valuePaths: [String] {
        let names: [String] =
            disk.state.directories[ValueDirectory.name]?.visible.keys.sorted() ?? []
        return names.filter { $0.hasSuffix(".values") }.map { "\(ValueDirectory.name)/\($0)" }
    }

    /// The paths of the value files that the intact snapshot manifests on this disk refer to.
    var namedPaths: Set<String> { Set(indexes.flatMap { manifest(at: $0)?.paths ?? [] }) }
}
