// SPDX-License-Identifier: Apache-2.0

package import SwiftRaftObjectStore
import SwiftRaftPlatform

/// Reads consecutive segments concurrently. A group has 170,000 a day, so one round trip for each would take hours.
package final class SegmentPrefetcher {
    /// Only its thread uses it, from the thread's start until its gate opens.
    private final class Reader: @unchecked Sendable {
        var store: (any ObjectStore)?
        var key: String?
        var bytes: [UInt8]?
    }

    private let readers: [Reader] = (0..<32).map { _ in Reader() }
    private let openStore: @Sendable () throws -> any ObjectStore

    private static var maximumBytes: Int { 1 << 20 }

    package init(openStore: @escaping @Sendable () throws -> any ObjectStore) {
        self.openStore = openStore
    }

    /// - Returns: nil if the segment is large or could not be read. The caller then reads it, and gets the error.
    func segment(_ number: Int, in folder: GroupFolder) -> [UInt8]? {
        let key: String = folder.key(ofSegment: number)
        if !readers.contains(where: { $0.key == key }) { fetch(from: number, in: folder) }
        return readers.first { $0.key == key }?.bytes.flatMap {
            $0.count < Self.maximumBytes ? $0 : nil
        }
    }

    private func fetch(from first: Int, in folder: GroupFolder) {
        let gates: [Gate] = zip(readers, first...).map { reader, number in
            let (gate, key): (Gate, String) = (Gate(), folder.key(ofSegment: number))
            reader.key = key
            Thread.spawn(name: "archive-read") { [openStore] in
                if reader.store == nil { reader.store = try? openStore() }
                reader.bytes = try? reader.store?.get(key, range: 0..<Self.maximumBytes)
                gate.open()
            }
            return gate
        }
        for gate in gates { gate.wait() }
    }
}
