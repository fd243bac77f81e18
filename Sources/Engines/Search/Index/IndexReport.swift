// SPDX-License-Identifier: Apache-2.0

/// What `FT.INFO` says about an index, with the names of RediSearch.
package enum IndexReport {
    case text([UInt8])
    case integer(Int)
    case number(Double)
    case list([IndexReport])
    case map([(name: String, value: IndexReport)])
    /// In RESP2, the flags follow the properties.
    case attribute([(name: String, value: IndexReport)], flags: [String])

    /// The counts of one index, which can be added over the groups of a sharded cluster.
    package struct Figures {
        package enum Count: Int, CaseIterable {
            case documents, terms, postings, words, failures
            case postingBytes, recordBytes, keyTableBytes
            /// How many of ``parts`` millionths have been built.
            case builtMillionths, parts
        }

        package var counts: [Int] = Array(repeating: 0, count: Count.allCases.count)
        package var failure: (key: [UInt8], reason: String)?

        package init() {}

        /// - Parameter progress: From 0 to 1, which is reached only when the index is complete.
        package init(of index: SearchIndex, progress: Double) {
            func sum(_ figure: (FieldIndex) -> Int) -> Int {
                index.fields.reduce(0) { $0 + figure($1) }
            }
            counts = [
                index.documentCount, sum(\.termCount), sum(\.postingCount),
                index.documents.wordCount,
                index.failures.count, index.postingBytes, index.recordBytes, index.keyTableBytes,
                Int(progress * 1e6), 1,
            ]
            failure = index.failures.first
        }

        subscript(count: Count) -> Int { counts[count.rawValue] }
    }

    package init(_ definition: IndexDefinition, _ figures: Figures, _ rules: SearchRules) {
        let wordBytes: Int = rules == .release3 ? 4 : 2
        func megabytes(_ bytes: Int) -> IndexReport { .number(Double(bytes) / 0x1p20) }
        func ratio(_ a: Int, _ b: Int) -> IndexReport { .number(Double(a) / Double(max(1, b))) }
        let progress: Double =
            Double(figures[.builtMillionths]) / 1e6 / Double(max(1, figures[.parts]))
        let stopWords: [(name: String, value: IndexReport)] =
            definition.customStopWords.map { [("stopwords_list", .list($0.map(IndexReport.text)))] }
            ?? []
        let all: [(name: String, value: IndexReport)] = [
            ("index_name", .text(definition.name)),
            ("index_options", .list(definition.options.map(IndexReport.init))),
            (
                "index_definition",
                .map([
                    ("key_type", IndexReport(definition.isJSON ? "JSON" : "HASH")),
                    ("prefixes", .list(definition.prefixes.map(IndexReport.text))),
                    ("default_score", .number(definition.score)),
                ])
            ),
            ("attributes", .list(definition.fields.map(IndexReport.init))),
            ("num_docs", .integer(figures[.documents])),
            ("max_doc_id", .integer(figures[.documents])),
            ("num_terms", .integer(figures[.terms])),
            ("num_records", .integer(figures[.postings])),
            ("inverted_sz_mb", megabytes(figures[.postingBytes])),
            ("offset_vectors_sz_mb", megabytes(wordBytes &* figures[.words])),
            ("doc_table_size_mb", megabytes(figures[.recordBytes] &- wordBytes &* figures[.words])),
            ("key_table_size_mb", megabytes(figures[.keyTableBytes])),
            (
                "total_index_memory_sz_mb",
                megabytes(
                    figures[.postingBytes] &+ figures[.recordBytes] &+ figures[.keyTableBytes])
            ),
            ("records_per_doc_avg", ratio(figures[.postings], figures[.documents])),
            ("bytes_per_record_avg", ratio(figures[.postingBytes], figures[.postings])),
            ("offsets_per_term_avg", ratio(figures[.words], figures[.postings])),
            (
                "offset_bits_per_record_avg",
                .number(figures[.words] > 0 ? Double(8 * wordBytes) : 0)
            ),
            ("hash_indexing_failures", .integer(figures[.failures])),
            ("indexing", .integer(progress < 1 ? 1 : 0)),
            ("percent_indexed", .number(progress)),
            (
                "Index Errors",
                .map([
                    ("indexing failures", .integer(figures[.failures])),
                    ("last indexing error", IndexReport(figures.failure?.reason ?? "N/A")),
                    ("last indexing error key", .text(figures.failure?.key ?? [UInt8]("N/A"))),
                ])
            ),
        ]
        self = .map(all + stopWords)
    }

    private init(_ text: String) { self = .text([UInt8](text)) }

    private init(_ field: Field) {
        var properties: [(name: String, value: IndexReport)] = [
            ("identifier", .text(field.identifier)), ("attribute", .text(field.name)),
            ("type", IndexReport(field.kind.name)),
        ]
        switch field.kind {
        case .text: properties.append(("WEIGHT", .number(field.weight)))
        case .tag: properties.append(("SEPARATOR", .text(field.separator.map { [$0] } ?? [])))
        case .numeric, .geo: break
        case .vector(let format):
            properties += [
                ("algorithm", IndexReport(format.algorithm)),
                ("data_type", IndexReport(format.element.rawValue)),
                ("dim", .integer(format.dimensions)),
                ("distance_metric", IndexReport(format.metric.rawValue)),
            ]
            for (name, standard) in [("M", 16.0), ("ef_construction", 200)]
            where format.algorithm == "HNSW" {
                let given: Double? = format.tuning.last { $0.name == name.uppercased() }?.value
                properties.append((name, .integer(Int(given ?? standard))))
            }
        }
        self = .attribute(properties, flags: field.flags.words)
    }
}
