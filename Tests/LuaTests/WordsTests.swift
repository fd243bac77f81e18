// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import SwiftRaftLua

@Suite struct `The words of a command` {
    @Test(arguments: [0, 7, -1, 10, 99, 100, -1000, 1 << 53, Int64.max, Int64.min])
    func `have whole numbers in decimal`(number: Int64) {
        let words: LuaWords.Storage = LuaWords.Storage()
        for word: [UInt8] in [[1], []] { words.append(word) }
        words.append(number)
        #expect(Array(LuaWords(words)) == [[1], [], Array(String(number).utf8)])
    }
}
