// SPDX-License-Identifier: Apache-2.0

/// Martin Porter's second stemming algorithm for English, as the Snowball project describes it.
struct EnglishStemmer {
    private typealias Rules = [(suffix: [UInt8], replacement: [UInt8])]

    /// A `Y` is a y that acts as a consonant.
    private var word: [UInt8]
    /// The starts of the regions R1 and R2.
    private var (first, second): (Int, Int) = (0, 0)

    private static let exceptions: Rules = rules(
        """
        skis:ski skies:sky dying:die lying:lie tying:tie idly:idl gently:gentl ugly:ugli \
        early:earli only:onli singly:singl sky:sky news:news howe:howe atlas:atlas cosmos:cosmos \
        bias:bias andes:andes
        """)
    private static let invariants: Rules = rules(
        "inning outing canning herring earring proceed exceed succeed")
    private static let prefixes: Rules = rules("gener commun arsen")
    private static let plurals: Rules = rules("sses:ss ied:i ies:i us:us ss:ss s")
    private static let participles: Rules = rules("eedly:ee eed:ee ingly edly ing ed")
    private static let derivations: Rules = rules(
        """
        tional:tion enci:ence anci:ance abli:able entli:ent izer:ize ization:ize ational:ate \
        ation:ate ator:ate alism:al aliti:al alli:al fulness:ful ousli:ous ousness:ous iveness:ive \
        iviti:ive biliti:ble bli:ble ogi:og fulli:ful lessli:less li
        """)
    private static let adjectives: Rules = rules(
        "tional:tion ational:ate alize:al icate:ic iciti:ic ical:ic ful ness ative")
    private static let endings: Rules = rules(
        "al ance ence er ic able ible ant ement ment ent ism ate iti ous ive ize ion")

    /// The longest suffix comes first.
    private static func rules(_ text: String) -> Rules {
        text.utf8.split(separator: 0x20).map { rule in
            let parts: [[UInt8]] = rule.split(separator: UInt8(ascii: ":")).map(Array.init)
            return (parts[0], parts.count > 1 ? parts[1] : [])
        }.sorted { $0.suffix.count > $1.suffix.count }
    }

    /// - Parameter word: In lower case. It is its own stem unless it has only ASCII letters.
    static func stem(_ word: [UInt8]) -> [UInt8] {
        guard word.count > 2, word.allSatisfy({ $0 &- 0x61 < 26 }) else { return word }
        if let known = exceptions.first(where: { $0.suffix == word }) { return known.replacement }
        var stemmer: EnglishStemmer = EnglishStemmer(word: word)
        stemmer.markRegions()
        stemmer.removePlural()
        if !invariants.contains(where: { $0.suffix == stemmer.word }) {
            stemmer.removeParticiple()
            stemmer.removeDerivations()
            stemmer.removeLastLetter()
        }
        return stemmer.word.map { $0 | 0x20 }
    }

    private init(word: [UInt8]) { self.word = word }

    private func has(_ letters: String, at index: Int) -> Bool {
        word.indices.contains(index) && letters.utf8.contains(word[index])
    }

    private func isVowel(at index: Int) -> Bool { has("aeiouy", at: index) }

    private func hasVowel(before end: Int) -> Bool { (0..<max(0, end)).contains(where: isVowel) }

    private func isShortSyllable(before end: Int) -> Bool {
        guard end >= 2, !isVowel(at: end - 1), isVowel(at: end - 2) else { return false }
        return end == 2 || !isVowel(at: end - 3) && !has("wxY", at: end - 1)
    }

    private func match(_ rules: Rules) -> (suffix: String, start: Int, replacement: [UInt8])? {
        rules.first {
            $0.suffix.last == word.last && word.suffix($0.suffix.count) == $0.suffix[...]
        }
        .map { ($0.suffix.string, word.count - $0.suffix.count, $0.replacement) }
    }

    private mutating func markRegions() {
        for index in word.indices
        where has("y", at: index) && (index == 0 || isVowel(at: index - 1)) {
            word[index] = UInt8(ascii: "Y")
        }
        func region(after start: Int) -> Int {
            word.indices.dropFirst(start + 1).first { !isVowel(at: $0) && isVowel(at: $0 - 1) }
                .map { $0 + 1 } ?? word.count
        }
        first =
            Self.prefixes.first { word.starts(with: $0.suffix) }?.suffix.count ?? region(after: 0)
        second = region(after: first)
    }

    private mutating func removePlural() {
        guard let (suffix, start, replacement) = match(Self.plurals),
            suffix != "s" || hasVowel(before: start - 1)
        else { return }
        word[start...] = replacement[...]
        if suffix.hasPrefix("ie"), start <= 1 { word.append(UInt8(ascii: "e")) }
    }

    private mutating func removeParticiple() {
        defer {
            let last: Int = word.count - 1
            if last > 1, has("yY", at: last), !isVowel(at: last - 1) {
                word[last] = UInt8(ascii: "i")
            }
        }
        guard let (_, start, replacement) = match(Self.participles) else { return }
        guard replacement.isEmpty else {
            if start >= first { word[start...] = replacement[...] }
            return
        }
        guard hasVowel(before: start) else { return }
        word.removeSubrange(start...)
        if ["at", "bl", "iz"].contains(Array(word.suffix(2)).string) {
            word.append(UInt8(ascii: "e"))
        } else if start > 1, word[start - 1] == word[start - 2], has("bdfgmnprt", at: start - 1) {
            word.removeLast()
        } else if first == start, isShortSyllable(before: start) {
            word.append(UInt8(ascii: "e"))
        }
    }

    private mutating func removeDerivations() {
        if let (suffix, start, replacement) = match(Self.derivations), start >= first,
            suffix != "ogi" || has("l", at: start - 1),
            suffix != "li" || has("cdeghkmnrt", at: start - 1)
        {
            word[start...] = replacement[...]
        }
        if let (suffix, start, replacement) = match(Self.adjectives),
            start >= (suffix == "ative" ? second : first)
        {
            word[start...] = replacement[...]
        }
        if let (suffix, start, _) = match(Self.endings), start >= second,
            suffix != "ion" || has("st", at: start - 1)
        {
            word.removeSubrange(start...)
        }
    }

    private mutating func removeLastLetter() {
        let last: Int = word.count - 1
        let isSilentE: Bool =
            has("e", at: last)
            && (last >= second || last >= first && !isShortSyllable(before: last))
        if isSilentE || last >= second && has("l", at: last) && has("l", at: last - 1) {
            word.removeLast()
        }
    }
}
