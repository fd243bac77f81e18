// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

extension Thread {
    /// Blocks the current thread. A signal handler can end the pause early.
    package static func pause(milliseconds: Int) {
        _ = poll(nil, 0, Int32(clamping: max(0, milliseconds)))
    }
}
