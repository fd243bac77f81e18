// SPDX-License-Identifier: Apache-2.0

import KVClient
import KVStateMachine
import RESP
import SwiftRaftPlatform
import SwiftRaftRDB

/// `kvcli export`: downloads all data as an RDB file, with the commands that `redis-cli --rdb` uses.
struct ExportCommand: Equatable {
    static let options: [String] = ["--format"]
    static let usage: String = "usage: export FILE|- [--format redis|valkey]"

    /// `-` for standard output.
    let path: String
    let format: RDBExport.Format

    /// A node's refusal of `SYNC`, because it does not hold all data.
    private struct ClusterIsSharded: Error {}

    /// How often a download to a file may break off before kvcli gives up.
    private static let maximumBrokenDownloads: Int = 3

    init(path: String, values: [String: String]) throws(Complaint) {
        self.path = path
        guard let name = values["--format"] else {
            format = .portable
            return
        }
        guard let format = RDBExport.Format(rawValue: name.lowercased()), format != .portable else {
            throw Arguments.usage("invalid --format \"\(name)\": expected redis or valkey")
        }
        self.format = format
    }

    func run(_ arguments: Arguments) async throws(Complaint) {
        let file: SnapshotDestination? = try await destination(timeout: arguments.timeout)
        let tls: TLSContext? = try arguments.tlsContext()
        let start: ContinuousClock.Instant = .now
        var brokenDownloads: Int = 0
        var failure: Complaint = Complaint("no endpoint was given", .cannotConnect)
        repeat {
            for endpoint in arguments.endpoints {
                let server: ServerLink.Server = ServerLink.Server(
                    place: endpoint, tls: tls, user: arguments.user, password: arguments.password)
                let output: ExportOutput = ExportOutput(file)
                do {
                    let link: ServerLink = try request(from: server, arguments)
                    try output.copy(try download(from: link))
                    return
                } catch is ClusterIsSharded {
                    return try write(try await ShardedExport(from: endpoint, arguments), to: output)
                } catch let error as ServerLink.Broken {
                    // That a member has no leader says more than that another one is down.
                    if failure.code != .noLeader || output.byteCount > 0 {
                        failure = Self.complaint(error.reason, from: endpoint)
                    }
                } catch {
                    throw error as? Complaint ?? Complaint("cannot export: \(error)", .failure)
                }
                guard output.byteCount > 0 else { continue }
                brokenDownloads += 1
                guard let file, brokenDownloads < Self.maximumBrokenDownloads else { throw failure }
                try file.restart()
            }
            try? await Task.sleep(for: .milliseconds(100))
        } while ContinuousClock.now - start < arguments.timeout
        throw failure
    }

    /// Creates the partial file; nil for standard output.
    private func destination(timeout: Duration) async throws(Complaint) -> SnapshotDestination? {
        guard path != "-" else {
            guard !FileDescriptor.standardOutput.isTerminal else {
                throw Arguments.usage("an RDB file is binary; redirect the output, or name a file")
            }
            return nil
        }
        return try await SnapshotDestination(path, timeout: timeout)
    }

    /// Asks a member for the file.
    private func request(from server: ServerLink.Server, _ arguments: Arguments) throws
        -> ServerLink
    {
        // A member that hangs is passed over quickly. One that works may be silent while it counts a large collection.
        _ = try ServerLink(server, timeout: arguments.timeout).call(["PING".word])
        let link: ServerLink = try ServerLink(
            server, timeout: max(arguments.timeout, .seconds(120)))
        var commands: [[String]] = [["REPLCONF", "rdb-only", "1", "rdb-format", format.rawValue]]
        if arguments.consistency == .stale { commands.append(["READONLY"]) }
        for command in commands {
            if let text = try link.call(command.map(\.word)).errorText { throw Self.refusal(text) }
        }
        try link.send(["SYNC".word].request)
        return link
    }

    /// Returns the file's parts, and verifies its checksum before the last one.
    private func download(from link: ServerLink) throws -> ExportOutput.Parts {
        let line: String = try link.line()
        if line.hasPrefix("-") { throw Self.refusal(String(line.dropFirst())) }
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

    private func write(_ export: ShardedExport, to output: ExportOutput) throws(Complaint) {
        do { try output.copy(export.parts(in: format)) } catch {
            let cause: any Error = (error as? KVError).map { Self.refusal($0.message) } ?? error
            throw cause as? Complaint ?? Complaint("cannot export: \(cause)", .inputOutput)
        }
    }

    /// The error for an error reply: ``ServerLink/Broken`` if another attempt may succeed.
    private static func refusal(_ text: String) -> any Error {
        if Value.error(text).isPassingError || text.hasPrefix("NOSNAPSHOT") {
            return ServerLink.Broken(reason: text)
        }
        if text.hasPrefix("ERR SYNC is not available in a sharded cluster") {
            return ClusterIsSharded()
        }
        if text.hasPrefix("NOFORMAT") {
            return Complaint(
                """
                the data has field TTLs or stream state that Redis and Valkey store
                       differently. Add --format redis or --format valkey
                """, .failure)
        }
        if text.hasPrefix("ERR unknown command") || text.hasPrefix("ERR Unrecognized") {
            return Complaint(
                "the server cannot export. Check that it is kvd, of the same release as kvcli",
                .failure)
        }
        return Complaint(.server(message: text), endpointCount: 1)
    }

    private static func complaint(_ reason: String, from endpoint: String) -> Complaint {
        let text: String = "cannot export from \(endpoint): \(reason)"
        guard reason.hasPrefix("CLUSTERDOWN") else {
            return Complaint(text, reason.hasPrefix("BUSY") ? .failure : .cannotConnect)
        }
        return Complaint(
            text + "; to export data that may be out of date, add --consistency stale", .noLeader)
    }
}
