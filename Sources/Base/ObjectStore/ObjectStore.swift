// SPDX-License-Identifier: Apache-2.0

/// Immutable objects under keys. Every call blocks. A store is not thread-safe.
///
/// A key consists of names separated by `/`. A name is not empty, does not start with a dot, and
/// has no control characters. Do not use both `a` and `a/b` as keys.
package protocol ObjectStore: AnyObject {
    /// The URL of the store, for messages.
    var url: String { get }

    /// Checks that the store accepts writes and refuses to overwrite. Call it before you write.
    ///
    /// A directory store creates its root here, but not the root's parents.
    func prepareForWriting() throws(ObjectStoreError)

    /// Starts an object that is written in parts. It is invisible until the upload finishes.
    func beginUpload(_ key: String) throws(ObjectStoreError) -> any ObjectUpload

    /// Reads a range of an object. The result is shorter, or empty, if the object ends earlier.
    func get(_ key: String, range: Range<Int>) throws(ObjectStoreError) -> [UInt8]

    /// Lists the entries that start with a prefix, sorted by their UTF-8 bytes.
    /// - Parameters:
    ///   - prefix: Any start of a key. It does not have to end with `/`.
    ///   - startAfter: Only greater keys are returned. Pass the last key to get the next page.
    ///   - limit: The size of a page. Only the last page is shorter.
    ///   - delimited: Whether keys with a `/` after the prefix are grouped into common prefixes.
    func list(prefix: String, startAfter: String?, limit: Int, delimited: Bool)
        throws(ObjectStoreError) -> [ObjectEntry]

    /// Deletes objects in any order, and ignores missing ones. After an error, some may remain.
    func delete(_ keys: [String]) throws(ObjectStoreError)

    /// Removes the unfinished uploads of all writers, and returns their number.
    ///
    /// Choose an age that no running upload reaches, because a removed upload fails.
    @discardableResult
    func removeAbandonedUploads(olderThanSeconds: Int) throws(ObjectStoreError) -> Int
}

/// An object that is being written. An error aborts the upload.
package protocol ObjectUpload: AnyObject {
    /// Appends any number of bytes.
    func write(_ bytes: [UInt8]) throws(ObjectStoreError)

    /// Creates the object, with the guarantees of ``ObjectStore/put(_:_:)``.
    func finish() throws(ObjectStoreError)

    /// Tries to discard what was written. It does nothing if the upload has ended.
    func abort()
}

/// An object or a common prefix in a listing.
package struct ObjectEntry: Hashable, Sendable {
    /// The key, relative to the URL of the store. A common prefix ends with `/`.
    package let key: String
    /// The size in bytes, or 0 for a common prefix.
    package let size: Int

    package init(key: String, size: Int) {
        self.key = key
        self.size = size
    }

    package var isPrefix: Bool { key.hasSuffix("/") }
}

extension ObjectStore {
    /// Creates an object atomically and durably, or throws `exists`.
    ///
    /// After another error, the object may exist. A second call then throws `exists`.
    package func put(_ key: String, _ bytes: [UInt8]) throws(ObjectStoreError) {
        let upload: any ObjectUpload = try beginUpload(key)
        try upload.write(bytes)
        try upload.finish()
    }

    /// Reads a whole object, and fails if it has more than `limit` bytes.
    package func get(_ key: String, limit: Int = 256 << 20) throws(ObjectStoreError) -> [UInt8] {
        let bytes: [UInt8] = try get(key, range: 0..<min(limit, Int.max - 1) + 1)
        guard bytes.count <= limit else {
            throw .configuration("the object '\(key)' in \(url) is larger than \(limit) bytes")
        }
        return bytes
    }

    /// Lists all pages.
    package func listAll(prefix: String = "", delimited: Bool = false) throws(ObjectStoreError)
        -> [ObjectEntry]
    {
        try list(prefix: prefix, startAfter: nil, limit: Int.max, delimited: delimited)
    }
}
