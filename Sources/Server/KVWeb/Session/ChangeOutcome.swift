// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftJSON

/// What `KV.MEMBER` and `KV.MOVELEADER` answer, as it comes: a number, or a list that begins with one or two.
struct ChangeOutcome {
    private var numbers: [Int64] = []
    private var isList = false
    /// How many replies are still to come.
    private var left = 1

    /// Takes a part of the reply, but for the bytes of values.
    /// - Returns: Whether it was the last.
    mutating func take(_ part: ReplyReader.Part) -> Bool {
        switch part {
        case .list(let count):
            isList = true
            left += count - 1
        case .integer(let number):
            numbers.append(number)
            left -= 1
        case .valueEnd, .status, .null, .error: left -= 1
        case .value, .bytes: break
        }
        return left == 0
    }

    /// `{"leader": 2}`, or `{"index": 17}` and the id of who was added.
    var json: JSON {
        let names = isList ? ["index", "id"] : ["leader"]
        return .object(zip(names, numbers).map { ($0, .integer($1)) })
    }
}
