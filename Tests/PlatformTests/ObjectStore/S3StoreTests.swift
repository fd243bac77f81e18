// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import SwiftRaftHTTPClient
@testable import SwiftRaftObjectStore

@Suite struct S3StoreTests {
    private let started: ScriptedS3.Step = .result(
        "InitiateMultipartUpload", "<UploadId>u</UploadId>")
    private let completed: ScriptedS3.Step = .result("CompleteMultipartUpload")

    private func page(_ keys: [String], next: String? = nil) -> ScriptedS3.Step {
        .result(
            "ListBucket",
            "<EncodingType>url</EncodingType><IsTruncated>\(next != nil)</IsTruncated>"
                + "<NextContinuationToken>\(next ?? "")</NextContinuationToken>"
                + keys.map { "<Contents><Key>p/\($0)</Key><Size>3</Size></Contents>" }.joined())
    }

    private func upload(to server: ScriptedS3) throws {
        let upload = S3Upload("k", client: try server.store().client, firstPartSize: 2)
        try upload.write([1, 2, 3])
        try upload.finish()
    }

    @Test func retriesAreBoundedAndBackOff() {
        let server = ScriptedS3(
            .error(503, "SlowDown"), .error(409, "ConditionalRequestConflict"), .failure(.timeout))
        #expect(throws: ObjectStoreError.self) { try server.store().put("k", [1]) }
        #expect(server.requests.map { $0.headers["if-none-match"] } == ["*", "*", "*"])
        #expect(server.pauses.count == 2 && server.pauses[0] <= 100 && server.pauses[1] >= 100)
    }

    @Test func aRetriedPutRecognizesOnlyItsOwnObject() throws {
        try ScriptedS3(.failure(.timeout), .reply(412), .ownMetadata).store().put("k", [1])
        #expect(throws: ObjectStoreError.exists(key: "k")) {
            try ScriptedS3(.failure(.timeout), .reply(412), .reply(200)).store().put("k", [1])
        }
    }

    @Test func aServerThatIgnoresTheConditionIsDetected() {
        let single = ScriptedS3(.reply(200), .reply(200))
        #expect(configurationError { try single.store().prepareForWriting() }.contains("on PUT"))
        let parts = ScriptedS3(
            .reply(412), started, .reply(200), completed, started, .reply(200), completed)
        #expect(configurationError { try parts.store().prepareForWriting() }.contains("multipart"))
    }

    @Test func anErrorInsideASuccessfulCompletionIsRetried() throws {
        let server = ScriptedS3(
            started, .reply(200), .reply(200), .error(200, "InternalError"), .reply(200, "  "),
            completed)
        try upload(to: server)
        #expect(server.requests.count == 6)
        #expect(server.requests[1...2].map(\.body) == [[1, 2], [3]])
    }

    @Test func aCompletionMayBeNamedAsAResponse() throws {
        try upload(
            to: ScriptedS3(
                started, .reply(200), .reply(200), .reply(200, "<CompleteMultipartUploadResponse/>")
            ))
    }

    @Test func aCompletionWhoseResponseWasLostSucceeds() throws {
        try upload(
            to: ScriptedS3(
                started, .reply(200), .reply(200), .failure(.timeout), .error(404, "NoSuchUpload"),
                .ownMetadata))
    }

    @Test func anUploadToAnExistingKeyIsAborted() {
        let server = ScriptedS3(started, .reply(200), .reply(200), .reply(412), .reply(204))
        #expect(throws: ObjectStoreError.exists(key: "k")) { try upload(to: server) }
        #expect(server.requests.last?.method == "DELETE")
    }

    @Test func partsGrowToHoldFiveTebibytes() {
        let sizes: [Int] = (0..<S3Upload.maximumParts).map {
            S3Upload.partSize(index: $0, first: 8 << 20)
        }
        #expect(sizes.reduce(0, +) > 5 << 40)
        #expect(sizes.max() == 4 << 30)
    }

    @Test func aListingContinuesAfterAnEmptyPage() throws {
        let server = ScriptedS3(
            page(["", ".write-probe", "a+b%2B"], next: "x="), page([], next: "y"), page(["c"]))
        #expect(try server.store().listAll().map(\.key) == ["a b+", "c"])
        #expect(server.requests[1].target.contains("continuation-token=x%3D"))
    }

    @Test func aListingThatLoopsOrIsUnsortedFails() {
        for second in [page([], next: "x"), page(["a"])] {
            #expect(throws: ObjectStoreError.self) {
                try ScriptedS3(page(["b"], next: "x"), second).store().listAll()
            }
        }
    }

    @Test func aReadReturnsOnlyTheRequestedRange() throws {
        let store = try ScriptedS3(
            .reply(200, "abc"), .reply(416), .reply(206, "a", ["content-range": "bytes 0-0/3"]),
            .error(404, "NoSuchKey")
        ).store()
        #expect(try store.get("k", range: 1..<2) == [98])
        #expect(try store.get("k", range: 5..<6).isEmpty)
        #expect(throws: ObjectStoreError.self) { try store.get("k", range: 1..<2) }
        #expect(throws: ObjectStoreError.notFound(key: "k")) { try store.get("k") }
    }

    @Test func aBatchDeleteReportsAFailedKey() {
        let server = ScriptedS3(.result("Delete", "<Error><Code>AccessDenied</Code></Error>"))
        #expect(configurationError { try server.store().delete(["a", "b"]) }.contains("denied"))
    }

    @Test func keysAreDeletedSinglyWithoutBatchSupport() throws {
        let server = ScriptedS3(.reply(501), .reply(204), .reply(204))
        try server.store().delete(["a", "b"])
        #expect(server.requests.map(\.target) == ["/b?delete=", "/b/p/a", "/b/p/b"])
    }

    @Test func cleanupKeepsRecentUploadsAndThoseOfOtherPrefixes() throws {
        func entry(_ key: String, _ year: Int) -> String {
            "<Upload><Key>\(key)</Key><UploadId>u</UploadId><Initiated>\(year)-01-01T00:00:00Z</Initiated></Upload>"
        }
        let more: String = "<IsTruncated>true</IsTruncated><NextKeyMarker>m</NextKeyMarker>"
        let server = ScriptedS3(
            .result("ListMultipartUploads", entry("p/new", 9999) + more),
            .result("ListMultipartUploads", entry("p/old", 2001) + entry("p2/old", 2001)),
            .reply(204))
        #expect(try server.store().removeAbandonedUploads(olderThanSeconds: 60) == 1)
        #expect(server.requests.last?.target == "/b/p/old?uploadId=u")
    }

    @Test(arguments: [
        ("InvalidAccessKeyId", "key ID"), ("SignatureDoesNotMatch", "secret access key"),
        ("NoSuchBucket", "bucket 'b'"),
        ("RequestTimeTooSkewed", "clocks"), ("ExpiredToken", "session token"),
        ("AuthorizationHeaderMalformed", "to 'eu-west-1'"),
    ])
    func anErrorNamesItsCauseWithoutSecrets(code: String, cause: String) {
        let server = ScriptedS3(
            .error(400, code, "<Region>eu-west-1</Region><Message>SECRET\n&#27;TOKEN</Message>"))
        let message: String = configurationError { try server.store().get("k") }
        #expect(message.contains(cause) && message.hasSuffix("[redacted]??[redacted])"))
    }
}
