// SPDX-License-Identifier: Apache-2.0

import Raft

/// `--scrub-interval` and `--scrub-rate`.
struct ScrubOptions: Equatable {
    /// nil to scrub only on request.
    let interval: Interval?
    let bytesPerSecond: Int

    static let names: [String] = ["scrub-interval", "scrub-rate"]

    init(_ settings: Settings) throws(OptionsError) {
        let isOff: Bool = try settings["scrub-interval"]?.text().lowercased() == "off"
        let given: Interval? =
            isOff
            ? .seconds(0) : try settings["scrub-interval"]?.duration(in: 0...365, unit: "days")
        interval = given?.nanoseconds == 0 ? nil : given ?? .seconds(7 * 86_400)
        bytesPerSecond = try settings["scrub-rate"]?.bytes(in: 64 << 10...1 << 34) ?? 8 << 20
    }
}
