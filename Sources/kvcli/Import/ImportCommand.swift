// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import SwiftRaftTransfer

/// `kvcli import`: copies the data of RDB and AOF files, or of a running Redis, which it then follows.
struct ImportCommand: Equatable {
    static let flags = ["--replace", "--skip-unsupported", "--scan", "--finish"]
    static let options = flags + ["--source-cacert", "--source-cert", "--source-key"]
    static let usage =
        "usage: import FILE|DIRECTORY|-|redis://HOST:PORT [--replace] [--skip-unsupported] [--scan]"

    /// A path or a URL; nil for `--finish`.
    let origin: String?
    let values: [String: String]

    /// Whether a signal has come; nil while none is expected.
    private static let signal = Locked<Bool?>(nil)

    static var isToldToSwitch: Bool { signal.withLock { $0 == true } }

    /// Makes the next Ctrl-C ask for the switch, instead of ending the program.
    static func expectSwitch() { signal.withLock { $0 = false } }

    /// Has an import catch up and end; false if none runs that could, or it was told before.
    static func tellToSwitch() -> Bool {
        guard signal.withLock({ $0 == false }) else { return false }
        Console.note("\nSwitching as soon as kvd has caught up. Press Ctrl-C again to abort.")
        signal.withLock { $0 = true }
        return true
    }

    func run(_ arguments: Arguments) async throws(Complaint) {
        let complaint: Complaint? = await withCheckedContinuation { continuation in
            Thread.spawn(name: "import") {
                let report = ImportConsole(skips: values["--skip-unsupported"] != nil)
                do {
                    try run(arguments, report)
                    continuation.resume(returning: nil)
                } catch {
                    report.clear()
                    continuation.resume(returning: Complaint(ofImport: error))
                }
            }
        }
        if let complaint {
            let lines = complaint.message.wrapped(to: 73)
            throw Complaint(lines.joined(separator: "\n       "), complaint.code)
        }
    }

    private func run(_ arguments: Arguments, _ report: ImportConsole) throws {
        guard let origin else {
            try Importer.finish(in: try arguments.servers(), timeout: arguments.timeout, report)
            return report.say("Restored the TTLs of all keys.")
        }
        let source: ServerLink.Server? = origin.contains("://") ? try server(at: origin) : nil
        let scans: Bool = values["--scan"] != nil
        if scans, source == nil {
            throw Arguments.usage("--scan needs a running Redis, as in redis://HOST:PORT")
        }
        let importer: Importer = try Importer(
            into: try arguments.servers(), timeout: arguments.timeout,
            replaces: values["--replace"] != nil,
            skipsUnsupported: values["--skip-unsupported"] != nil, report)
        var hasAllWrites: Bool = true
        if let source {
            hasAllWrites = try importer.run(server: source, scans: scans) { Self.isToldToSwitch }
        } else {
            try importer.run(path: origin)
        }
        let skipped: String =
            report.omissions == 0 ? "" : ", with \(report.omissions.counting("item")) skipped"
        let next: String =
            hasAllWrites
            ? "Applications can use kvd now."
            : "If applications wrote to Redis during the copy, stop them and import again with --replace."
        report.say("Done\(skipped). \(next)")
    }

    private func server(at text: String) throws -> ServerLink.Server {
        guard let url = SourceURL(text) else {
            throw Arguments.usage(
                "invalid source: expected redis[s]://[USER:PASSWORD@]HOST[:PORT] with no database, because all databases are imported"
            )
        }
        let files = TLSFiles(
            certificate: values["--source-cert"], key: values["--source-key"],
            authorities: values["--source-cacert"])
        return ServerLink.Server(
            place: url.address,
            tls: url.usesTLS || files != TLSFiles() ? try TLSContext(files) : nil,
            user: url.user,
            password: url.password ?? Process.environment["KVCLI_SOURCE_PASSWORD"]?.word)
    }
}
