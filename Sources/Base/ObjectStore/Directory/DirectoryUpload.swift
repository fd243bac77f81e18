// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Writes a temporary file, syncs it, and links it to its key. The link fails if the key exists.
final class DirectoryUpload: ObjectUpload {
    private let store: DirectoryStore
    private let key: String
    private let temporary: String
    /// The temporary file, or nil after the upload has ended.
    private var file: FileDescriptor?
    private var size: Int = 0

    init(_ key: String, in store: DirectoryStore) throws(SystemError) {
        self.store = store
        self.key = key
        temporary = "\(store.staging)/\(SystemRandom.hexadecimal(byteCount: 16))"
        try Files.makeDirectory(store.staging)
        file = try Files.open(temporary, [.write, .create, .exclusive])
    }

    deinit { abort() }

    func write(_ bytes: [UInt8]) throws(ObjectStoreError) {
        guard let file else { throw .uploadEnded(key) }
        do { try Files.pwrite(file, bytes, at: size) } catch {
            abort()
            throw store.failure(error)
        }
        size += bytes.count
    }

    func finish() throws(ObjectStoreError) {
        guard let file else { throw .uploadEnded(key) }
        defer { abort() }
        let parents: [String] = ObjectKey.parents(of: key).map(store.path)
        let isCreated: Bool
        do {
            try Files.fsync(file)
            isCreated = try link(file, parents: parents, attempts: 4)
            // Existing names are synced too, because their creator may have crashed before its sync.
            for directory in parents.reversed() + [store.root] {
                try Files.syncDirectory(directory)
            }
        } catch { throw store.failure(error) }
        guard isCreated else { throw .exists(key: key) }
    }

    func abort() {
        guard let open = file.take() else { return }
        open.close()
        try? Files.unlink(temporary)
    }

    /// Returns false if another file has the key.
    private func link(_ file: FileDescriptor, parents: [String], attempts: Int) throws(SystemError)
        -> Bool
    {
        do {
            for directory in parents { try Files.makeDirectory(directory) }
            try Files.link(temporary, to: store.path(key))
            return true
        } catch {
            // NFS can report EEXIST when it retransmits a link that succeeded.
            if error.isAlreadyPresent { return Files.isNamed(file, store.path(key)) }
            // A concurrent delete can remove a parent while it is empty.
            guard error.isNotFound, attempts > 1 else { throw error }
            return try link(file, parents: parents, attempts: attempts - 1)
        }
    }
}
