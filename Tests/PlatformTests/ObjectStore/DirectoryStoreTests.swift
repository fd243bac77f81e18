// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import Testing

@testable import SwiftRaftObjectStore

@Suite struct DirectoryStoreTests {
    private func withStore(_ body: @escaping @Sendable (any ObjectStore, String) throws -> Void)
        async throws
    {
        try await onThread {
            try withTemporaryDirectory { try body(openObjectStore(url: "file://\($0)"), $0) }
        }
    }

    @Test func theFirstWriterToFinishWins() async throws {
        try await withStore { store, root in
            let upload: any ObjectUpload = try store.beginUpload("a/k")
            try upload.write([9])
            #expect(throws: ObjectStoreError.notFound(key: "a/k")) { try store.get("a/k") }
            try store.put("a/k", [1, 2, 3])
            #expect(throws: ObjectStoreError.exists(key: "a/k")) { try upload.finish() }
            #expect(try store.get("a/k", range: 1..<9) == [2, 3])
            #expect(try Files.list(root + "/.uploads").isEmpty)
            try store.delete(["a/k", "b/missing"])
            #expect(!Files.exists(root + "/a"))
        }
    }

    @Test func pagesAreSortedByTheBytesOfWholeKeys() async throws {
        try await withStore { store, root in
            let keys: [String] = ["a-", "a/b/c", "a/c", "a0", "b"]
            for key in keys { try store.put(key, [1]) }
            try Files.makeDirectory(root + "/empty")
            for (index, key) in keys.enumerated() {
                let page = try store.list(prefix: "", startAfter: key, limit: 2, delimited: false)
                #expect(page.map(\.key) == Array(keys.dropFirst(index + 1).prefix(2)))
            }
            #expect(try store.listAll(delimited: true).map(\.key) == ["a-", "a/", "a0", "b"])
            #expect(try store.listAll(prefix: "a/b") == [ObjectEntry(key: "a/b/c", size: 1)])
        }
    }

    @Test func onlyPreparingCreatesTheRootAndNeverItsParents() async throws {
        try await withStore { _, root in
            #expect(
                configurationError {
                    try openObjectStore(url: "file://\(root)/a/b").prepareForWriting()
                }.contains("parent"))
            let store: any ObjectStore = try openObjectStore(url: "file://\(root)/a")
            #expect(configurationError { try store.put("k", []) }.contains("does not exist"))
            #expect(configurationError { try store.listAll() }.contains("does not exist"))
            try store.prepareForWriting()
            #expect(try store.listAll().isEmpty)
            for key in ["", "../k", "/k", "a//b", "a\0"] {
                #expect(configurationError { try store.put(key, []) }.contains("invalid"))
            }
        }
    }

    @Test func cleanupRemovesOnlyOldUploads() async throws {
        try await withStore { store, _ in
            let upload: any ObjectUpload = try store.beginUpload("k")
            #expect(try store.removeAbandonedUploads(olderThanSeconds: 3600) == 0)
            #expect(try store.removeAbandonedUploads(olderThanSeconds: 0) == 1)
            #expect(throws: ObjectStoreError.self) { try upload.finish() }
        }
    }
}
