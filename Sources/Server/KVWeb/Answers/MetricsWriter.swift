// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import Raft
internal import SwiftRaftJSON

/// Writes figures in the text format of Prometheus (version 0.0.4).
struct MetricsWriter {
    private(set) var text: [UInt8] = []

    static let type = "text/plain; version=0.0.4; charset=utf-8"

    enum Kind: String { case counter, gauge, untyped }

    /// A name and a value that tell samples of a family apart.
    typealias Label = (name: String, value: String)

    /// Writes a figure.
    mutating func add(_ kind: Kind, _ name: String, _ help: String, _ value: some BinaryInteger) {
        add(kind, name, help, [([], String(value))])
    }

    /// Writes a truth as 1 or 0.
    mutating func add(_ name: String, _ help: String, _ truth: Bool) {
        add(.gauge, name, help, [([], truth ? "1" : "0")])
    }

    /// Writes a time in seconds.
    mutating func add(_ kind: Kind, _ name: String, _ help: String, nanoseconds: UInt64) {
        add(kind, name, help, [([], Self.seconds(nanoseconds))])
    }

    /// Writes a family; nothing if it has no samples.
    mutating func add(
        _ kind: Kind, _ name: String, _ help: String, _ samples: [(labels: [Label], value: String)]
    ) {
        guard !samples.isEmpty else { return }
        head(kind.rawValue, name, help)
        for sample in samples { line(name, sample.labels, sample.value) }
    }

    /// Writes how long things took.
    mutating func add(_ name: String, _ help: String, _ histogram: DurationTotals) {
        head("histogram", name, help)
        var sum: UInt64 = 0
        for (place, count) in histogram.counts.enumerated() {
            sum += count
            let bounds = DurationHistogram.boundNanoseconds
            let bound = place < bounds.count ? Self.seconds(bounds[place]) : "+Inf"
            line(name + "_bucket", [("le", bound)], String(sum))
        }
        line(name + "_sum", [], Self.seconds(histogram.nanoseconds))
        line(name + "_count", [], String(sum))
    }

    private mutating func head(_ kind: String, _ name: String, _ help: String) {
        text += "# HELP \(name) \(help)\n# TYPE \(name) \(kind)\n".utf8
    }

    private mutating func line(_ name: String, _ labels: [Label], _ value: String) {
        text += name.utf8
        if !labels.isEmpty {
            let pairs = labels.map { "\($0.name)=\(JSONEscaping.minimal.quoted($0.value))" }
            text += "{\(pairs.joined(separator: ","))}".utf8
        }
        text += " \(value)\n".utf8
    }

    /// Whole digits, as a binary fraction would not give them.
    static func seconds(_ nanoseconds: UInt64) -> String {
        let (whole, rest) = nanoseconds.quotientAndRemainder(dividingBy: 1_000_000_000)
        guard rest > 0 else { return String(whole) }
        var digits = String(rest + 1_000_000_000).dropFirst()
        while digits.last == "0" { digits.removeLast() }
        return "\(whole).\(digits)"
    }
}
