// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import Testing

@testable import SwiftRaftHTTPClient
@testable import SwiftRaftObjectStore

/// These tests only build requests. None is sent.
@Suite struct CredentialTests {
    private let identity: [String: String] = [
        "AWS_WEB_IDENTITY_TOKEN_FILE": "/token", "AWS_ROLE_ARN": "role",
    ]

    private func sts(_ environment: [String: String]) throws -> String? {
        let settings = ObjectStoreSettings(environment: identity.merging(environment) { $1 })
        return try CredentialRequest.webIdentity(settings, AWSProfile(settings)).map {
            "\($0.endpoint)\($0.target)"
        }
    }

    private func container(_ name: String, _ value: String) throws -> String? {
        try CredentialRequest.container(
            .init(environment: ["AWS_CONTAINER_CREDENTIALS_\(name)_URI": value])
        )
        .map { "\($0.endpoint)\($0.target)" }
    }

    @Test func theVariablesOrTheRegionNameTheEndpointOfSTS() throws {
        #expect(try sts(["AWS_REGION": "eu-west-1"]) == "https://sts.eu-west-1.amazonaws.com/")
        #expect(try sts(["AWS_REGION": "cn-north-1"]) == "https://sts.cn-north-1.amazonaws.com.cn/")
        #expect(try sts(["AWS_REGION": "r", "AWS_ENDPOINT_URL": "http://a"]) == "http://a/")
        #expect(
            try sts(["AWS_ENDPOINT_URL": "http://a", "AWS_ENDPOINT_URL_STS": "http://b:1/sts"])
                == "http://b:1/sts")
        #expect(
            configurationError { try sts(["AWS_ENDPOINT_URL_S3": "http://a"]) }.contains(
                "no STS endpoint"))
        #expect(configurationError { try sts(["AWS_ROLE_ARN": ""]) }.contains("AWS_ROLE_ARN"))
    }

    @Test func plainHTTPGoesOnlyToLoopbackOrTheContainerAgents() throws {
        #expect(try container("RELATIVE", "/v2/x?y") == "http://169.254.170.2/v2/x?y")
        for url in [
            "http://169.254.170.23/v1", "http://[fd00:ec2::23]/v1", "http://127.1.2.3:8/",
            "https://a.example/",
        ] {
            #expect(try container("FULL", url) == url)
        }
        for url in [
            "http://a.example/", "http://127.0.0.1.example/", "http://169.254.169.254/",
            "ftp://localhost", "x",
        ] {
            #expect(!configurationError { try container("FULL", url) }.isEmpty)
        }
        #expect(!configurationError { try container("RELATIVE", ".example/") }.isEmpty)
    }

    @Test func withoutSettingsThereIsNoSource() {
        #expect(configurationError { try CredentialSource(.init()) }.hasPrefix("no S3 credentials"))
    }

    @Test func credentialsAreRenewedEarlyAndOutliveAFailedRenewal() throws {
        let request = try #require(
            try CredentialRequest.container(
                .init(environment: ["AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://localhost"])))
        let (minute, isDown) = (Locked<Int64>(0), Locked(false))
        let credentials = TemporaryCredentials(request, clock: { minute.withLock { $0 * 60_000 } })
        {
            () throws(ObjectStoreError) in
            guard !isDown.withLock({ $0 }) else { throw .temporary("down") }
            let now: Int64 = minute.withLock { $0 }
            return IssuedCredentials(
                keys: S3Credentials(keyID: "\(now)", secret: ""), expiry: (now + 60) * 60_000)
        }
        func key(at time: Int64) -> String? {
            minute.withLock { $0 = time }
            return try? credentials.current().keyID
        }
        #expect([0, 49, 51].map(key) == ["0", "0", "51"])
        isDown.withLock { $0 = true }
        #expect([105, 110, 112].map(key) == ["51", "51", nil])
        isDown.withLock { $0 = false }
        #expect(key(at: 113) == "113")
        credentials.requestRenewal()
        #expect(key(at: 114) == "114")
    }

    @Test func theProxyVariablesCountOnlyOnRequest() throws {
        var settings = ObjectStoreSettings(environment: [
            "HTTPS_PROXY": "http://u:p@proxy:3128",
            "NO_PROXY": ".internal, 10.0.0.0/8,store:9000,::1",
        ])
        func proxy(_ url: String) throws -> String? {
            try settings.proxy(for: try #require(HTTPEndpoint(url: url)))?.description
        }
        #expect(try proxy("https://a") == nil)
        settings.proxy = "env"
        for url in ["https://a", "https://notinternal", "https://11.0.0.1", "https://store"] {
            #expect(try proxy(url) == "http://proxy:3128")
        }
        for url in [
            "http://a", "https://s3.internal", "https://10.2.3.4", "https://store:9000",
            "https://[::1]",
        ] {
            #expect(try proxy(url) == nil)
        }
        settings.proxy = "socks5://u:secret@proxy"
        #expect(configurationError { try proxy("https://a") }.hasPrefix("invalid proxy URL"))
    }
}
