// SPDX-License-Identifier: Apache-2.0

import SwiftRaftRDB

/// Finds the JSON documents, Bloom filters and stream entries of an exported file that not every server can read.
///
/// A listpack element ends with its own length, seven bits per byte. For a length that fills those bytes exactly, some
/// servers expect one more byte than Redis 8.8 does, so no encoding suits them all.
struct ExportWarning {
    private var count: Int = 0
    private var first: String?
    private var hasDocuments: Bool = false
    private var hasFilters: Bool = false

    /// Without the element's header of 5 bytes. All servers agree on 2⁷ − 1.
    private static let disputedLengths: [Int] = [1 << 14 - 1 - 5, 1 << 21 - 1 - 5, 1 << 28 - 1 - 5]

    /// Reads a file to its end.
    /// - Parameter next: Returns the next bytes, and none at the end.
    init(reading next: @escaping () throws -> [UInt8]) throws {
        var failure: (any Error)?
        // Filters are skipped, because decoding one holds all of its bits.
        var limits: RDBLimits = ImportItem.limits
        limits.filterBytes = 0
        var decoder: RDBFileDecoder = RDBFileDecoder(
            RDBInput(limits: limits) {
                do { return failure == nil ? try next() : [] } catch { failure = error }
                return []
            })
        var owner: (key: [UInt8], database: Int) = ([], 0)
        // A file that this kvcli cannot decode, such as that of a newer kvd, is still exported.
        while let record = try? decoder.next() {
            if case .key(let key, let database, _, _) = record { owner = (key, database) }
            if case .element(.document) = record { hasDocuments = true }
            if case .element(.unsupported(let reason)) = record, reason.hasSuffix("MBbloom--") {
                hasFilters = true
            }
            guard case .element(.stream(.entry(let id, let fields))) = record,
                let field = fields.first(where: { Self.disputedLengths.contains($0.count) })
            else { continue }
            count += 1
            first =
                first
                ?? "entry \(id) of the stream \(owner.key.quoted) in database \(owner.database) has a field or"
                + " value of exactly \(field.count.counting("byte"))"
        }
        if let failure { throw failure }
        while try !next().isEmpty {}
    }

    /// nil if there is nothing to warn about.
    var text: String? {
        let modules: [String] = [
            (hasDocuments, "JSON documents", "RedisJSON"),
            (hasFilters, "Bloom filters", "RedisBloom"),
        ].filter(\.0).map {
            "Warning: the file has \($1), so only a server with \($2) can load it."
        }
        let warnings: [String] = modules + (streamText.map { [$0] } ?? [])
        return warnings.isEmpty ? nil : warnings.joined(separator: " ")
    }

    private var streamText: String? {
        first.map {
            "Warning: \($0) (affected entries: \(count.grouped)). Redis 7.0 encodes that length differently, and"
                + " aborts when it loads or reads such an entry. Use Redis 8.8 or Valkey 9.1, or delete the entries and export again."
        }
    }
}
