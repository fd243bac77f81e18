// SPDX-License-Identifier: Apache-2.0

/// Copies a group's snapshot from a node, with `KV.SNAPSHOT READ` or `KV.SHIP`.
package enum SnapshotDownload {
    /// - Parameters:
    ///   - partBytes: The size of each part except the last, which is shorter.
    ///   - partsAtOnce: How many parts are requested together.
    ///   - read: Returns the part at each of some offsets.
    package static func copy(
        partBytes: Int, partsAtOnce: Int = 1, read: ([Int]) throws -> [[UInt8]],
        to write: ([UInt8]) throws -> Void
    ) rethrows {
        var offset: Int = 0
        while true {
            for part in try read((0..<partsAtOnce).map { offset + $0 * partBytes }) {
                try write(part)
                offset += part.count
                if part.count < partBytes { return }
            }
        }
    }
}
