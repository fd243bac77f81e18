// SPDX-License-Identifier: Apache-2.0

import KVClient
import KVStateMachine
import RESP
import SwiftRaftPlatform
import SwiftRaftTransfer

/// `kvcli export`: saves all data as an RDB file, from the first endpoint that can provide it.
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
        let servers: [ServerLink.Server] = try arguments.servers()
        let start: ContinuousClock.Instant = .now
        var brokenDownloads: Int = 0
        var failure: Complaint = Complaint("no endpoint was given", .cannotConnect)
        repeat {
            for server in servers {
                let output: ExportOutput = ExportOutput { try Self.write($0, to: file) }
                do {
                    return try Self.finish(
                        try output.copy(try download(from: server, arguments)), file, from: server)
                } catch is ClusterIsSharded {
                    let export: ShardedExport = try await ShardedExport(
                        from: server.place, arguments)
                    do {
                        return try Self.finish(
                            try output.copy(export.parts(in: format)), file, from: server)
                    } catch {
                        let cause: any Error =
                            (error as? KVError).map { Self.refusal($0.message) } ?? error
                        throw cause as? Complaint
                            ?? Complaint("cannot export: \(cause)", .inputOutput)
                    }
                } catch let error as ServerLink.Broken {
                    // That a member has no leader says more than that another one is down.
                    if failure.code != .noLeader || output.byteCount > 0 {
                        failure = Self.complaint(error.reason, from: server.place)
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

    private func download(from server: ServerLink.Server, _ arguments: Arguments) throws
        -> ExportSource.Parts
    {
        do {
            return try ExportSource.download(
                from: server, in: format, isStale: arguments.consistency == .stale,
                timeout: arguments.timeout)
        } catch ExportSource.Refusal.reply(let text) {
            throw Self.refusal(text)
        }
    }

    private static func write(_ bytes: [UInt8], to file: SnapshotDestination?) throws(Complaint) {
        if let file { return try file.append(bytes) }
        guard Console.write(bytes, to: .standardOutput) else {
            throw Complaint("cannot write to standard output", .inputOutput)
        }
    }

    /// Commits the file, and prints the result.
    private static func finish(
        _ result: (summary: String, warning: String?), _ file: SnapshotDestination?,
        from server: ServerLink.Server
    ) throws(Complaint) {
        try file?.commitUnverified()
        let warnings: [String?] = [
            result.warning, ExportSource.warning(aboutIndexesOf: server, timeout: .seconds(2)),
        ]
        for line in [result.summary] + warnings.flatMap({ $0?.wrapped(to: 80) ?? [] }) {
            Console.show(line + "\n", to: .standardError)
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
