// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// An access key. Messages omit even its ID, because users can swap the ID and the secret.
struct S3Credentials: Equatable, CustomStringConvertible {
    let keyID: String
    let secret: String
    var sessionToken: String?

    var description: String { "[redacted]" }

    /// Makes a text from the server safe to log.
    func redact(_ text: String) -> String {
        let secrets: [String] = [sessionToken ?? "", secret, keyID].filter { !$0.isEmpty }
        return secrets.reduce(text) { $0.replacing($1, with: description) }.sanitized
    }
}

/// Where the credentials come from. No source uses the network or runs a program.
enum CredentialSource: CustomStringConvertible {
    case environment(S3Credentials)
    case file(path: String, profile: String)

    init(_ settings: ObjectStoreSettings) throws(ObjectStoreError) {
        let keyID: String? = settings.variable("AWS_ACCESS_KEY_ID")
        let secret: String? = settings.variable("AWS_SECRET_ACCESS_KEY")
        if settings.credentialsFile == nil, keyID != nil || secret != nil {
            guard let keyID, let secret else {
                throw .configuration(
                    "only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set; set both")
            }
            self = .environment(
                S3Credentials(
                    keyID: keyID, secret: secret,
                    sessionToken: settings.variable("AWS_SESSION_TOKEN")))
            return
        }
        guard
            let path = settings.credentialsFile ?? settings.variable("AWS_SHARED_CREDENTIALS_FILE")
        else {
            throw .configuration(
                "no S3 credentials; give a credentials file, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
            )
        }
        self = .file(
            path: path, profile: settings.profile ?? settings.variable("AWS_PROFILE") ?? "default")
    }

    var description: String {
        switch self {
        case .environment: "the AWS environment variables"
        case .file(let path, let profile): "the profile [\(profile)] of \(path)"
        }
    }

    /// Returns the current credentials. A file is read each time, so a rotation applies at once.
    func load() throws(ObjectStoreError) -> S3Credentials {
        switch self {
        case .environment(let credentials): return credentials
        case .file(let path, let profile):
            let text: String
            do { text = TextFile.decode(try Files.readAll(path, limit: 1 << 20)).text } catch {
                throw .configuration("cannot read the credentials file: \(error)")
            }
            let values: [String: String] = Self.values(of: profile, in: text)
            guard let keyID = values["aws_access_key_id"],
                let secret = values["aws_secret_access_key"]
            else {
                throw .configuration(
                    "\(self) is missing or incomplete; it needs aws_access_key_id and aws_secret_access_key"
                )
            }
            return S3Credentials(
                keyID: keyID, secret: secret, sessionToken: values["aws_session_token"])
        }
    }

    /// Parses one section of an INI file. Lines before the first section belong to `default`.
    private static func values(of profile: String, in text: String) -> [String: String] {
        var values: [String: String] = [:]
        var isSelected: Bool = profile == "default"
        for line in text.split(whereSeparator: \.isNewline).map(\.withoutBlankEnds) {
            if line.first == "[" {
                let name: Substring = line.dropFirst().prefix { $0 != "]" }.withoutBlankEnds
                isSelected = name == profile || name == "profile \(profile)"
            } else if isSelected, let equals = line.firstIndex(of: "=") {
                var value: Substring = line[equals...].dropFirst().withoutBlankEnds
                for marker in [" #", " ;", "\t#", "\t;"] where value.insideQuotes == nil {
                    if let comment = value.firstRange(of: marker) {
                        value = value[..<comment.lowerBound].withoutBlankEnds
                    }
                }
                value = value.insideQuotes ?? value
                values[line[..<equals].withoutBlankEnds.lowercased()] =
                    value.isEmpty ? nil : String(value)
            }
        }
        return values
    }
}
