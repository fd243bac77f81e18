// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftPOSIX

/// The memory that this process has from the system.
///
/// The settings for the allocator and for huge pages have an effect only on the Linux back end.
public enum ProcessMemory {
    /// A setting of the C library's allocator.
    enum AllocatorSetting {
        case largestUnmergedPiece
        case smallestMappedPiece
        case idleBytes
        case arenas
    }

    /// How many bytes the process has in physical memory; 0 if that can't be told.
    public static var residentBytes: Int { cposix_resident_bytes() }

    /// The highest value that ``residentBytes`` has had; 0 if that can't be told.
    package static var peakResidentBytes: Int { cposix_peak_resident_bytes() }

    /// Has free pieces of memory joined when they are freed, and not all at once when something large is wanted: after
    /// the removal of a million keys that held everybody up for 40 ms. To be called before there are threads.
    public static func joinFreePieces() { BackEnd.tuneAllocator(.largestUnmergedPiece, 0) }

    /// Has pieces of 4 MiB and more go back to the system as soon as they are freed. The allocator would keep them once it has
    /// seen some, and to find them among small ones later takes long. To be called before there are threads.
    public static func giveBackLargePieces() {
        BackEnd.tuneAllocator(.smallestMappedPiece, 4 << 20)
        // As the allocator would have it by itself, if the other were not set.
        BackEnd.tuneAllocator(.idleBytes, 64 << 20)
    }

    /// Turns transparent huge pages off for the process. With them, one used byte can keep 2 MiB resident.
    package static func disableHugePages() { BackEnd.disableHugePages() }

    /// Bounds the free memory that ``giveBack()`` cannot reach, which is at the end of each thread's arena.
    ///
    /// Call it before there are threads, and after ``giveBackLargePieces()``.
    /// - Parameters:
    ///   - bytes: The free memory at the end of an arena above which the arena shrinks.
    ///   - arenas: The number of arenas that the threads share.
    public static func limitIdleMemory(to bytes: Int, arenas: Int) {
        BackEnd.tuneAllocator(.arenas, arenas)
        BackEnd.tuneAllocator(.idleBytes, bytes)
        BackEnd.tuneAllocator(.smallestMappedPiece, min(4 << 20, bytes / 2))
    }

    /// Gives back what is free, wherever it lies: the allocator by itself gives back only what is at the end.
    ///
    /// Takes some milliseconds, and as many as 60 among a million small pieces; to be called when much is free. May be called
    /// on any thread, but holds up all that want memory.
    public static func giveBack() { cposix_trim_memory() }
}
