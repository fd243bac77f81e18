// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Records which command a node is applying, so that its next start knows where it died.
///
/// The position is kept in memory, and a signal handler writes it to the ``CrashFile``. `SIGKILL`
/// runs no handler, so until the node has caught up, that memory is a mapping of the file. The
/// mapping then ends, because a store to a mapped file can block on the disk. A command that gets
/// the node killed later does so again during the next catch-up, and is recorded then.
final class CrashRecorder: ApplyRecorder, @unchecked Sendable {
    private let note: CrashNote
    /// True while the running command's position is kept in a mapping of the crash file, so that it survives `SIGKILL`.
    private(set) var isMapped: Bool = true
    /// The command whose error is stopping the node, if any.
    private let culprit: Locked<CommandPosition?> = Locked(nil)

    /// Takes over the open ``CrashFile``.
    init?(_ file: FileHandle) {
        let descriptor: FileDescriptor = FileDescriptor(rawValue: file.rawValue)
        guard let note = CrashNote.open(descriptor) else {
            descriptor.close()
            return nil
        }
        self.note = note
    }

    private subscript(word: CrashFile.Word) -> UInt64 {
        get { unsafe note.words[word.rawValue] }
        set { unsafe note.words[word.rawValue] = newValue }
    }

    var cursor: CommandCursor { unsafe CommandCursor(note.words + CrashFile.Word.offset.rawValue) }

    /// Attributes crashes of this thread to the command whose position is recorded, until ``leave()``.
    func enter() { note.enter() }

    func leave() { note.leave() }

    /// Records the log position of the command that is being applied; nil if there is none.
    func move(to position: CommandPosition?) {
        self[.offset] = UInt64(position?.offset ?? .max)
        self[.index] = position?.index.rawValue ?? 0
    }

    /// Records in the crash file that the state machine has applied the log up to an index. Call it
    /// before any result leaves the node.
    func reached(_ index: LogIndex) { self[.applied] = max(self[.applied], index.rawValue) }

    func setHorizon(_ index: LogIndex?) {
        self[.horizon] = index?.rawValue ?? .max
        note.confirm()
    }

    /// Stops mapping the crash file, so that recording a position cannot block on the disk. Call it between entries.
    func unmap() {
        isMapped = false
        note.detach()
    }

    /// Makes ``close()`` record a trap at a command, because the node stops for an error that the command has thrown.
    func blame(_ command: CommandPosition) { culprit.withLock { $0 = command } }

    /// Records in the crash file how the node has stopped. It blocks.
    func close() {
        guard let command = culprit.withLock({ $0 }) else { return note.close() }
        move(to: command)
        note.close(as: .trapped)
    }

    /// Wraps a command inspector, so that a crash while it decodes and names a command is attributed to that command.
    func watching(_ inspector: CommandInspector) -> CommandInspector {
        var watched: CommandInspector = inspector
        watched.label = { [self] bytes, position in
            enter()
            move(to: position)
            let label: CommandLabel? = inspector.label(bytes, position)
            move(to: nil)
            leave()
            return label
        }
        return watched
    }
}

/// Opens and closes a node's ``CrashRecorder`` on the log thread, while the directory is locked.
struct CrashFileOwner: Sendable {
    private let fileSystem: any FileSystem
    private var isNewMember: Bool = false
    private var hasOpened: Bool = false
    private var recorder: CrashRecorder?

    init(_ fileSystem: any FileSystem) { self.fileSystem = fileSystem }

    /// Opens the crash file as early in startup as possible, given the log job that has just finished. A missing file
    /// is created only after recovery, because until then the member may still reject the data directory as unusable.
    mutating func open(after done: LogWriter.Done) -> (CrashHistory, CrashRecorder?)? {
        guard !hasOpened else { return nil }
        if case .loaded(let founding, _) = done {
            // Record no crashes on other file systems, because the signal handler needs a file descriptor.
            hasOpened = !(fileSystem is POSIXFileSystem)
            isNewMember = founding?.isEstablished != true
            guard !hasOpened, !isNewMember, CrashFile.read(in: fileSystem) != nil else {
                return nil
            }
        } else {
            guard case .recovered = done else { return nil }
        }
        hasOpened = true
        let (history, file): (CrashHistory, FileHandle?) = CrashFile.beginRun(
            in: fileSystem, isNewMember: isNewMember, program: Process.executableStamp)
        recorder = file.flatMap(CrashRecorder.init)
        return (history, recorder)
    }

    mutating func close() { recorder.take()?.close() }
}
