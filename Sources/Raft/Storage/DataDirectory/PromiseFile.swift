// SPDX-License-Identifier: Apache-2.0

/// Stores how long a member may have promised to honor a leader's lease, in the name of an empty file.
///
/// ```
/// promise-300000000    the length in nanoseconds
/// ```
/// A new file is durable before the old one is removed. If a power failure leaves both, the longer promise counts.
struct PromiseFile {
    private static let prefix: String = "promise-"

    private let fileSystem: any FileSystem
    private let lengths: [UInt64]

    init(in fileSystem: any FileSystem) throws(FileError) {
        self.fileSystem = fileSystem
        lengths = try fileSystem.list("").compactMap(Self.length)
    }

    private static func name(_ length: UInt64) -> String { prefix + String(length) }

    private static func length(in name: String) -> UInt64? {
        guard let length = UInt64(name.dropFirst(prefix.count)), length < 1 << 60,
            Self.name(length) == name
        else { return nil }
        return length
    }

    /// The longest lease promise that is recorded; zero if there is none.
    var length: Interval { Interval(nanoseconds: lengths.max() ?? 0) }

    consuming func replace(by length: Interval) throws(FileError) {
        if !lengths.contains(length.nanoseconds) {
            fileSystem.close(try fileSystem.open(Self.name(length.nanoseconds), .create))
        }
        try fileSystem.syncDirectory("")
        for old in lengths.sorted() where old != length.nanoseconds {
            try fileSystem.remove(Self.name(old))
        }
    }
}
