// SPDX-License-Identifier: Apache-2.0

/// What a command answers to a script, and a script to its client.
///
/// A client that speaks RESP2 gets a boolean as 1 or 0, maps and sets as arrays, and the other kinds
/// of RESP3 as bulk strings.
public enum LuaReply: Sendable, Equatable {
    /// A whole number.
    case integer(Int64)
    /// Any bytes.
    case bulk([UInt8])
    /// Nothing.
    case null
    /// A word such as `OK`.
    case status([UInt8])
    /// An error: a code in capitals, a space, and a message; no dash before it.
    case error([UInt8])
    /// Replies in their order.
    case array([LuaReply])
    /// RESP3: keys, each followed by its value.
    case map([LuaReply])
    /// RESP3: replies of which none is there twice.
    case set([LuaReply])
    /// RESP3: a number with a fraction.
    case double(Double)
    /// RESP3: true or false.
    case boolean(Bool)
    /// RESP3: digits of a number of any size.
    case bigNumber([UInt8])
    /// RESP3: text with the three letters of its format.
    case verbatim(format: [UInt8], [UInt8])
}
