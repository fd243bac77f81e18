// SPDX-License-Identifier: Apache-2.0

package import SwiftRaftHTTPClient

/// How to reach an S3 store. A setting takes precedence over its environment variables.
package struct ObjectStoreSettings: Sendable {
    /// Defaults to `AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL`, or the AWS endpoint of the region.
    package var endpoint: String?
    /// Defaults to `AWS_REGION`, `AWS_DEFAULT_REGION`, or `us-east-1` if there is an endpoint.
    package var region: String?
    /// Defaults to the keys in the environment, and then to `AWS_SHARED_CREDENTIALS_FILE`.
    package var credentialsFile: String?
    /// Defaults to `AWS_PROFILE`, or `default`.
    package var profile: String?
    /// Defaults to `AWS_CA_BUNDLE`, or the system's CAs.
    package var caFile: String?
    package var environment: [String: String]
    /// How often a request is sent before a temporary error is reported.
    package var attempts: Int = 5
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
}
