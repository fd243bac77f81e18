// SPDX-License-Identifier: Apache-2.0

// The requests to the log thread, and its results.
extension LogWriter {
    /// Something to do.
    package enum Job: Sendable {
        /// Lock the directory and see whose it is.
        case load
        /// Read the newest snapshot and the log; also when another snapshot has come in place of the state.
        indirect case recover(RecoveryRequest)
        indirect case store(RecoveryRequest)
        case perform(LogJob)
        /// Note how far the log is durable.
        case mark
        /// Something has come of what was ordered of a spare segment.
        case spare(SpareOutcome)
        /// There may be room by now for what waits.
        case tryAgain
        indirect case check(FileCheck)
        /// Write the ``PromiseFile``.
        case recordPromise(Interval)
    }

    /// What has come of an order for a spare segment.
    package enum SpareOutcome: Sendable {
        case grown
        case ready
        case failed
    }

    /// What was done. The large cases are boxed, because every write copies this value several times.
    package enum Done: Sendable {
        /// Whose the directory is, and if its group is still to be founded, with what.
        indirect case loaded(Founding?, Backup?)
        /// The members that the directory last knew. It precedes ``loaded(_:_:)`` if they have ever changed.
        case knows([Peer])
        indirect case recovered(RecoveredLog)
        indirect case checked(FileCheck.Result)
        case stored
        case recordedPromise(hasSucceeded: Bool)
        case performed(LogJobsDone)
        /// These bytes of a spare segment should be made.
        case needsSpare(Range<Int>, isForBulk: Bool)
        /// There is no room for what is to be written.
        case needsRoom
        /// What there was no room for is written.
        case foundRoom
        case failed(RaftError)
    }

    /// A directory's owner, and what new segments of its log are to be like.
    package struct RecoveryRequest: Sendable {
        package let founding: Founding
        /// What tells the next segments from all others.
        package let salt: UInt64
        package let options: WriteAheadLog.Options
        /// Snapshots of later states are put aside; nil if all can be trusted.
        package let lastTrusted: LogIndex?
        /// The log to write in place of the damaged one.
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
    /// Whether it can be done later: a group is not founded where there is no room.
    var mayWait: Bool {
        switch self {
        case .recover, .perform, .mark: true
        case .load, .store, .spare, .tryAgain, .check, .recordPromise: false
        }
    }
}
