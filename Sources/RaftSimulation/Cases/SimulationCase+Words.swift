// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

extension SimulationCase {
    /// A readable description of the case: its size, non-default settings, omitted calls and fault schedule.
    var words: String {
        var text = "\(measure)\n"
        for field in profile.fieldsOfItsOwn where !field.isMeasuredApart {
            text += "  \(field.name) = \(field.json(profile).text(spaced: true))\n"
        }
        for range in Self.omissions(omittedCalls) {
            let calls =
                range.first == range.last
                ? "call \(range.first)" : "calls \(range.first) to \(range.last)"
            text += "  without \(calls) of client \(range.client)\n"
        }
        for fault in schedule {
            text += "  \(TraceText.seconds(fault.time))  \(fault.fault)\n"
        }
        return text
    }
}
