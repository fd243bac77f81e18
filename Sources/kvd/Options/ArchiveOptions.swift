// SPDX-License-Identifier: Apache-2.0

import KVArchive
import Raft
import SwiftRaftObjectStore
import SwiftRaftPlatform

/// `--archive` and its options.
struct ArchiveOptions: Equatable {
    let schedule: ArchiveSchedule
    private let url: String
    private let endpoint: String?
    private let region: String?
    private let credentialsFile: String?
    private let caFile: String?
    private let proxy: String?
    private let encryption: String?
    private let kmsKeyID: String?

    static let names: [String] =
        [
            "archive", "archive-endpoint", "archive-region", "archive-credentials-file",
            "archive-ca-cert-file", "archive-proxy", "archive-sse", "archive-sse-kms-key-id",
        ] + durationNames

    private static let durationNames: [String] = [
        "archive-retention", "archive-snapshot-interval", "archive-verify-interval",
        "archive-upload-interval",
    ]

    /// Other backup tools read `6M` as six months.
    static func warnings(_ settings: Settings) -> [LogRecord] {
        durationNames.compactMap { settings[$0] }.filter { $0.value.filter(\.isLetter) == "M" }.map
        {
            LogRecord(
                "the unit M means minutes, not months; write days instead, such as 180d",
                ["setting": $0.source, "value": $0.value])
        }
    }

    /// - Returns: nil without `--archive`.
    init?(_ settings: Settings) throws(OptionsError) {
        guard let archive = settings["archive"] else {
            if let other = Self.names.compactMap({ settings[$0] }).first {
                throw other.error("requires --archive")
            }
            return nil
        }
        url = try archive.text()
        endpoint = try settings["archive-endpoint"]?.text()
        region = try settings["archive-region"]?.text()
        credentialsFile = try settings["archive-credentials-file"]?.text()
        caFile = try settings["archive-ca-cert-file"]?.text()
        proxy = try settings["archive-proxy"]?.text()
        encryption = try settings["archive-sse"]?.text()
        kmsKeyID = try settings["archive-sse-kms-key-id"]?.text()
        let day: Int64 = 86_400_000
        let retention: Int64 = try Self.milliseconds(settings["archive-retention"]) ?? 7 * day
        let interval: Int64 = try Self.milliseconds(settings["archive-snapshot-interval"]) ?? day
        guard retention <= 400 * interval else {
            throw OptionsError(
                "the archive would keep more than 400 snapshots: raise --archive-snapshot-interval or lower --archive-retention"
            )
        }
        let verify: Setting? = settings["archive-verify-interval"]
        schedule = ArchiveSchedule(
            retention: retention, snapshotInterval: interval,
            verifyInterval: verify?.value.lowercased() == "off"
                ? 0 : try Self.milliseconds(verify) ?? day,
            uploadInterval: try Self.uploadInterval(settings["archive-upload-interval"]))
    }

    /// Checks the settings and reads their files, but contacts no server.
    func openStore() throws(ObjectStoreError) -> any ObjectStore {
        var settings: ObjectStoreSettings = ObjectStoreSettings(
            endpoint: endpoint, region: region, credentialsFile: credentialsFile,
            caFile: caFile, environment: Process.environment)
        (settings.proxy, settings.encryption, settings.kmsKeyID) = (proxy, encryption, kmsKeyID)
        return try openObjectStore(url: url, settings: settings)
    }

    private static func uploadInterval(_ setting: Setting?) throws(OptionsError) -> Int64 {
        guard let setting else { return ArchiveSchedule.defaultUploadInterval }
        let value: Int64 = Int64(
            try setting.duration(in: 0...86_400, unit: "seconds").nanoseconds / 1_000_000)
        guard value >= 100 else {
            throw setting.error("\(setting.value) is too short: expected at least 100ms")
        }
        return value
    }

    private static func milliseconds(_ setting: Setting?) throws(OptionsError) -> Int64? {
        guard let setting else { return nil }
        let value: Int64 = Int64(
            try setting.duration(in: 0...3650, unit: "days").nanoseconds / 1_000_000)
        guard value >= 1000 else {
            throw setting.error("\(setting.value) is too short: expected at least 1s")
        }
        return value
    }
}
