// SPDX-License-Identifier: Apache-2.0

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
