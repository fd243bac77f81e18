// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTPClient

/// The server, bucket and key prefix of an S3 store.
struct S3Location {
    let endpoint: HTTPEndpoint
    let region: String
    let bucket: String
    /// The start of every key. It is empty or ends with `/`.
    let prefix: String
    private let isVirtualHosted: Bool

    init(url: String, settings: ObjectStoreSettings) throws(ObjectStoreError) {
        // The messages omit invalid URLs, which could contain a password.
        let rest: Substring = url.dropFirst("s3://".count)
        bucket = String(rest.prefix { $0 != "/" })
        guard Self.isName(bucket, punctuation: ".-_"), bucket.first != ".", !rest.contains("?")
        else {
            throw .configuration(
                "invalid S3 URL: expected s3://BUCKET/PREFIX, without credentials, a port or a query"
            )
        }
        prefix = rest.split(separator: "/").dropFirst().map { "\($0)/" }.joined()
        try ObjectKey.check(prefix: prefix)

        let profile: AWSProfile = AWSProfile(settings)
        // A profile's endpoint must not redirect a store whose region is given explicitly.
        let given: String? =
            settings.endpoint ?? settings.variable("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL")
        let custom: String? =
            given ?? (settings.explicitRegion == nil ? profile["endpoint_url"] : nil)
        // With its own endpoint and keys, a store has nothing to do with the profile.
        let hasKeys: Bool =
            settings.credentialsFile ?? settings.variable("AWS_ACCESS_KEY_ID") != nil
        let named: String? =
            settings.explicitRegion ?? (given != nil && hasKeys ? nil : profile["region"])
        guard custom != nil || named != nil else {
            throw .configuration(
                "no endpoint or region for s3://\(bucket); set the region (AWS_REGION) for AWS, "
                    + "or the endpoint (AWS_ENDPOINT_URL) for another server")
        }
        region = named ?? "us-east-1"
        let domain: String = try Self.domain(of: region)
        // The wildcard certificate of AWS does not match a bucket name with dots.
        isVirtualHosted =
            custom == nil && Self.isName(bucket, punctuation: "-") && bucket == bucket.lowercased()
        let host: String = (isVirtualHosted ? "\(bucket)." : "") + "s3.\(domain)"
        guard let endpoint = HTTPEndpoint(url: custom ?? "https://\(host)") else {
            throw .configuration(
                "invalid S3 endpoint: expected https://HOST[:PORT] or http://HOST[:PORT], without credentials or a path"
            )
        }
        self.endpoint = endpoint
    }

    var url: String { String("s3://\(bucket)/\(prefix)".dropLast()) }

    /// The request path of an object, or of the bucket for nil.
    func path(of key: String?) -> String {
        let parts: [String?] = [isVirtualHosted ? nil : bucket, key.map { prefix + $0 }]
        return "/" + parts.compactMap { $0 }.joined(separator: "/")
    }

    /// Removes the prefix from a key of the bucket. Returns nil for a key outside the store.
    func relativeKey(_ key: String) -> String? {
        guard key.utf8.starts(with: prefix.utf8) else { return nil }
        return String(decoding: key.utf8.dropFirst(prefix.utf8.count), as: UTF8.self)
    }

    /// The domain of a region's services on AWS.
    static func domain(of region: String) throws(ObjectStoreError) -> String {
        guard isName(region, punctuation: "-_") else {
            throw .configuration(
                "invalid region '\(region.sanitized)': expected a name such as eu-west-1")
        }
        return region + (region.hasPrefix("cn-") ? ".amazonaws.com.cn" : ".amazonaws.com")
    }

    private static func isName(_ text: String, punctuation: String) -> Bool {
        !text.isEmpty
            && text.allSatisfy {
                $0.isASCII && ($0.isLetter || $0.isNumber || punctuation.contains($0))
            }
    }
}
