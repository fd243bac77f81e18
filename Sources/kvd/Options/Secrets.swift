// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import SwiftRaftPlatform

/// The cluster secret and the password, read from the files that the settings name.
struct Secrets {
    private(set) var cluster: ClusterSecret?
    private(set) var password: SecretFile?
    /// Files that work but should be corrected.
    private(set) var warnings: [LogRecord] = []

    init(_ settings: Settings) throws(OptionsError) {
        if let file = settings["cluster-secret-file"] { cluster = try clusterSecret(in: file) }
        if let file = settings["other-cluster-secret-file"] {
            guard let own = cluster else { throw file.error("requires --cluster-secret-file") }
            cluster = own.accepting(try clusterSecret(in: file))
        }
        if let setting = settings["requirepass"] {
            guard settings["password-file"] == nil else {
                throw setting.error("conflicts with password-file: remove one of the two")
            }
            self.password = SecretFile(contents: Array(setting.value.utf8))
        }
        guard let file = settings["password-file"] else { return }
        let password = SecretFile(contents: try read(file))
        guard !password.literal.isEmpty else {
            throw file.error("\(file.value) is empty; write the password into it")
        }
        self.password = password
        let text = String(decoding: password.cleaned, as: UTF8.self)
        let oddity: String? =
            if text.contains(where: \.isNewline) {
                "more than one line"
            } else if text.contains("\u{FFFD}") {
                "bytes that are not UTF-8"
            } else if text.allSatisfy(\.isBlank) {
                "only white space"
            } else if text.contains(" #") {
                "a comment"
            } else if ["requirepass ", "password="].contains(where: {
                text.lowercased().hasPrefix($0)
            }) {
                "the name of a setting"
            } else { nil }
        guard let oddity else { return }
        warnings.append(
            LogRecord(
                "the whole password file is the password; remove anything else from it",
                ["path": file.value, "found": oddity]))
    }

    private mutating func clusterSecret(in file: Setting) throws(OptionsError) -> ClusterSecret {
        let contents = try read(file)
        do throws(RaftError) {
            return try ClusterSecret(fileContents: contents)
        } catch {
            throw file.error(
                "\(error.message); create one with head -c 32 /dev/urandom | base64 > \(file.value)"
                    + " and copy it to every member")
        }
    }

    private mutating func read(_ file: Setting) throws(OptionsError) -> [UInt8] {
        let contents = try file.fileContents()
        let secret = SecretFile(contents: contents)
        if !secret.irregularities.isEmpty {
            warnings.append(
                LogRecord(
                    "secret file has extra characters; accepting the secret with and without them",
                    ["path": file.value, "found": secret.irregularities.joined(separator: ", ")]))
        }
        return contents
    }
}
