// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// A part of a snapshot's file that somebody wants who takes a backup.
struct SnapshotRead: Sendable {
    let index: LogIndex
    let offset: Int
    let count: Int
    let completion: @Sendable ([UInt8]?) -> Void
}

// One part is read at a time: what members lack comes by the same lane, and has not to wait for long.
extension NodeLane where Machine: ~Copyable {
    func begin(_ read: SnapshotRead) {
        snapshotReads.append(read)
        if snapshotReads.count == 1 { readNextSnapshotPart() }
    }

    func finishSnapshotRead(_ bytes: [UInt8]?) {
        snapshotReads.popFirst()?.completion(bytes)
        readNextSnapshotPart()
    }

    private func readNextSnapshotPart() {
        while let read = snapshotReads.first {
            let job = LogReader.SnapshotJob.lend(read.index, from: read.offset, count: read.count)
            if member.takesPart, readerLane?.submit(.snapshot(job)) == true { return }
            snapshotReads.removeFirst(1)
            read.completion(nil)
        }
    }
}
