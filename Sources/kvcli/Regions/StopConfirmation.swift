// SPDX-License-Identifier: Apache-2.0

import SwiftRaftJSON
import SwiftRaftPlatform
import SwiftRaftTransfer

/// The former primaries that a new primary has yet to stop, after a short wait for the one that it has just replaced.
struct StopConfirmation {
    private let status: RegionStatusText

    init(of primary: RegionLink) throws {
        let end: ContinuousClock.Instant = .now + .seconds(2)
        var status: RegionStatusText = RegionStatusText(try primary.status())
        while status.awaitsPeer, .now < end, !Task.isCancelled {
            Thread.pause(milliseconds: 50)
            status = RegionStatusText(try primary.status())
        }
        self.status = status
    }

    /// Sentences to append to a paragraph; empty if all have stopped.
    var warning: String {
        guard !status.formerPrimaries.isEmpty else { return "" }
        let names: String = status.formerPrimaries.map(\.text).joined(separator: "; ")
        return
            " Warning: these former primaries are not known to have stopped, and may still take writes: \(names). This cluster keeps trying to stop them. See: kvcli region status."
    }

    var json: (String, JSON) { ("formerPrimaries", status.formerPrimariesJSON) }
}
