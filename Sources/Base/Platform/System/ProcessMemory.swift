// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftLinux
internal import Glibc

/// The memory that this process has from the system.
public enum ProcessMemory {
    /// How many bytes the process has in physical memory; 0 if that can't be told.
    public static var residentBytes: Int {
        number(after: " ", in: "/proc/self/statm") * Int(getpagesize())
    }

    /// The highest value that ``residentBytes`` has had; 0 if that can't be told.
    ///
    /// The figure of `getrusage` would include the program that has started this one.
    package static var peakResidentBytes: Int {
        number(after: "VmHWM:", in: "/proc/self/status") * 1024
    }

    /// The number that follows the first occurrence of a label in the first 4 KiB of a file; 0 if there is none.
    private static func number(after label: String, in path: String) -> Int {
        let descriptor: Int32 = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return 0 }
        defer { close(descriptor) }
        return withUnsafeTemporaryAllocation(of: CChar.self, capacity: 4096) { text in
            guard let start = text.baseAddress else { return 0 }
            text[max(0, read(descriptor, start, text.count - 1))] = 0
            return strstr(start, label).map { strtol($0 + label.utf8.count, nil, 10) } ?? 0
        }
    }

    /// Has free pieces of memory joined when they are freed, and not all at once when something large is wanted: after
    /// the removal of a million keys that held everybody up for 40 ms. To be called before there are threads.
    public static func joinFreePieces() { _ = mallopt(M_MXFAST, 0) }

    /// Has pieces of 4 MiB and more go back to the system as soon as they are freed. The allocator would keep them once it has
    /// seen some, and to find them among small ones later takes long. To be called before there are threads.
    public static func giveBackLargePieces() {
        _ = mallopt(M_MMAP_THRESHOLD, 4 << 20)
        // As the allocator would have it by itself, if the other were not set.
        _ = mallopt(M_TRIM_THRESHOLD, 64 << 20)
    }

    /// Turns transparent huge pages off for the process. With them, one used byte can keep 2 MiB resident.
    package static func disableHugePages() { _ = clinux_disable_huge_pages() }

    /// Bounds the free memory that ``giveBack()`` cannot reach, which is at the end of each thread's arena.
    ///
    /// Call it before there are threads, and after ``giveBackLargePieces()``.
    /// - Parameters:
    ///   - bytes: The free memory at the end of an arena above which the arena shrinks.
    ///   - arenas: The number of arenas that the threads share.
    public static func limitIdleMemory(to bytes: Int, arenas: Int) {
        _ = mallopt(M_ARENA_MAX, Int32(clamping: arenas))
        _ = mallopt(M_TRIM_THRESHOLD, Int32(clamping: bytes))
        _ = mallopt(M_MMAP_THRESHOLD, Int32(min(4 << 20, bytes / 2)))
    }

    /// Gives back what is free, wherever it lies: the allocator by itself gives back only what is at the end.
    ///
    /// Takes some milliseconds, and as many as 60 among a million small pieces; to be called when much is free. May be called
    /// on any thread, but holds up all that want memory.
    public static func giveBack() { _ = malloc_trim(0) }
}
