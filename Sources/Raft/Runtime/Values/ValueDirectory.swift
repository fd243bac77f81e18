// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The value files in a member's data directory, and the references to each. All of the member's
/// threads share it.
///
/// ```
/// values/0000000000000007.values    values, one after the other, without any framing
/// values/0000000000000007.suspect   an empty marker: a read of that file has failed
/// ```
/// Only a ``ValueAddress`` tells where a value starts and what its checksum is.
package final class ValueDirectory: Sendable {
    private struct State {
        var exists: Bool = false
        var nextNumber: UInt32 = 1
        /// The numbers of the value files that the current state machine uses.
        var inUse: Set<UInt32> = []
        /// For each value file, the number of open snapshot manifests that refer to it. Such a file is not deleted.
        var pins: [UInt32: Int] = [:]
        var suspects: [UInt32] = []
        /// The handles of open value files that no thread is reading, kept for later reads.
        var idle: [(number: UInt32, handle: FileHandle)] = []
        var maximumIdle: Int = 128
    }

    package static let name: String = "values"

    /// The settings for moving values to disk; nil if the member keeps its whole state in memory.
    /// It can then still read the value files of an earlier run.
    package let options: ValueOptions?
    let damage: DamageRegistry = DamageRegistry()
    private let fileSystem: any FileSystem
    private let state: Locked<State> = Locked(State())

    package init(_ fileSystem: any FileSystem, options: ValueOptions? = nil) {
        self.fileSystem = fileSystem
        self.options = options
    }

    deinit { closeIdleHandles() }

    package static func path(_ number: UInt32, ending: String = ".values") -> String {
        Storage.path(UInt64(number), in: name, ending: ending)
    }

    /// False if there has never been a value file.
    var exists: Bool { state.withLock { $0.exists } }

    /// The numbers of the value files of which a read has failed.
    var suspects: [UInt32] { state.withLock { $0.suspects } }

    /// Finds the existing value files before a state machine is loaded. The files of an earlier
    /// state machine no longer count as in use.
    package func open() throws(FileError) {
        let found: [(number: UInt32, isMarker: Bool)]? = try list()
        closeIdleHandles()
        state.withLock { state in
            state.inUse = []
            if found != nil { state.exists = true }
            for (number, isMarker) in found ?? [] {
                state.nextNumber = max(state.nextNumber, number + 1)
                if isMarker, !state.suspects.contains(number) { state.suspects.append(number) }
            }
        }
        damage.report(files: suspects)
    }

    private func list() throws(FileError) -> [(number: UInt32, isMarker: Bool)]? {
        let names: [String]
        do throws(FileError) { names = try fileSystem.list(Self.name) } catch {
            guard error.reason == .notFound else { throw error }
            return nil
        }
        return names.compactMap { name in
            let isMarker: Bool = name.hasSuffix(".suspect")
            guard let number = UInt32(name.prefix(16)), number < .max,
                isMarker || name.hasSuffix(".values")
            else { return nil }
            return (number, isMarker)
        }
    }

    // MARK: References to files

    /// Allocates the number of a new value file, and marks that file as used by the current state machine.
    func takeNumber() -> UInt32 {
        state.withLock { state in
            defer { state.nextNumber += 1 }
            state.exists = true
            state.inUse.insert(state.nextNumber)
            return state.nextNumber
        }
    }

    func use(_ numbers: [UInt32]) { state.withLock { $0.inUse.formUnion(numbers) } }

    func isInUse(_ number: UInt32) -> Bool { state.withLock { $0.inUse.contains(number) } }

    func stopUsing(_ numbers: [UInt32]) { state.withLock { $0.inUse.subtract(numbers) } }

    /// Changes the reference counts of value files, which keep them from being deleted while an open snapshot manifest
    /// refers to them. `change` is 1 when a manifest is opened, and -1 when it is closed.
    func pin(_ numbers: [UInt32], by change: Int) {
        state.withLock { state in
            for number in numbers {
                let count: Int = state.pins[number, default: 0] + change
                state.pins[number] = count == 0 ? nil : count
                // A manifest may refer to a value file that is missing from the directory. Its number must still not be
                // given to a new file.
                state.nextNumber = max(state.nextNumber, number &+ 1)
            }
        }
    }

    /// Deletes the value files that are not in `named`, not used by the current state machine, and
    /// not referred to by an open snapshot manifest.
    func removeAll(except named: Set<UInt32>) throws(FileError) {
        let garbage: [(number: UInt32, isMarker: Bool)] = (try list() ?? []).filter { number, _ in
            !named.contains(number)
                && state.withLock { !$0.inUse.contains(number) && $0.pins[number] == nil }
        }
        guard !garbage.isEmpty else { return }
        // Sync the snapshot directory first. Otherwise a power failure could bring back a removed
        // snapshot manifest without its value files.
        try fileSystem.createDirectory(SnapshotStore.directory)
        try fileSystem.syncDirectory(SnapshotStore.directory)
        closeIdleHandles()
        for (number, isMarker) in garbage {
            try fileSystem.remove(Self.path(number, ending: isMarker ? ".suspect" : ".values"))
            state.withLock { $0.suspects.removeAll { $0 == number } }
            if !isMarker { damage.forget(file: number) }
        }
    }

    // MARK: Reading

    /// Returns the size of a value file in bytes.
    /// - Throws: `.logDamaged` if it is missing, or `.inputOutput`.
    func size(of number: UInt32) throws(RaftError) -> Int {
        try withHandle(number) { handle throws(FileError) in try fileSystem.size(of: handle) }
    }

    /// Reads a value and verifies its checksum. If that fails twice, its file is marked as suspect of damage.
    /// - Throws: `.logDamaged` or `.inputOutput`.
    func read(_ address: ValueAddress) throws(RaftError) -> [UInt8] {
        if let bytes = try? readOnce(address) { return bytes }
        if let bytes = damage.patch(for: address) { return bytes }
        // Close the idle files before the second attempt, because the process may have run out of file descriptors.
        closeIdleHandles()
        do throws(RaftError) { return try readOnce(address) } catch {
            let isShort: Bool = (try? size(of: address.file)) ?? 0 < address.range.upperBound
            if isShort, !suspects.contains(address.file), isInUse(address.file) {
                damage.report(files: [address.file])
            }
            suspect(address.file)
            throw error
        }
    }

    /// Reads a value without waiting for the disk.
    /// - Returns: nil unless its file is open, and it is intact and in the page cache.
    func readIfCached(_ address: ValueAddress) -> [UInt8]? {
        guard let bulk = fileSystem as? any BulkFileSystem,
            let handle = takeIdleHandle(address.file)
        else { return nil }
        defer { keep(handle, of: address.file) }
        guard let bytes = bulk.readIfCached(handle, address.range), address.matches(bytes) else {
            return nil
        }
        return bytes
    }

    /// Tries to recover a damaged value locally. Returns it as it is on disk, or with one bit
    /// corrected, if it then matches the checksum in its address.
    func guess(_ address: ValueAddress) -> [UInt8]? {
        guard let bytes = try? readUnverified(address) else { return nil }
        return address.matches(bytes) ? bytes : address.correctingOneBit(of: bytes)
    }

    /// Reads a value, or some of its bytes, without verifying the checksum. The result is shorter
    /// if the file ends early.
    func readUnverified(_ address: ValueAddress, _ part: Range<Int>? = nil) throws(RaftError)
        -> [UInt8]
    {
        let part: Range<Int> = part ?? 0..<Int(address.length)
        var bytes: [UInt8] = []
        _ = try withHandle(address.file) { handle throws(FileError) in
            try fileSystem.read(
                handle, at: Int(address.offset) + part.lowerBound, count: part.count, into: &bytes)
        }
        return bytes
    }

    private func readOnce(_ address: ValueAddress) throws(RaftError) -> [UInt8] {
        let bytes: [UInt8] = try readUnverified(address)
        guard address.matches(bytes) else {
            throw .damage(
                Self.path(address.file), at: Int(address.offset),
                "the checksum of a value does not match")
        }
        return bytes
    }

    private func withHandle<Result>(
        _ number: UInt32, _ body: (FileHandle) throws(FileError) -> Result
    ) throws(RaftError) -> Result {
        let idle: FileHandle? = takeIdleHandle(number)
        var handle: FileHandle?
        do throws(FileError) {
            let open: FileHandle =
                if let idle { idle } else { try fileSystem.open(Self.path(number), .read) }
            handle = open
            let result: Result = try body(open)
            keep(open, of: number)
            return result
        } catch {
            if let handle { fileSystem.close(handle) }
            guard error.reason == .notFound else {
                throw RaftError(.inputOutput, error.description)
            }
            throw .damage(Self.path(number), at: 0, "it is missing")
        }
    }

    private func takeIdleHandle(_ number: UInt32) -> FileHandle? {
        state.withLock { state in
            guard let index = state.idle.lastIndex(where: { $0.number == number }) else {
                return nil
            }
            return state.idle.remove(at: index).handle
        }
    }

    private func keep(_ handle: FileHandle, of number: UInt32) {
        let oldest: FileHandle? = state.withLock { state in
            state.idle.append((number, handle))
            return state.idle.count > state.maximumIdle
                ? state.idle.removeFirst().handle : nil
        }
        if let oldest { fileSystem.close(oldest) }
    }

    /// Sets how many value files stay open while no thread reads them.
    func limitIdleHandles(to count: Int) {
        let isOver: Bool = state.withLock { state in
            state.maximumIdle = count
            return state.idle.count > count
        }
        if isOver { closeIdleHandles() }
    }

    func closeIdleHandles() {
        for (_, handle) in state.withLock({ exchange(&$0.idle, with: []) }) {
            fileSystem.close(handle)
        }
    }

    /// Marks a value file as possibly damaged. A marker file makes the next start verify it, even
    /// if this process ends first.
    private func suspect(_ number: UInt32) {
        let isNew: Bool = state.withLock { state in
            guard !state.suspects.contains(number) else { return false }
            state.suspects.append(number)
            return true
        }
        guard isNew,
            let marker = try? fileSystem.open(Self.path(number, ending: ".suspect"), .create)
        else { return }
        fileSystem.close(marker)
    }

    /// Removes the markers of possibly damaged value files, because no value in them is known to be damaged any more.
    func clearSuspects() {
        for number in state.withLock({ exchange(&$0.suspects, with: []) }) {
            try? fileSystem.remove(Self.path(number, ending: ".suspect"))
        }
    }

    // MARK: Writing

    /// Asks the file system how much space is free; nil if it does not tell.
    var freeBytes: Int? { fileSystem.space()?.freeBytes }

    /// Writes a repaired value over the damaged one. If it cannot be written and read back, the
    /// repaired value stays in memory.
    func rewrite(_ bytes: [UInt8], at address: ValueAddress) {
        guard isInUse(address.file) else { return }
        let path: String = Self.path(address.file)
        do {
            let existing: FileHandle? = try? fileSystem.open(path, .update)
            if existing == nil { try fileSystem.createDirectory(Self.name) }
            let file: FileHandle = try existing ?? fileSystem.open(path, .create)
            defer { fileSystem.close(file) }
            try fileSystem.write(file, at: Int(address.offset), bytes)
            try fileSystem.sync(file)
            if existing == nil {
                try fileSystem.syncDirectory(Self.name)
                closeIdleHandles()
            }
            _ = try readOnce(address)
            damage.setPatch(nil, for: address)
        } catch {
            damage.noteUnwritable(address.file)
        }
    }

    /// Writes chunks of values to their value files and syncs them. After an error, the same chunks
    /// can be written again.
    func write(_ chunks: [ValueChunk]) throws(FileError) {
        let createsFile: Bool = chunks.contains { $0.offset == 0 }
        if createsFile { try fileSystem.createDirectory(Self.name) }
        var rest: ArraySlice<ValueChunk> = chunks[...]
        while let first = rest.first {
            let path: String = Self.path(first.file)
            let file: FileHandle =
                first.offset == 0
                ? try fileSystem.replace(path) : try fileSystem.open(path, .update)
            defer { fileSystem.close(file) }
            while let chunk = rest.first, chunk.file == first.file {
                try fileSystem.write(file, at: chunk.offset, chunk.bytes)
                rest.removeFirst()
            }
            try fileSystem.sync(file)
        }
        guard createsFile else { return }
        try fileSystem.syncDirectory(Self.name)
        try fileSystem.syncDirectory("")
    }
}
