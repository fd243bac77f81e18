// SPDX-License-Identifier: Apache-2.0

/// Makes the conditions on `TEXT` fields. A scope has the numbers of the fields, and a result of nil stands for a stop word.
///
/// A run is what a user takes for one word. In a script without spaces, the index has a word for each of its characters.
extension ClauseParser {
    func word(_ run: [[UInt8]], stems: Bool, in scope: [Int]) throws -> Condition? {
        guard !stopWords.contains(Array(run.joined())) else { return nil }
        guard run.count == 1 else { return try phrase(run, in: scope) }
        return try terms(
            .exact(run[0]), in: scope, stem: stems ? .stem(EnglishStemmer.stem(run[0])) : nil)
    }

    func phrase(_ all: [[UInt8]], in scope: [Int]) throws -> Condition? {
        let words: [[UInt8]] = try all.filter { !stopWords.contains($0) }.map(checked)
        guard words.count > 1 else {
            return try words.first.map { try terms(.exact($0), in: scope) }
        }
        let conditions: [Condition] = try scope.map { field in
            let sets: [TermSet] = try words.map { try makeSet([.exact($0)], field: field) }
            return try make(.phrase(sets), on: field)
        }
        return try Condition.any(of: conditions) ?? make(.nothing)
    }

    func emptyText(in scope: [Int]) throws -> Condition {
        try requireEmptyValues(in: scope)
        return try terms(.exact([]), in: scope)
    }

    func affix(_ run: [[UInt8]], openStart: Bool, openEnd: Bool, in scope: [Int]) throws
        -> Condition
    {
        let patterns: [TermPattern] = run.enumerated().compactMap { index, word in
            let (start, end): (Bool, Bool) = (
                openStart && index == 0, openEnd && index == run.count - 1
            )
            guard start || end || !stopWords.contains(word) else { return nil }
            return TermPattern(word, openStart: start, openEnd: end)
        }
        return try sequence(patterns, slop: 0, in: scope)
    }

    func wildcards(_ text: [UInt8], in scope: [Int]) throws -> Condition {
        let rules: SearchRules = scanner.rules
        let words: [[UInt8]] = Array(rules.runs(inLiteral: text).joined())
        let whole: Condition = try terms(
            TermPattern(wildcards: rules.folded(text), rules), in: scope)
        guard words.count > 1 else { return whole }
        var (patterns, slop): ([TermPattern], Int?) = ([], 0)
        for (index, word) in words.enumerated() where !stopWords.contains(word) {
            let (stars, marks): (Int, Int) = (word.count { $0 == 0x2A }, word.count { $0 == 0x3F })
            guard stars + marks == word.count else {
                patterns.append(TermPattern(wildcards: word, rules))
                continue
            }
            patterns += repeatElement(.glob([TermPattern.anyCharacter]), count: marks)
            if stars > 0, index > 0, index < words.count - 1 { slop = nil }
        }
        return try make(.any([whole, try sequence(patterns, slop: slop, in: scope)]))
    }

    /// A run of several words matches if at most `distance` of them are missing, and at most as many others lie between them.
    func similar(to run: [[UInt8]], _ distance: Int, in scope: [Int]) throws -> Condition {
        guard run.joined().count <= 256 else {
            throw scanner.error("a fuzzy word has at most 256 bytes", .restricted)
        }
        guard run.count > 1 else {
            let isStandalone: Bool =
                scanner.rules != .release3 && CharacterClass(run[0].codePoints[0]) == .standalone
            // One edit would turn it into every other ideograph.
            let word: FuzzyWord = FuzzyWord(
                run[0], distance: isStandalone ? 0 : distance, scanner.rules)
            return try terms(.similar(word), in: scope)
        }
        var choices: [Condition] = []
        func omit(_ count: Int, of words: [[UInt8]], from start: Int) throws {
            guard count > 0 else {
                return choices.append(
                    try sequence(words.map(TermPattern.exact), slop: distance, in: scope))
            }
            for index in words.indices.dropFirst(start) {
                try omit(count - 1, of: Array(words[..<index] + words[(index + 1)...]), from: index)
            }
        }
        try omit(min(distance, run.count - 1), of: run, from: 0)
        return try make(.any(choices))
    }

    /// Words in their order within one field.
    private func sequence(_ patterns: [TermPattern], slop: Int?, in scope: [Int]) throws
        -> Condition
    {
        guard patterns.count > 1 else {
            return try patterns.first.map { try terms($0, in: scope) } ?? make(.nothing)
        }
        let conditions: [Condition] = try scope.map { field in
            let all: Condition = try make(.all(try patterns.map { try terms($0, in: [field]) }))
            (all.slop, all.isOrdered) = (slop, true)
            return all
        }
        return try Condition.any(of: conditions) ?? make(.nothing)
    }

    private func terms(_ pattern: TermPattern, in scope: [Int], stem: TermPattern? = nil)
        throws -> Condition
    {
        let word: TermSet.Word = TermSet.Word()
        let conditions: [Condition] = try scope.map { field in
            let stems: Bool = !definition.fields[field].flags.contains(.noStem)
            let all: [TermPattern] = [pattern] + (stems ? stem.map { [$0] } ?? [] : [])
            return try make(.terms(try makeSet(all, field: field, word: word)), on: field)
        }
        return try Condition.any(of: conditions) ?? make(.nothing)
    }
}
