// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Owns the figures of `INFO commandstats`, `errorstats` and `latencystats`, and of `LATENCY HISTOGRAM`.
struct CommandStatistics {
    /// The figures of one command or subcommand.
    private struct Figures {
        var calls: UInt64 = 0
        var microseconds: UInt64 = 0
        var rejected: UInt64 = 0
        var failed: UInt64 = 0
        var histogram = LatencyHistogram()

        var isUsed: Bool { calls | rejected | failed != 0 }
    }

    /// `latency-tracking`
    var tracksLatency = true
    /// `latency-tracking-info-percentiles`
    var percentiles: [Double] = [50, 99, 99.9]

    /// By ``CallID/index``.
    private var figures = [Figures](repeating: Figures(), count: CallID.names.count)
    private var errors: [String: UInt64] = [:]

    mutating func add(_ sample: CommandReport.Sample) {
        let index: Int = Int(sample.call.index)
        switch sample.outcome {
        case .timed:
            figures[index].calls &+= sample.count
            figures[index].microseconds &+= sample.count &* sample.microseconds
            if tracksLatency {
                figures[index].histogram.add(sample.microseconds, count: sample.count)
            }
        case .untimed: figures[index].calls &+= sample.count
        case .rejected: figures[index].rejected &+= sample.count
        case .failed: figures[index].failed &+= sample.count
        }
    }

    mutating func add(errors counts: [String: UInt64]) {
        for (code, count) in counts.sorted(by: { $0.key < $1.key })
        where errors.count < CommandReport.maximumErrorCodes || errors[code] != nil {
            errors[code, default: 0] &+= count
        }
    }

    mutating func reset() {
        for index in figures.indices where figures[index].isUsed { figures[index] = Figures() }
        errors = [:]
    }

    func calls(of name: String) -> UInt64 {
        CallID.named(name).map { figures[Int($0.index)].calls } ?? 0
    }

    var commandLines: [(name: String, value: String)] {
        zip(CallID.names, figures).filter { $1.calls + $1.rejected > 0 }.map { name, figures in
            let mean: String = decimal(figures.microseconds, over: figures.calls, places: 2)
            return (
                "cmdstat_\(name)",
                "calls=\(figures.calls),usec=\(figures.microseconds),usec_per_call=\(mean),"
                    + "rejected_calls=\(figures.rejected),failed_calls=\(figures.failed)"
            )
        }.filter { !$0.name.contains(":") }
    }

    var errorLines: [(name: String, value: String)] {
        errors.sorted { $0.key < $1.key }.map { ("errorstat_\($0.key)", "count=\($0.value)") }
    }

    var latencyLines: [(name: String, value: String)] {
        guard tracksLatency, !percentiles.isEmpty else { return [] }
        return zip(CallID.names, figures).filter { $1.histogram.count > 0 }.map { name, figures in
            let values: [String] = percentiles.map {
                "p\(Self.text(of: $0))=\(figures.histogram.percentile($0)).000"
            }
            return ("latency_percentiles_usec_\(name)", values.joined(separator: ","))
        }
    }

    /// Formats a percentile as `99` or `99.9`.
    static func text(of percentile: Double) -> String {
        percentile == percentile.rounded() ? String(Int(percentile)) : String(percentile)
    }

    /// Appends the reply to `LATENCY HISTOGRAM`. A container command stands for all of its subcommands.
    func appendHistograms(of wanted: [CallID]?, with writer: ReplyWriter, to out: inout [UInt8]) {
        let indexes: [Int] = figures.indices.filter { index in
            let call = CallID(index: UInt16(index))
            return figures[index].histogram.count > 0
                && wanted?.contains { $0 == call || $0.index == call.command.place } ?? true
        }
        writer.beginMap(indexes.count, to: &out)
        for index in indexes {
            let histogram: LatencyHistogram = figures[index].histogram
            writer.bulk(CallID.names[index], to: &out)
            writer.beginMap(2, to: &out)
            writer.bulk("calls", to: &out)
            writer.integer(Int64(clamping: histogram.count), to: &out)
            writer.bulk("histogram_usec", to: &out)
            let steps: [(bound: UInt64, count: UInt64)] = histogram.cumulativeCounts
            writer.beginMap(steps.count, to: &out)
            for step in steps {
                writer.integer(Int64(clamping: step.bound), to: &out)
                writer.integer(Int64(clamping: step.count), to: &out)
            }
        }
    }
}

/// Counts durations in microseconds, in 16 buckets for each power of two.
struct LatencyHistogram {
    private(set) var count: UInt64 = 0
    /// It ends with the last bucket that is in use.
    private var buckets: [UInt64] = []

    mutating func add(_ microseconds: UInt64, count: UInt64) {
        // A bucket includes its upper bound, so that every power of two ends a bucket.
        let value: UInt64 = max(1, microseconds) - 1
        let shift: Int = max(0, 59 - value.leadingZeroBitCount)
        let bucket: Int = 16 * shift + Int(value >> shift)
        if bucket >= buckets.count {
            buckets += repeatElement(0, count: bucket + 1 - buckets.count)
        }
        buckets[bucket] &+= count
        self.count &+= count
    }

    /// The upper bound of the bucket that holds a percentile from 0 to 100.
    func percentile(_ percentile: Double) -> UInt64 {
        let rank: Double = max(1, (Double(count) * percentile / 100).rounded(.up))
        var seen: UInt64 = 0
        for (bucket, count) in buckets.enumerated() {
            seen += count
            if Double(seen) >= rank { return Self.upperBound(of: bucket) }
        }
        return Self.upperBound(of: max(0, buckets.count - 1))
    }

    /// The number of durations up to each power of two at which that number grows.
    var cumulativeCounts: [(bound: UInt64, count: UInt64)] {
        var steps: [(bound: UInt64, count: UInt64)] = []
        var seen: UInt64 = 0
        for (bucket, count) in buckets.enumerated() where count > 0 {
            seen += count
            let bound: UInt64 = 1 << (64 - (Self.upperBound(of: bucket) - 1).leadingZeroBitCount)
            if steps.last?.bound == bound { steps.removeLast() }
            steps.append((bound, seen))
        }
        return steps
    }

    private static func upperBound(of bucket: Int) -> UInt64 {
        let shift: Int = max(0, bucket / 16 - 1)
        return UInt64(bucket - 16 * shift + 1) << shift
    }
}

/// Formats a quotient with a fixed number of decimal places, rounded down; zero if the divisor is zero.
func decimal(_ dividend: UInt64, over divisor: UInt64, places: Int) -> String {
    var rest: UInt64 = divisor == 0 ? 0 : dividend
    let divisor: UInt64 = max(1, divisor)
    var text: String = String(rest / divisor) + "."
    for _ in 0..<places {
        rest = rest % divisor &* 10
        text.unicodeScalars.append(Unicode.Scalar(UInt8(ascii: "0") + UInt8(rest / divisor)))
    }
    return text
}
