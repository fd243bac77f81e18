// SPDX-License-Identifier: Apache-2.0

/// Adds up the totals and coverage that a scripted workload reports over a range of seeds.
struct ScriptTally: Sendable {
    private(set) var points: [(name: String, found: (count: Int, seeds: Int))]
    private var totals: [(name: String, count: Int)]
    private let features: [String]
    /// For each pair of the scripted workload's optional features, the number of seeds that have exercised both.
    private var pairs: [[Int]]

    init(like result: ScriptResult) {
        points = result.points.map { ($0.name, (0, 0)) }
        totals = result.totals.map { ($0.name, 0) }
        features = result.features.map(\.name)
        pairs = result.features.map { _ in result.features.map { _ in 0 } }
    }

    mutating func add(_ result: ScriptResult) {
        for (index, total) in result.totals.enumerated() { totals[index].count += total.count }
        for (index, point) in result.points.enumerated() where point.count > 0 {
            points[index].found.count += point.count
            points[index].found.seeds += 1
        }
        let exercised: [Int] = features.indices.filter { result.features[$0].isExercised }
        for row in exercised {
            for column in exercised { pairs[row][column] += 1 }
        }
    }

    /// The coverage points and the pairs of features that no seed has reached.
    var missing: [String] {
        let missingPairs: [String] = features.indices.flatMap { row in
            (0..<row).filter { pairs[row][$0] == 0 }.map { "\(features[$0]) with \(features[row])" }
        }
        return points.filter { $0.found.count == 0 }.map(\.name) + missingPairs
    }

    /// The script's totals as `name=value` fields for the summary line, each after a space.
    var totalsText: String { totals.map { " \($0.name)=\($0.count)" }.joined() }

    var pairsText: String {
        func cell(_ number: Int, _ width: Int = 6) -> String {
            String(repeating: " ", count: max(0, width - "\(number)".count)) + "\(number)"
        }
        var text: String =
            "\nSeeds that exercised both features:\n" + String(repeating: " ", count: 20)
        text += features.indices.map { cell($0 + 1) }.joined() + "\n"
        for (row, name) in features.enumerated() {
            text +=
                "\(cell(row + 1, 2)) \(name)"
                + String(repeating: " ", count: max(0, 17 - name.count))
            text += pairs[row][...row].map { cell($0) }.joined() + "\n"
        }
        return text + "\n"
    }
}
