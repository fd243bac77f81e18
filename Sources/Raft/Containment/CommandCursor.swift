// SPDX-License-Identifier: Apache-2.0

/// The memory in which an ``ApplyBatch`` notes the offset of the command that is running, so that a crash can be
/// attributed to that command. It is never freed.
@safe struct CommandCursor {
    private let word: UnsafeMutablePointer<UInt64>

    init(_ word: UnsafeMutablePointer<UInt64>) { unsafe self.word = word }

    /// Notes which command of the log entry is running, so that a crash of the process can be attributed to it.
    /// - Parameter offset: The command's position in its entry; `UInt32.max` for the entry's work outside its commands.
    @inline(__always)
    func move(to offset: UInt32) { unsafe word.pointee = UInt64(offset) }
}
