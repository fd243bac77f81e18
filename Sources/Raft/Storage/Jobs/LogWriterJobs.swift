// SPDX-License-Identifier: Apache-2.0

// The requests to the log thread, and its results.
extension LogWriter {
    /// A request to the log thread.
    package enum Job: Sendable {
        /// Lock the directory and read its identity file.
        case load
        /// Load the newest snapshot and recover the log. This also runs after a received snapshot has been stored.
        indirect case recover(RecoveryRequest)
        indirect case store(RecoveryRequest)
        case perform(LogJob)
        /// Record in the log how far it has been synced (the sync watermark).
        case mark
        /// The reader thread has finished a request to prepare a spare segment.
        case spare(SpareOutcome)
        /// Retry the jobs that wait for disk space.
        case tryAgain
        indirect case check(FileCheck)
        /// Record in the ``PromiseFile`` for how long this member may promise to honor a leader's lease.
        case recordPromise(Interval)
    }

    /// The outcome of a request to prepare a part of a spare segment.
    package enum SpareOutcome: Sendable {
        case grown
        case ready
        case failed
    }

    /// The result of a job. The large cases are boxed, because every write copies this value several times.
    package enum Done: Sendable {
        /// The directory's identity file, and the backup to bootstrap from if the bootstrap is not complete.
        indirect case loaded(Founding?, Backup?)
        /// The members that the `members` file lists. This result is reported before ``loaded(_:_:)``, and only if they
        /// differ from the group's initial members.
        case knows([Peer])
        indirect case recovered(RecoveredLog)
        indirect case checked(FileCheck.Result)
        case stored
        case recordedPromise(hasSucceeded: Bool)
        case performed(LogJobsDone)
        /// The reader thread should prepare this byte range of the spare file that becomes the next log segment.
        /// `isForBulk` is true if recent writes are so large that zero-filling the file would not pay off.
        case needsSpare(Range<Int>, isForBulk: Bool)
        /// A write has run out of disk space, and is waiting.
        case needsRoom
        /// All writes that waited for disk space have completed.
        case foundRoom
        case failed(RaftError)
    }

    /// What log recovery or a bootstrap needs: the data directory's owner, and the settings for new log segments.
    package struct RecoveryRequest: Sendable {
        package let founding: Founding
        /// A unique number from which the salts of new segments are derived.
        package let salt: UInt64
        package let options: WriteAheadLog.Options
        /// Snapshots after this index are renamed to `*.damaged`; nil if all can be trusted.
        package let lastTrusted: LogIndex?
        /// The entries of a completed log repair, to write in place of the damaged log.
        var repair: LogRepair?

        package init(
            founding: Founding, salt: UInt64, options: WriteAheadLog.Options,
            lastTrusted: LogIndex? = nil
        ) {
            self.founding = founding
            self.salt = salt
            self.options = options
            self.lastTrusted = lastTrusted
        }
    }
}

extension LogWriter.Job {
    /// Whether the job waits for free space if the disk is full. Other jobs, such as a bootstrap, fail instead.
    var mayWait: Bool {
        switch self {
        case .recover, .perform, .mark: true
        case .load, .store, .spare, .tryAgain, .check, .recordPromise: false
        }
    }
}
