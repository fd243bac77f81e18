// SPDX-License-Identifier: Apache-2.0

/// Measures the latency from a command's proposal to its output.
///
/// It samples one command at a time, which is accurate enough and nearly free.
struct ProposalTimes {
    private(set) var histogram = DurationHistogram()
    private var sample: (sequence: UInt64, since: MonotonicTime)?

    /// Starts to measure a proposed command's latency, unless another command is being measured.
    mutating func began(_ sequence: UInt64, at now: MonotonicTime) {
        if sample == nil { sample = (sequence, now) }
    }

    /// Records that all commands up to `sequence` have their outputs.
    mutating func ended(through sequence: UInt64, at now: MonotonicTime) {
        guard let sample, sample.sequence <= sequence else { return }
        histogram.add(now - sample.since)
        self.sample = nil
    }

    /// Abandons the current latency measurement. Call it when commands fail, because the measured
    /// command may be among them.
    mutating func forget() { sample = nil }
}
