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
        guard settings.encryption == nil, settings.kmsKeyID == nil else {
            throw .configuration("server-side encryption requires an s3:// URL")
        }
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
    try credentials.checkFiles()
    let encryption: ServerSideEncryption = try ServerSideEncryption(settings)
    let proxy: HTTPProxy? = try settings.proxy(for: location.endpoint)
    do {
        let http: HTTPClient = try HTTPClient(
            endpoint: location.endpoint, tls: TLSFiles(authorities: settings.authorities),
            timeouts: settings.timeouts, proxy: proxy)
        return S3Store(
            S3Client(
                location: location, credentials: credentials, transport: http,
                attempts: settings.attempts, retryPeriod: settings.retryPeriod,
                encryption: encryption))
    } catch { throw .configuration("cannot open \(location.url): \(error); check the CA file") }
}
