// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// How everything that a member says and hears is encrypted.
struct TLSSettings: Equatable {
    var certificate: String
    var key: String
    /// Who has signed the certificates of members and of clients.
    var authorities: String
    var revocations: String?
    var clients: Clients
    /// Whether it also speaks with those who don't encrypt.
    var isOptional: Bool

    /// Whether clients have to show certificates.
    enum Clients: String, CaseIterable {
        case yes, no, optional

        var demand: CertificateDemand {
            switch self {
            case .yes: .required
            case .no: .none
            case .optional: .optional
            }
        }
    }

    /// What can be set.
    static let names = [
        "tls-cert-file", "tls-key-file", "tls-ca-cert-file", "tls-crl-file", "tls-auth-clients",
        "tls-optional",
    ]

    /// Reads what was given; nil if nothing was.
    init?(_ settings: Settings) throws(OptionsError) {
        // An option that is turned off does not ask for TLS.
        let asking: [Setting] = Self.names.compactMap { name in
            settings[name].flatMap {
                !name.hasSuffix("-file") && Setting.truth(of: $0.value) == false ? nil : $0
            }
        }
        guard let given = asking.first else { return nil }
        func file(_ name: String) throws(OptionsError) -> String {
            guard let setting = settings[name] else {
                throw given.error(
                    "--\(name) is missing: TLS needs --tls-cert-file, --tls-key-file and --tls-ca-cert-file"
                )
            }
            return try setting.text()
        }
        certificate = try file("tls-cert-file")
        key = try file("tls-key-file")
        authorities = try file("tls-ca-cert-file")
        revocations = try settings["tls-crl-file"]?.text()
        clients =
            try settings["tls-auth-clients"]?.choice(
                Clients.self,
                synonyms: ["true": .yes, "on": .yes, "1": .yes, "false": .no, "off": .no, "0": .no])
            ?? .no
        isOptional = try settings["tls-optional"]?.truth() ?? false
    }

    /// Whether nobody is served but those with certificates.
    var knowsClients: Bool { clients == .yes && !isOptional }

    /// The files.
    var files: TLSFiles {
        TLSFiles(
            certificate: certificate, key: key, authorities: authorities, revocations: revocations)
    }

    /// The same as flags, for another process.
    var flags: [String] {
        [
            "--tls-cert-file", certificate, "--tls-key-file", key, "--tls-ca-cert-file",
            authorities,
            "--tls-auth-clients", clients.rawValue, "--tls-optional=\(isOptional)",
        ] + (revocations.map { ["--tls-crl-file", $0] } ?? [])
    }

    /// What the files hold; ends the process if that is of no use.
    static func credentials(_ options: TLSSettings?) -> TLSCredentials? {
        do throws(TLSError) {
            return if let options {
                try TLSCredentials(options.files, isOptional: options.isOptional)
            } else { nil }
        } catch {
            KVD.fail(.badConfiguration, "cannot enable TLS: \(error)")
        }
    }
}
