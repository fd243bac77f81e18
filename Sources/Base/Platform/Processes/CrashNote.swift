// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftPOSIX
internal import Synchronization

/// A few words of memory that are written to a file if the process crashes.
///
/// Updating a word is one store. The owner brackets its work with ``enter()`` and ``leave()``, so that the signal handler
/// can tell which note belongs to the thread that crashed. The handler then passes the signal on to the previous one.
///
/// Notes are reused and never freed, because the handler walks their list without a lock.
public final class CrashNote: @unchecked Sendable {
    /// Why a note was written. It is the first word in the file; 0 means that nothing was written.
    public enum Reason: UInt64, Sendable {
        /// The owner called ``CrashNote/close()``.
        case closed = 1
        /// The owner's thread trapped or made a bad access after ``CrashNote/enter()``.
        case trapped = 2
        /// The same, after an allocation had failed.
        case outOfMemory = 3
        /// The process crashed while the owner was idle.
        case idle = 4
        /// Another thread crashed while the owner was working, so the words may be out of date.
        case interrupted = 5
    }

    /// The number of words: the reason, the owner's words, and the complement of their sum.
    public static let wordCount: Int = 6
    /// All words. The owner writes those from 1 to `wordCount - 2`.
    public let words: UnsafeMutablePointer<UInt64>

    /// The file, or -1 if the note is unused or has been written.
    private let descriptor: Atomic<Int32> = Atomic(-1)
    /// The thread between ``enter()`` and ``leave()``, or 0.
    private let thread: Atomic<UInt> = Atomic(0)
    private let next: CrashNote?

    private static let byteCount: Int = wordCount * 8
    private static let first: Atomic<Unmanaged<CrashNote>?> = Atomic(nil)
    private static let unused: Locked<[CrashNote]> = Locked([])
    private static let isCrashing: Atomic<Bool> = Atomic(false)

    private init?(next: CrashNote?) {
        guard let page = cposix_map(nil, Self.byteCount, -1) else { return nil }
        words = page.bindMemory(to: UInt64.self, capacity: Self.wordCount)
        self.next = next
    }

    /// Takes over a file that begins with the note's words, and maps them, so that they survive even `SIGKILL`.
    /// - Returns: nil if there is no memory for the note. The caller then still owns the file.
    public static func open(_ file: FileDescriptor) -> CrashNote? {
        let note: CrashNote? = unused.withLock { unused in
            if let note = unused.popLast() { return note }
            let next: CrashNote? = first.load(ordering: .acquiring)?.takeUnretainedValue()
            guard let note = CrashNote(next: next) else { return nil }
            first.store(.passRetained(note), ordering: .releasing)
            FaultHandler.install()
            return note
        }
        guard let note else { return nil }
        if !note.map(file.rawValue) {
            _ = note.map(-1)
            _ = pread(file.rawValue, note.words, byteCount, 0)
        }
        note.descriptor.store(file.rawValue, ordering: .releasing)
        return note
    }

    /// Moves the words to private memory. From then on, updating them never waits for the disk.
    public func detach() {
        enter()
        let saved: [UInt64] = Array(UnsafeBufferPointer(start: words, count: Self.wordCount))
        _ = map(-1)
        words.update(from: saved, count: Self.wordCount)
        leave()
    }

    /// Attributes crashes of the calling thread to this note. It does not return if the process is already crashing.
    public func enter() {
        FaultHandler.prepareThread()
        thread.store(cposix_thread_id(), ordering: .sequentiallyConsistent)
        guard Self.isCrashing.load(ordering: .sequentiallyConsistent) else { return }
        leave()
        while true { pause() }
    }

    /// Call it after changing a word outside ``enter()``. It does not return if a crash may have written the old value.
    package func confirm() {
        atomicMemoryFence(ordering: .sequentiallyConsistent)
        while Self.isCrashing.load(ordering: .sequentiallyConsistent) { pause() }
    }

    /// Ends what ``enter()`` began.
    public func leave() { thread.store(0, ordering: .releasing) }

    /// Writes the note and closes its file. Do not use the note afterwards.
    public func close() { close(as: .closed) }

    /// Closes the note with another reason, for an owner that stops as if it had crashed.
    package func close(as reason: Reason) {
        guard let file = write(reason) else { return }
        _ = map(-1)
        try? Files.fdatasync(FileDescriptor(rawValue: file))
        _ = CSwiftRaftPOSIX.close(file)
        Self.unused.withLock { $0.append(self) }
    }

    /// Writes all notes. It runs in a signal handler, so it neither allocates nor takes locks.
    /// - Returns: Whether one belongs to the calling thread.
    static func writeAll(blaming reason: Reason) -> Bool {
        var isBlamed: Bool = false
        isCrashing.store(true, ordering: .sequentiallyConsistent)
        // Other threads get half a second to finish their work or to crash too, which makes their notes exact.
        var millisecondsLeft: Int = 500
        var isWaiting: Bool = true
        while isWaiting {
            isWaiting = false
            var next: CrashNote? = first.load(ordering: .acquiring)?.takeUnretainedValue()
            while let note = next {
                let thread: UInt = note.thread.load(ordering: .sequentiallyConsistent)
                if thread == cposix_thread_id() {
                    _ = note.write(reason)
                    isBlamed = true
                    note.leave()
                } else if thread == 0 || millisecondsLeft == 0 {
                    _ = note.write(thread == 0 ? .idle : .interrupted)
                } else {
                    isWaiting = true
                }
                next = note.next
            }
            millisecondsLeft -= 1
            if isWaiting { _ = poll(nil, 0, 1) }
        }
        return isBlamed
    }

    /// Writes the note unless that has been done, and then returns its file.
    private func write(_ reason: Reason) -> Int32? {
        let file: Int32 = descriptor.exchange(-1, ordering: .acquiringAndReleasing)
        guard file >= 0 else { return nil }
        var copy: (UInt64, UInt64, UInt64, UInt64, UInt64, UInt64) = (
            reason.rawValue, words[1], words[2], words[3], words[4], 0
        )
        copy.5 = ~(copy.0 &+ copy.1 &+ copy.2 &+ copy.3 &+ copy.4)
        _ = pwrite(file, &copy, Self.byteCount, 0)
        return file
    }

    /// Replaces the words' memory with a file, or with private memory for -1.
    private func map(_ file: Int32) -> Bool { cposix_map(words, Self.byteCount, file) != nil }
}
