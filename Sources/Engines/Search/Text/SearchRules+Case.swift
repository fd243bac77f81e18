// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

extension SearchRules {
    /// The form in which words, tags and sort keys are compared. It can be three times as long.
    func folded(_ text: [UInt8]) -> [UInt8] {
        guard self != .release3 else { return Tokenizer.lowercased(text) }
        var (result, folder): ([UInt8], CaseFolder) = (text, CaseFolder())
        folder.fold(&result)
        return result
    }

    func lowercased(_ text: [UInt8]) -> [UInt8] {
        guard self != .release3, text.contains(where: { $0 >= 0x80 }) else {
            return text.map { $0 &- 0x41 < 26 ? $0 + 0x20 : $0 }
        }
        var codes: [UInt32] = text.codePoints
        // A sigma has another form at the end of a word.
        for index in codes.indices where codes[index] == 0x3A3 {
            if Self.startsCased(codes[..<index].reversed()),
                !Self.startsCased(codes[(index + 1)...])
            {
                codes[index] = 0x3C2
            }
        }
        return Self.map(codes, by: .lowercase)
    }

    func uppercased(_ text: [UInt8]) -> [UInt8] {
        guard self != .release3, text.contains(where: { $0 >= 0x80 }) else {
            return text.map { $0 &- 0x61 < 26 ? $0 - 0x20 : $0 }
        }
        return Self.map(text.codePoints, by: .uppercase)
    }

    private static func startsCased(_ codes: some Sequence<UInt32>) -> Bool {
        guard let code = codes.first(where: { CharacterClass($0) != .mark }) else { return false }
        return CharacterTable.lowercase[code] != nil || CharacterTable.uppercase[code] != nil
    }

    private static func map(_ codes: [UInt32], by table: CharacterTable) -> [UInt8] {
        var result: [UInt8] = []
        for code in codes {
            if let parts = table[code] {
                for part in parts { result.append(codePoint: part) }
            } else {
                result.append(codePoint: code)
            }
        }
        return result
    }
}

extension [UInt8] {
    /// The steps of a ``SearchMeter`` that folding the text, or changing its case, may take.
    var conversionSteps: Int { contains { $0 >= 0x80 } ? 4 * count : count / 4 }
}
