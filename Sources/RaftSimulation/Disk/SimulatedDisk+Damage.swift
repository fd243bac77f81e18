// SPDX-License-Identifier: Apache-2.0

// Silent corruption of stored data, and access to the durable contents of files.
extension SimulatedDisk {
    /// Returns the contents of a file that are certain to survive a power failure now.
    ///
    /// The result is `nil` if the file itself might not survive.
    public func durableImage(_ path: String) -> [UInt8]? {
        durableFile(path)?.durable
    }

    /// Returns the file that a path would refer to after a power failure.
    func durableFile(_ path: String) -> SimulatedFile? {
        durableNumber(path).map { state.files[$0] }
    }

    /// Returns the contents of a file as a process sees them, or `nil` if there is no such file.
    public func visibleImage(_ path: String) -> [UInt8]? {
        guard case .file(let number)? = state.entry(path) else { return nil }
        return state.files[number].visible
    }

    /// Returns the sorted names in a directory that refer to the same file now and after a power failure.
    func settledNames(in directory: String) -> [String] {
        guard let names = state.directories[directory] else { return [] }
        return names.durable.keys.sorted().filter { names.durable[$0] == names.visible[$0] }
    }

    /// Whether a file has changes that no sync has covered.
    func isWaitingForSync(_ path: String) -> Bool {
        guard case .file(let number)? = state.entry(path) else { return false }
        return !state.files[number].pending.isEmpty
    }

    /// Flips one bit of a file, on the disk and in the cache.
    /// - Parameters:
    ///   - path: The path of an existing file.
    ///   - offset: The offset of the byte.
    ///   - bit: The bit to flip, from 0 to 7.
    public func flipBit(_ path: String, at offset: Int, bit: Int = 0) {
        mutate(path) { bytes in
            if offset < bytes.count { bytes[offset] ^= 1 << UInt8(bit) }
        }
    }

    /// Silently overwrites part of a file, on the disk and in the cache.
    /// - Parameters:
    ///   - path: The path of an existing file.
    ///   - offset: The byte offset at which to write.
    ///   - bytes: The new contents.
    public func overwrite(_ path: String, at offset: Int, with bytes: [UInt8]) {
        mutate(path) { SimulatedFile.apply(.write(offset: offset, bytes), to: &$0) }
    }

    /// Silently truncates a file, on the disk and in the cache.
    /// - Parameters:
    ///   - path: The path of an existing file.
    ///   - size: The new size in bytes.
    public func cut(_ path: String, to size: Int) {
        mutate(path) { SimulatedFile.apply(.truncate(size), to: &$0) }
    }

    /// Simulates a lost write by replacing synced data on the disk with zeros.
    ///
    /// The cache hides the loss until ``dropCaches()`` or ``crash(_:random:)``.
    /// - Parameters:
    ///   - path: The path of an existing file.
    ///   - range: The byte range of the write.
    public func loseWrite(_ path: String, _ range: Range<Int>) {
        guard let number = durableNumber(path) else { return }
        state.hidesSomething = true
        let zeros = [UInt8](repeating: 0, count: range.count)
        SimulatedFile.apply(
            .write(offset: range.lowerBound, zeros), to: &state.files[number].durable)
    }

    /// Simulates a misdirected write by moving data elsewhere and leaving zeros in its place.
    ///
    /// The cache hides both changes until ``dropCaches()`` or ``crash(_:random:)``.
    /// - Parameters:
    ///   - path: The file that the write was meant for.
    ///   - range: The byte range of the write, all of which must be durable.
    ///   - place: The file and offset that receive the data instead.
    public func misdirectWrite(
        _ path: String, _ range: Range<Int>, to place: (path: String, offset: Int)
    ) {
        guard let number = durableNumber(path), let other = durableNumber(place.path) else {
            return
        }
        let bytes = Array(state.files[number].durable[range])
        loseWrite(path, range)
        SimulatedFile.apply(
            .write(offset: place.offset, bytes), to: &state.files[other].durable)
    }

    /// Makes reads of a byte range fail until the range is written again.
    /// - Parameters:
    ///   - path: The path of an existing file.
    ///   - range: The byte range to make unreadable.
    public func makeUnreadable(_ path: String, _ range: Range<Int>) {
        guard case .file(let number)? = state.entry(path) else { return }
        state.files[number].unreadable.append(range)
    }

    private func durableNumber(_ path: String) -> Int? {
        let (directory, name) = SimulatedDiskState.split(path)
        guard case .file(let number)? = state.directories[directory]?.durable[name] else {
            return nil
        }
        return number
    }

    private func mutate(_ path: String, _ body: (inout [UInt8]) -> Void) {
        guard case .file(let number)? = state.entry(path) else {
            preconditionFailure("no file \(path) on the simulated disk")
        }
        body(&state.files[number].durable)
        body(&state.files[number].visible)
    }
}
