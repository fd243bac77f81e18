// SPDX-License-Identifier: Apache-2.0

/// Counts the bytes that the containers of this module read and write, so that tests can compare work with charges.
///
/// The containers report to it, not the code that charges steps: a forgotten charge is still counted. Release builds
/// contain none of it.
package enum WorkMeter {
    #if DEBUG
        /// Bytes since a test set this to 0; nil while nothing is measured. Set it only in a process of its own.
        @safe nonisolated(unsafe) package static var bytes: Int?
    #endif

    @inline(__always)
    static func note(bytes count: Int) {
        #if DEBUG
            if let before = bytes { bytes = before + count }
        #endif
    }

    /// An element counts as the 8 bytes of a value.
    @inline(__always)
    static func note(elements count: Int) {
        #if DEBUG
            note(bytes: 8 * count)
        #endif
    }
}
