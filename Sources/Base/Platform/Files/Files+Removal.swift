// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX
internal import Synchronization

extension Files {
    /// A file that has lost its name, and the directory where that was.
    struct Unlinked {
        let file: FileDescriptor
        let directory: String
    }

    /// How much of a file's room is given back at once.
    static let releasedBytes = 1 << 20

    private static let returning = Atomic<Int>(0)

    /// About how many bytes of files that this process has removed are still to come back.
    public static var returningBytes: Int { returning.load(ordering: .relaxed) }

    private static let releaser = Worker<(Unlinked, size: Int)>(name: "file-releaser", capacity: 16)
    { batch in
        for (unlinked, size) in batch {
            defer { returning.subtract(size, ordering: .relaxed) }
            release(unlinked) { nanoseconds in
                usleep(UInt32(clamping: min(nanoseconds / 1000, 100_000)))
            }
        }
    }

    /// Removes a file's name; the room of a large one is given back bit by bit, by another thread.
    ///
    /// A file system that tells the disk of freed blocks (`discard`) holds up all syncs meanwhile, for about a millisecond a
    /// MiB. Where room is short, or many files wait already, all of it is given back at once. The portable back end
    /// always does that, because it cannot tell whether somebody still reads the file.
    public static func unlinkGradually(_ path: String) throws(SystemError) {
        guard let file = try? open(path, .write) else { return try unlink(path) }
        do throws(SystemError) { try unlink(path) } catch {
            file.close()
            throw error
        }
        let directory = parent(of: path) ?? "."
        guard let size = try? size(file), size > 2 * releasedBytes,
            let space = try? space(at: directory), space.freeBytes / 8 > size + returningBytes
        else { return file.close() }
        returning.add(size, ordering: .relaxed)
        if releaser.submit((Unlinked(file: file, directory: directory), size)) { return }
        returning.subtract(size, ordering: .relaxed)
        file.close()
    }

    /// Cuts a file down step by step, if nobody can ever see that, and closes it.
    /// - Parameter pause: Called after each step, with the nanoseconds that it took.
    static func release(_ unlinked: Unlinked, pause: (UInt64) -> Void) {
        let file = unlinked.file
        defer { file.close() }
        var status = stat()
        // A power cut must not bring the name back, with half of the file.
        guard (try? syncDirectory(unlinked.directory)) != nil,
            fstat(file.rawValue, &status) == 0, status.st_nlink == 0,
            BackEnd.isOnlyUser(of: file)
        else { return }
        for size in stride(from: Int(status.st_size) - releasedBytes, to: 0, by: -releasedBytes) {
            let start = SystemClock.monotonicNanoseconds()
            guard (try? ftruncate(file, size: size)) != nil else { return }
            pause(SystemClock.monotonicNanoseconds() - start)
        }
    }
}
