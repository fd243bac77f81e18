// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials
import SwiftRaftPlatform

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

    static func pause() {
        let gate = Gate()
        Task {
            try? await Task.sleep(for: .milliseconds(100))
            gate.open()
        }
        gate.wait()
    }

    func run(_ arguments: Arguments) async throws(Complaint) {
        let complaint: Complaint? = await withCheckedContinuation { continuation in
            Thread.spawn(name: "import") {
                let report = ImportReport(skips: values["--skip-unsupported"] != nil)
                do {
                    try run(arguments, report)
                    continuation.resume(returning: nil)
                } catch {
                    report.clear()
                    continuation.resume(returning: Self.complaint(error))
                }
            }
        }
        if let complaint {
            let lines = complaint.message.wrapped(to: 73)
            throw Complaint(lines.joined(separator: "\n       "), complaint.code)
        }
    }

    static func complaint(_ error: any Error) -> Complaint {
        if error is ImportLock.Lost {
            return Complaint(
                "another import is writing to this cluster, so this one has stopped",
                .conditionFailed)
        }
        if let refusal = error as? RedisSource.Refusal {
            return Complaint(
                "\(refusal.description). Name a user who may run INFO, REPLCONF and PSYNC", .failure
            )
        }
        if let damage = error as? DataReader.Damage {
            return Complaint(
                "the file has changed at byte \(damage.position) since it was checked", .inputOutput
            )
        }
        guard let broken = error as? ServerLink.Broken else {
            return error as? Complaint ?? Complaint("cannot import: \(error)", .inputOutput)
        }
        let advice =
            broken.reason.contains("certificate")
            ? "Name its CA with --source-cacert" : "Check that Redis is running at that address"
        return Complaint("cannot read from Redis: \(broken.reason). \(advice)", .cannotConnect)
    }

    private func run(_ arguments: Arguments, _ report: ImportReport) throws {
        guard let origin else {
            let target = try ImportTarget(arguments, report)
            try ImportLock.release(in: target)
            try HeldDeadlines(ofEarlierImport: true).release(in: target, report)
            return report.say("Restored the TTLs of all keys.")
        }
        let source: ServerLink.Server? = origin.contains("://") ? try server(at: origin) : nil
        let options: Importer.Options = Importer.Options(
            replaces: values["--replace"] != nil,
            skipsUnsupported: values["--skip-unsupported"] != nil, scans: values["--scan"] != nil)
        if options.scans, source == nil {
            throw Arguments.usage("--scan needs a running Redis, as in redis://HOST:PORT")
        }
        let importer: Importer = try Importer(
            target: try ImportTarget(arguments, report), options: options, report)
        if let source { try importer.run(server: source) } else { try importer.run(path: origin) }
    }

    private func server(at text: String) throws -> ServerLink.Server {
        guard let url = URLComponents(string: text), ["redis", "rediss"].contains(url.scheme),
            let host = url.host, !host.isEmpty, url.path.count < 2, url.query == nil
        else {
            throw Arguments.usage(
                "invalid source: expected redis[s]://[USER:PASSWORD@]HOST[:PORT] with no database, because all databases are imported"
            )
        }
        let files = TLSFiles(
            certificate: values["--source-cert"], key: values["--source-key"],
            authorities: values["--source-cacert"])
        return ServerLink.Server(
            place: "\(host):\(url.port ?? 6379)",
            tls: url.scheme == "rediss" || files != TLSFiles() ? try TLSContext(files) : nil,
            user: url.user.flatMap { $0.isEmpty ? nil : $0 } ?? "default",
            password: (url.password ?? Process.environment["KVCLI_SOURCE_PASSWORD"])?.word)
    }
}
