// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftLua

// Machine version 16 recognizes limits by their texts. This list replays its logs, so it must never change.
extension KVError {
    /// True if the error undoes a script or transaction without ``StoreFeature/atomicLimits``.
    var isLimitInVersion16: Bool {
        Self.limitPrefixes.contains { text.starts(with: $0) } || Self.otherLimits.contains(self)
            || Self.limitSuffixes.contains { text.suffix($0.count).elementsEqual($0) }
    }

    private static let limitPrefixes: [[UInt8]] = [
        "TOOLARGE ", "OOM the index ", "ERR Bad data format: it has ", "ERR FUNCTION LOAD timeout",
        "ERR PREFIX needs an integer", "ERR DIM needs an integer",
        "ERR string exceeds maximum allowed size (proto-max-bulk-len): ",
        "ERR bit offset is not an integer or out of range: ",
    ].map { Array($0.utf8) }

    private static let limitSuffixes: [[UInt8]] = [
        "the number is too long", "characters, with its repetitions written out",
    ].map { Array($0.utf8) }

    private static let otherLimits: [KVError] = [
        .patternTooLong, .tooManyMembers, .tooManyBits, .tooManyBitFields, .tooManyStreams,
        .tooManyMessages, .outOfMemory, .transactionOutOfSteps(.largeScripts),
    ]
}
