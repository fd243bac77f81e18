// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTPClient
internal import SwiftRaftPlatform

/// Opens `file:///DIR` or `s3://BUCKET/PREFIX`. The path is literal, without percent-decoding.
///
/// It checks the settings and reads their files. It contacts no server and creates nothing.
package func openObjectStore(url: String, settings: ObjectStoreSettings = ObjectStoreSettings())
    throws(ObjectStoreError) -> any ObjectStore
{
    if url.hasPrefix("file:///"), !url.utf8.contains(0) {
        return DirectoryStore(
            root: "/" + url.dropFirst(8).split(separator: "/").joined(separator: "/"))
    }
    guard url.hasPrefix("s3://") else {
        // The message omits the URL, which could contain a password.
        throw .configuration(
            "invalid store URL: expected file:///ABSOLUTE/DIRECTORY or s3://BUCKET/PREFIX")
    }
    let location: S3Location = try S3Location(url: url, settings: settings)
    let credentials: CredentialSource = try CredentialSource(settings)
    _ = try credentials.load()
    let tls: TLSFiles = TLSFiles(authorities: settings.caFile ?? settings.variable("AWS_CA_BUNDLE"))
    do {
        let http: HTTPClient = try HTTPClient(
            endpoint: location.endpoint, tls: tls, timeouts: settings.timeouts)
        return S3Store(
            S3Client(
                location: location, credentials: credentials, transport: http,
                attempts: settings.attempts))
    } catch { throw .configuration("cannot open \(location.url): \(error); check the CA file") }
}

extension ObjectStoreSettings {
    /// The first of these variables that is not blank, without surrounding white space.
    func variable(_ names: String...) -> String? {
        names.map { String(environment[$0, default: ""][...].withoutBlankEnds) }.first {
            !$0.isEmpty
        }
    }
}
