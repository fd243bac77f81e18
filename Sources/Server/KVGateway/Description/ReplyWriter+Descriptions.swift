// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

extension ReplyWriter {
    /// Appends the ten elements of `COMMAND INFO` for one command.
    func append(_ command: CommandDescription, to out: inout [UInt8]) {
        beginArray(10, to: &out)
        bulk(command.name, to: &out)
        integer(Int64(command.arity), to: &out)
        append(flags: command.flags, to: &out)
        let range = command.keyRange
        for number in [range.first, range.last, range.step] { integer(Int64(number), to: &out) }
        append(flags: command.categories.words.map { "@" + $0 }, to: &out)
        beginSet(command.tips.count, to: &out)
        for tip in command.tips { bulk(tip, to: &out) }
        beginSet(command.keySpecs.count, to: &out)
        for spec in command.keySpecs { append(spec, to: &out) }
        // Redis sends an empty set, but an array if there are subcommands.
        if command.subcommands.isEmpty { return beginSet(0, to: &out) }
        beginArray(command.subcommands.count, to: &out)
        for subcommand in command.subcommands { append(subcommand, to: &out) }
    }

    func append(flags: [String], to out: inout [UInt8]) {
        beginSet(flags.count, to: &out)
        for flag in flags { simpleString(flag, to: &out) }
    }

    /// One of the two steps of a key specification: finding the start, and finding the keys from there.
    private struct SearchStep {
        let type: String
        var keyword: StaticString?
        var numbers: KeyValuePairs<String, Int> = [:]

        static func index(_ index: Int) -> SearchStep {
            SearchStep(type: "index", numbers: ["index": index])
        }

        static func keyword(_ word: StaticString, from start: Int) -> SearchStep {
            SearchStep(type: "keyword", keyword: word, numbers: ["startfrom": start])
        }

        static func range(last: Int, step: Int = 1, limit: Int = 0) -> SearchStep {
            SearchStep(type: "range", numbers: ["lastkey": last, "keystep": step, "limit": limit])
        }
    }

    private func append(_ spec: KeySpec, to out: inout [UInt8]) {
        let steps: (begin: SearchStep, find: SearchStep) =
            switch spec.search {
            case .range(let first, let last, let step):
                (.index(first), .range(last: last, step: step))
            case .counted(let index, let step):
                (
                    .index(index),
                    SearchStep(
                        type: "keynum", numbers: ["keynumidx": 0, "firstkey": 1, "keystep": step])
                )
            case .after(let word, let start): (.keyword(word, from: start), .range(last: 0))
            case .streams(let start): (.keyword("STREAMS", from: start), .range(last: -1, limit: 2))
            case .unknown: (SearchStep(type: "unknown"), SearchStep(type: "unknown"))
            }
        beginMap(3, to: &out)
        bulk("flags", to: &out)
        append(flags: spec.flags.words, to: &out)
        bulk("begin_search", to: &out)
        append(steps.begin, to: &out)
        bulk("find_keys", to: &out)
        append(steps.find, to: &out)
    }

    private func append(_ step: SearchStep, to out: inout [UInt8]) {
        beginMap(2, to: &out)
        bulk("type", to: &out)
        bulk(step.type, to: &out)
        bulk("spec", to: &out)
        beginMap(step.numbers.count + (step.keyword == nil ? 0 : 1), to: &out)
        if let keyword = step.keyword {
            bulk("keyword", to: &out)
            bulk(keyword.description, to: &out)
        }
        for (name, number) in step.numbers {
            bulk(name, to: &out)
            integer(Int64(number), to: &out)
        }
    }
}
