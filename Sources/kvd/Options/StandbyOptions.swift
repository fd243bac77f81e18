// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// How a node reaches the cluster in another region.
struct StandbyOptions: Equatable {
    /// The client addresses of the primary; empty unless a new cluster is to be a standby.
    private(set) var primary: [String] = []
    let user: String
    /// It is read for every connection, so that the password can change.
    let passwordFile: String?
    /// nil to connect without TLS.
    private(set) var tls: TLSFiles?

    static let names: [String] = [
        "standby-of", "standby-user", "standby-password-file", "standby-ca-cert-file",
    ]

    /// True if the directory's first start had `--standby-of`. An empty folder records that, in case that start is interrupted.
    func mayBecomeStandby(in directory: String) -> Bool {
        let isNew: Bool = ServerOptions.isNew(directory)
        // If this fails, so does the member's start.
        if isNew, !primary.isEmpty { try? Files.makeDurableDirectory(directory + "/standby") }
        return Files.exists(directory + "/standby")
    }

    init(_ settings: Settings, tls own: TLSSettings?) throws(OptionsError) {
        user = try settings["standby-user"]?.text() ?? "default"
        passwordFile = try settings["standby-password-file"]?.text()
        if let file = settings["standby-password-file"],
            SecretFile(contents: try file.fileContents()).cleaned.isEmpty
        {
            throw file.error("\(file.value) is empty; write the password into it")
        }
        if let setting = settings["standby-user"], passwordFile == nil {
            throw setting.error("requires --standby-password-file")
        }
        tls = own?.files
        if let setting = settings["standby-ca-cert-file"] {
            let files: TLSFiles = TLSFiles(authorities: try setting.text())
            do throws(TLSError) { _ = try TLSContext(files) } catch {
                throw setting.error("\(error)")
            }
            tls = files
        }
        guard let setting = settings["standby-of"] else { return }
        primary = try setting.list()
        for address in primary {
            let parts: [Substring] = address.split(separator: ":")
            guard parts.count >= 2, parts.last.flatMap({ UInt16($0) }) ?? 0 > 0,
                !address.contains(where: "/=@".contains)
            else {
                throw setting.error(
                    "invalid address \"\(address)\": expected a client address of the primary, as HOST:PORT"
                )
            }
        }
        guard tls == nil || passwordFile == nil && tls?.certificate == nil,
            try settings["insecure"]?.truth() != true,
            !primary.allSatisfy({ ["127.", "localhost:", "[::1]:"].contains(where: $0.hasPrefix) })
        else { return }
        throw setting.error(
            "a standby copies all data, so it needs TLS (--standby-ca-cert-file or --tls-ca-cert-file) and"
                + " --standby-password-file; on a trusted network, add --insecure")
    }
}
