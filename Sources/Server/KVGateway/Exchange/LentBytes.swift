// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// A string value that is sent straight from the store.
///
/// The back end keeps the bytes valid and unchanged until it gets ``Notice/loanReturned(_:)`` or ``Notice/disconnected``.
/// A replica that stops before that leaves a copy.
@safe
package struct LentBytes {
    private final class Replacement: Sendable {
        let bytes: Mutex<[UInt8]?> = Mutex(nil)
    }

    package var id: UInt64
    @unsafe private let bytes: UnsafeRawBufferPointer
    private let replacement: Replacement = Replacement()

    init(id: UInt64, bytes: UnsafeRawBufferPointer) {
        self.id = id
        unsafe self.bytes = bytes
    }

    package var count: Int { unsafe bytes.count }

    package func withBytes(_ body: (UnsafeRawBufferPointer) -> Void) {
        replacement.bytes.withLock { unsafe $0?.withUnsafeBytes(body) ?? body(bytes) }
    }

    /// After this returns, no thread reads the store's bytes.
    func replace(by copy: [UInt8]) { replacement.bytes.withLock { $0 = copy } }
}
