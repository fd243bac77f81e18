// SPDX-License-Identifier: Apache-2.0

/// Counts the live bytes in each value file of the current state, and chooses the files to compact.
struct ValueLedger {
    private struct File {
        let number: UInt32
        var size: Int
        /// The size of the file's values that the state refers to. A value that is retained twice counts twice.
        var liveBytes: Int = 0
        var isBeingCompacted: Bool = false

        /// The size of the file's live values, capped at the file's size because a value with several references counts
        /// more than once.
        var usedBytes: Int { min(liveBytes, size) }
    }

    /// The value files of the current state, sorted by number.
    private var files: [File] = []
    private(set) var fileBytes: Int = 0
    private(set) var liveBytes: Int = 0
    /// The total size of the value files without a live value. Only a new snapshot frees them.
    private(set) var emptyFileBytes: Int = 0

    /// If there are more undersized value files than this, compaction merges them.
    private static var maximumSmallFiles: Int { 64 }

    private func index(of number: UInt32) -> Int? {
        let low: Int = partitionPoint(count: files.count) { files[$0].number < number }
        return low < files.count && files[low].number == number ? low : nil
    }

    func hasLiveValues(in number: UInt32) -> Bool {
        index(of: number).map { files[$0].liveBytes > 0 } ?? false
    }

    /// Whether a value file is still tracked, but the state no longer refers to any value in it.
    func isEmptyFile(_ number: UInt32) -> Bool {
        index(of: number).map { files[$0].liveBytes == 0 } ?? false
    }

    /// Whether there is a completely written value file with no live value, which the next snapshot would allow to be
    /// deleted.
    func hasEmptyFile(except isUnfinished: (UInt32) -> Bool) -> Bool {
        emptyFileBytes > 0 && files.contains { $0.liveBytes == 0 && !isUnfinished($0.number) }
    }

    /// The size of the largest value file.
    /// - Complexity: O(files).
    var largestFileBytes: Int { files.reduce(0) { max($0, $1.size) } }

    func contains(_ address: ValueAddress) -> Bool {
        index(of: address.file).map { address.range.upperBound <= files[$0].size } ?? false
    }

    func isBeingCompacted(_ number: UInt32) -> Bool {
        index(of: number).map { files[$0].isBeingCompacted } ?? false
    }

    /// Adds to the size of the newest value file, or starts one with a higher number. The bytes are not live yet.
    mutating func grow(_ number: UInt32, by count: Int) {
        if files.last?.number != number { files.append(File(number: number, size: 0)) }
        files[files.count - 1].size += count
        fileBytes += count
        if files[files.count - 1].liveBytes == 0 { emptyFileBytes += count }
    }

    /// Updates the live bytes of a value's file when a reference to the value is added (1) or dropped (-1).
    mutating func count(_ address: ValueAddress, _ sign: Int) {
        guard let index = index(of: address.file) else {
            preconditionFailure("a value in file \(address.file), which is not in use")
        }
        let before: Int = files[index].liveBytes
        let after: Int = before + sign * Int(address.length)
        precondition(after >= 0, "a value in file \(address.file) was released twice")
        files[index].liveBytes = after
        liveBytes += after - before
        if before == 0 { emptyFileBytes -= files[index].size }
        if after == 0 { emptyFileBytes += files[index].size }
    }

    /// Forgets the files without a live value, and returns their numbers.
    mutating func removeEmptyFiles(except isUnfinished: (UInt32) -> Bool) -> [UInt32] {
        var removed: [UInt32] = []
        var bytes: Int = 0
        files.removeAll { file in
            guard file.liveBytes == 0, !isUnfinished(file.number) else { return false }
            removed.append(file.number)
            bytes += file.size
            return true
        }
        fileBytes -= bytes
        emptyFileBytes -= bytes
        return removed
    }

    /// Chooses the value files to compact, emptiest first. Their live values are to be copied.
    ///
    /// Compaction starts when dead bytes exceed 25 % of the live ones, and brings them down to 20 %.
    /// - Parameters:
    ///   - required: Files that are chosen in any case.
    ///   - smallestFile: The usual size of a file in a small data set.
    ///   - isShortOfSpace: If true, a file is chosen as soon as an eighth of it is dead.
    ///   - budget: The most live bytes that the chosen files may have, besides the required ones.
    ///   - isUnfinished: Tells which files cannot be chosen yet.
    /// - Returns: Whether any file was chosen.
    mutating func chooseFiles(
        required: [UInt32], smallestFile: Int, isShortOfSpace: Bool, budget: Int,
        except isUnfinished: (UInt32) -> Bool
    ) -> Bool {
        var candidates: [Int] = files.indices.filter {
            files[$0].liveBytes > 0 && !isUnfinished(files[$0].number)
        }
        var wanted: [Int] = []
        candidates.sort {
            files[$0].usedBytes * files[$1].size < files[$1].usedBytes * files[$0].size
        }
        var deadBytes: Int = candidates.reduce(0) { $0 + files[$1].size - files[$1].usedBytes }
        if isShortOfSpace {
            // The disk is nearly full, and compaction needs space for its copies. So choose nothing while there is a
            // value file without live values, because deleting that file frees space without copying.
            if !hasEmptyFile(except: isUnfinished) {
                wanted = candidates.filter { files[$0].usedBytes * 8 <= files[$0].size * 7 }
            }
        } else if deadBytes > max(liveBytes / 4, smallestFile) {
            for index in candidates where deadBytes > liveBytes / 5 {
                wanted.append(index)
                deadBytes -= files[index].size - files[index].usedBytes
            }
        }
        let small: [Int] = candidates.filter { files[$0].size < smallestFile / 4 }
        if small.count > Self.maximumSmallFiles { wanted += small }
        var chosen: [Int] = candidates.filter { required.contains(files[$0].number) }
        var left: Int = budget
        for index in wanted where files[index].usedBytes <= left {
            chosen.append(index)
            left -= files[index].usedBytes
        }
        for index in chosen { files[index].isBeingCompacted = true }
        return !chosen.isEmpty
    }

    mutating func endCompaction() {
        for index in files.indices { files[index].isBeingCompacted = false }
    }
}
