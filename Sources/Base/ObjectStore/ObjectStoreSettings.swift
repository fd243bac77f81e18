// SPDX-License-Identifier: Apache-2.0

package import SwiftRaftHTTPClient
internal import SwiftRaftPlatform

/// How to reach an S3 store. A setting takes precedence over its environment variables.
package struct ObjectStoreSettings: Sendable {
    /// Defaults to `AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL`, or the AWS endpoint of the region.
    package var endpoint: String?
    /// Defaults to `AWS_REGION`, `AWS_DEFAULT_REGION`, the profile's region, or `us-east-1` if there is an endpoint.
    package var region: String?
    /// Defaults to the other sources of `CredentialSource`.
    package var credentialsFile: String?
    /// Defaults to `AWS_PROFILE`, or `default`.
    package var profile: String?
    /// Defaults to `AWS_CA_BUNDLE`, or the system's CAs.
    package var caFile: String?
    /// The URL of an HTTP proxy, or `env` for that of `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`. Defaults to none.
    package var proxy: String?
    /// The server-side encryption of new objects: `AES256`, `aws:kms` or `aws:kms:dsse`.
    package var encryption: String?
    /// It implies `aws:kms`.
    package var kmsKeyID: String?
    package var environment: [String: String]
    /// How often a request is sent before a temporary error is reported.
    package var attempts: Int = 5
    /// Set it to keep trying after those attempts.
    package var retryPeriod: RetryPeriod?
    package var timeouts: HTTPClient.Timeouts = HTTPClient.Timeouts()

    package init(
        endpoint: String? = nil, region: String? = nil, credentialsFile: String? = nil,
        profile: String? = nil, caFile: String? = nil, environment: [String: String] = [:]
    ) {
        self.endpoint = endpoint
        self.region = region
        self.credentialsFile = credentialsFile
        self.profile = profile
        self.caFile = caFile
        self.environment = environment
    }

    var explicitRegion: String? { region ?? variable("AWS_REGION", "AWS_DEFAULT_REGION") }
    var authorities: String? { caFile ?? variable("AWS_CA_BUNDLE") }

    /// The first of these variables that is not blank, without surrounding white space.
    func variable(_ names: String...) -> String? {
        names.map { String(environment[$0, default: ""][...].withoutBlankEnds) }.first {
            !$0.isEmpty
        }
    }

    /// - Returns: nil to connect directly.
    func proxy(for server: HTTPEndpoint) throws(ObjectStoreError) -> HTTPProxy? {
        var url: String? = proxy
        if url == "env" {
            guard !HTTPProxy.isBypassed(server, by: variable("no_proxy", "NO_PROXY") ?? "") else {
                return nil
            }
            url =
                server.usesTLS
                ? variable("https_proxy", "HTTPS_PROXY") : variable("http_proxy", "HTTP_PROXY")
        }
        guard let url else { return nil }
        guard let parsed = HTTPProxy(url: url) else {
            // The message omits the URL, which could contain a password.
            throw .configuration("invalid proxy URL: expected http://[USER:PASSWORD@]HOST:PORT")
        }
        return parsed
    }
}

/// How long one request is repeated while it fails with temporary errors.
package struct RetryPeriod: Sendable {
    let milliseconds: Int
    /// Gets the error when the usual attempts have failed.
    let announce: @Sendable (String) -> Void

    package init(milliseconds: Int, announce: @escaping @Sendable (String) -> Void) {
        (self.milliseconds, self.announce) = (milliseconds, announce)
    }
}
