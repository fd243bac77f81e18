// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
import RESP
import SwiftRaftRDB

/// Produces a cluster's data as an RDB file.
package enum ExportSource {
    /// Returns the next bytes of the file, and none at the end.
    package typealias Parts = () throws -> [UInt8]

    /// The member has refused the download with an error reply.
    package enum Refusal: Error { case reply(String) }

    /// Downloads the file from a member of an unsharded cluster, with the commands that `redis-cli --rdb` uses.
    /// - Parameter isStale: Whether the member's data may be out of date.
    package static func download(
        from server: ServerLink.Server, in format: RDBExport.Format, isStale: Bool,
        timeout: Duration
    ) throws -> Parts {
        // A member may be silent while it counts a large collection.
        let link: ServerLink = try ServerLink(server, timeout: timeout, silence: .seconds(120))
        var commands: [[String]] = [["REPLCONF", "rdb-only", "1", "rdb-format", format.rawValue]]
        if isStale { commands.append(["READONLY"]) }
        for command in commands {
            if let text = try link.call(command.map(\.word)).errorText { throw Refusal.reply(text) }
        }
        try link.send(["SYNC".word].request)
        return try parts(from: link)
    }

    /// Names the indexes, which an RDB file of kvd does not hold; nil if there are none, or if the member does not tell.
    package static func warning(aboutIndexesOf server: ServerLink.Server, timeout: Duration)
        -> String?
    {
        guard let link = try? ServerLink(server, timeout: timeout, silence: timeout),
            let names = try? link.call(["FT._LIST".word]).elements?.compactMap(\.text),
            !names.isEmpty
        else { return nil }
        return
            "Warning: the file has the keys, but not the indexes. Create them again with FT.CREATE: "
            + names.map(\.word.quoted).joined(separator: ", ") + "."
    }

    /// Converts the snapshots of all groups. If the data does not fit the format, the first part throws `KVError`.
    package static func convert(
        snapshotCount: Int, to format: RDBExport.Format,
        read: @escaping (_ snapshot: Int, Range<Int>) throws -> [UInt8]
    ) -> Parts {
        let export: RDBExport = RDBExport(
            ofSnapshotIn: format, snapshotCount: snapshotCount, partBytes: 1 << 20)
        return {
            while true {
                switch try export.next() {
                case .read(let range): export.receive(try read(export.currentSnapshot, range))
                case .announce: break
                case .send(let bytes): return bytes
                case .done: return []
                }
            }
        }
    }

    /// Returns the file's parts, and verifies its checksum before the last one.
    private static func parts(from link: ServerLink) throws -> Parts {
        let line: String = try link.line()
        if line.hasPrefix("-") { throw Refusal.reply(String(line.dropFirst())) }
        guard line.hasPrefix("$"), let length = Int(line.dropFirst()), length >= 18 else {
            throw Complaint("unexpected reply to SYNC. Is the server kvd?", .failure)
        }
        var checksum: CRC64 = CRC64()
        var left: Int = length
        return {
            if left == 0 { return [] }
            if left > 8 {
                while link.received.isEmpty { try link.receive() }
                let part: [UInt8] = Array(link.received.prefix(left - 8))
                link.received.removeFirst(part.count)
                checksum.update(part[...])
                left -= part.count
                return part
            }
            while link.received.count < 8 { try link.receive() }
            let stored: UInt64 = link.received.reversed().reduce(0) { $0 << 8 | UInt64($1) }
            guard link.received.count == 8, stored == checksum.value else {
                throw ServerLink.Broken(reason: "the file arrived with a wrong checksum")
            }
            left = 0
            return link.received
        }
    }
}
