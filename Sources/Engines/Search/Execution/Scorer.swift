// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

/// The values of the option `SCORER`.
enum Scoring: String {
    case bm25 = "BM25STD"
    /// Divided by the highest score of any match.
    case bm25ByHighest = "BM25STD.NORM"
    case bm25ByTanh = "BM25STD.TANH"
    /// What RediSearch first called BM25. It uses the average length of all documents in place of each one's own.
    case legacyBM25 = "BM25"
    case tfidf = "TFIDF"
    case tfidfByLength = "TFIDF.DOCNORM"
    case frequency = "DISMAX"
    case documentScore = "DOCSCORE"
    /// It compares payloads. No document has one, so all scores are 0.
    case hamming = "HAMMING"

    init(_ name: [UInt8], _ rules: SearchRules) throws {
        guard let known = Scoring(rawValue: name.keyword), rules != .release3 || !known.isNormalized
        else { throw SearchError.unsupported(name, in: "SCORER") }
        self = known
    }

    var isNormalized: Bool { self == .bm25ByHighest || self == .bm25ByTanh }

    /// The final score, once the highest one is known.
    func normalized(_ score: Double, highest: Double) -> Double {
        self != .bm25ByHighest || highest == 0 ? score : score == highest ? 1 : score / highest
    }
}

/// Computes the relevance of words in documents.
struct Scorer {
    /// The formula for one word in one field.
    struct BM25 {
        fileprivate let (rarity, weight, averageLength): (Double, Double, Double)

        @inline(__always)
        func score(_ count: Int, length: UInt32) -> Double {
            let (frequency, relativeLength): (Double, Double) = (
                Double(count) * weight, Double(length) / averageLength
            )
            return rarity * frequency * 2.2 / (frequency + 1.2 * (0.25 + 0.75 * relativeLength))
        }
    }

    let scoring: Scoring
    private let index: SearchIndex
    private let documentCount: Int
    private let averageLength: Double

    init(_ scoring: Scoring, _ version: IndexVersion) {
        (self.scoring, index, documentCount) = (scoring, version.index, version.documents.count)
        averageLength = Double(max(1, version.wordCount)) / Double(max(1, documentCount))
    }

    func bm25(for set: TermSet) -> BM25 {
        let rarity: Double = set.word.rarity ?? rarity(of: set.word)
        set.word.rarity = rarity
        return BM25(
            rarity: rarity, weight: index.definition.fields[set.field].weight,
            averageLength: averageLength)
    }

    /// The share of a set's terms in a document's score.
    func score(of set: TermSet, frequency count: Int, in record: Record) -> Double {
        guard index.definition.fields[set.field].isText else { return 0 }
        let formula: BM25 = bm25(for: set)
        let (frequency, rarity): (Double, Double) = (Double(count) * formula.weight, formula.rarity)
        switch scoring {
        case .bm25, .bm25ByHighest, .bm25ByTanh: return formula.score(count, length: record.length)
        case .legacyBM25:
            return rarity * frequency
                / (frequency + Double(Float(1.2)) * (0.5 + 0.5 * averageLength))
        case .tfidf, .tfidfByLength: return rarity * frequency
        case .frequency, .documentScore, .hamming: return frequency
        }
    }

    /// Turns the sum of the shares into the document's score.
    func finish(_ sum: Double, for record: Record, _ meter: SearchMeter) -> Double {
        var divisor: Double = 0
        switch scoring {
        case .documentScore: return index.definition.score
        case .hamming: return 0
        case .frequency: return sum
        case .bm25, .bm25ByHighest, .legacyBM25: break
        case .bm25ByTanh: meter.charge(64)
        case .tfidf, .tfidfByLength:
            for field in index.definition.textFields where sum > 0 {
                let terms: TermSequence = record[field].terms
                let weight: Double = index.definition.fields[field].weight
                meter.charge(1 + terms.count / 8)
                divisor =
                    scoring == .tfidf
                    ? max(divisor, weight * Double(terms.highestFrequency))
                    : divisor + weight * Double(terms.count)
            }
        }
        let score: Double = sum * index.definition.score / (divisor > 0 ? divisor : 1)
        return score.isNaN ? 0 : scoring == .bm25ByTanh ? Maths.tanh(score / 4) : score
    }

    /// The inverse document frequency.
    private func rarity(of word: TermSet.Word) -> Double {
        let all: Double = Double(documentCount)
        let some: Double = Double(max(1, min(word.postingCount, documentCount)))
        guard scoring == .bm25 || scoring.isNormalized else {
            return Double((1 + (index.rules == .release3 ? all : all + 1) / some).exponent)
        }
        return Maths.log(1 + (all - some + 0.5) / (some + 0.5))
    }
}
