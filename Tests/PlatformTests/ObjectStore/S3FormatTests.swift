// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import SwiftRaftSupport
import Testing

@testable import SwiftRaftHTTPClient
@testable import SwiftRaftObjectStore

@Suite struct S3FormatTests {
    /// The examples of "Signature Calculations for the Authorization Header" in the S3 API reference.
    @Test func signaturesMatchTheExamplesOfAWS() {
        let signer = SignatureV4(
            credentials: S3Credentials(
                keyID: "AKIAIOSFODNN7EXAMPLE", secret: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"),
            region: "us-east-1", host: "examplebucket.s3.amazonaws.com",
            time: Timestamp(milliseconds: 1_369_353_600_000))
        let examples: [(S3Request, String, Substring)] = [
            (
                S3Request(method: "GET", headers: ["range": "bytes=0-9"]), "/test.txt",
                "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"
            ),
            (
                S3Request(
                    method: "PUT",
                    headers: [
                        "date": "Fri, 24 May 2013 00:00:00 GMT",
                        "x-amz-storage-class": "REDUCED_REDUNDANCY",
                    ], body: Array("Welcome to Amazon S3.".utf8)), "/test$file.text",
                "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"
            ),
            (
                S3Request(method: "GET", query: ["lifecycle": ""]), "/",
                "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"
            ),
            (
                S3Request(method: "GET", query: ["max-keys": "2", "prefix": "J"]), "/",
                "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"
            ),
        ]
        for (request, path, signature) in examples {
            #expect(
                signer.sign(request, path: path).headers["authorization"]?.suffix(64) == signature)
        }
    }

    @Test func aChecksumIsEncodedAsBase64() {
        #expect(Digest(of: []).base64 == "47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=")
    }

    @Test func md5MatchesItsSpecification() {
        let examples: [String: String] = [
            "": "1B2M2Y8AsgTpgAmY7PhCfg==", "abc": "kAFQmDzST7DWlj99KOF/cg==",
            String(repeating: "1234567890", count: 8): "V+30oivjyVWsSdouIQe2eg==",
        ]
        for (text, hash) in examples { #expect(Base64.encode(MD5.hash(Array(text.utf8))) == hash) }
    }

    @Test func onlyCompleteXMLIsParsed() {
        let bytes: [UInt8] = Array(
            "<?xml version='1.0'?>\n<a x='y'><b>&lt;&#34;&#xe9;</b><c/></a>".utf8)
        #expect(XMLNode.parse(bytes)?.children.map(\.text) == ["<\"é", ""])
        for count in bytes.indices { #expect(XMLNode.parse(Array(bytes[..<count])) == nil) }
        for text in ["<a></b>", "</a>", "<a>&x;</a>", "<!DOCTYPE a><a/>", "<a>&#xd800;</a>"] {
            #expect(XMLNode.parse(Array(text.utf8)) == nil)
        }
    }

    @Test func onlyPlainBucketNamesOnAWSAreVirtualHosted() throws {
        func address(_ url: String, _ environment: [String: String]) throws -> String {
            let location = try S3Location(url: url, settings: .init(environment: environment))
            return "\(location.endpoint)\(location.path(of: "k"))"
        }
        #expect(try address("s3://b/p/", ["AWS_REGION": "r"]) == "https://b.s3.r.amazonaws.com/p/k")
        #expect(
            try address("s3://a.b", ["AWS_DEFAULT_REGION": "r"])
                == "https://s3.r.amazonaws.com/a.b/k")
        #expect(
            try address(
                "s3://b",
                ["AWS_ENDPOINT_URL": "http://x", "AWS_ENDPOINT_URL_S3": "http://[::1]:9/"])
                == "http://[::1]:9/b/k")
        #expect(configurationError { try address("s3://b", [:]) }.contains("no endpoint or region"))
        #expect(
            configurationError { try address("s3://b", ["AWS_REGION": "x.y/"]) }.contains(
                "invalid region"))
        #expect(configurationError { try address("s3://u:pw@b", [:]) }.contains("invalid S3 URL"))
    }

    @Test func aCredentialsFileIsReadAgainAfterAChange() throws {
        try withTemporaryDirectory { directory in
            let path: String = directory + "/credentials"
            let source = try CredentialSource(
                .init(
                    credentialsFile: path,
                    environment: ["AWS_PROFILE": "x", "AWS_ACCESS_KEY_ID": "unused"]))
            let file: FileDescriptor = try Files.open(path, [.write, .create])
            defer { file.close() }
            #expect(configurationError { try source.load() }.contains("[x]"))
            for secret in ["a/b=", "c+d="] {
                let text: String =
                    "\u{feff}[x]\r\naws_access_key_id = id # note\r\naws_secret_access_key=\"\(secret)\"\r\n"
                    + "#aws_session_token=old\r\n[default]\r\naws_session_token=other"
                try Files.pwrite(file, Array(text.utf8), at: 0)
                #expect(try source.load() == S3Credentials(keyID: "id", secret: secret))
            }
        }
    }
}
