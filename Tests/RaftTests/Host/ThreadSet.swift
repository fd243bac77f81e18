// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

/// The distinct threads that have called ``addCurrent()``.
///
/// It marks them with a thread-local value, because a new thread can get the `pthread_t` of one that has ended.
final class ThreadSet: Sendable {
    private let key: pthread_key_t
    private let total = Locked(0)

    init() {
        var key = pthread_key_t()
        precondition(pthread_key_create(&key, nil) == 0, "cannot create a thread-local key")
        self.key = key
    }

    deinit { pthread_key_delete(key) }

    var count: Int { total.withLock { $0 } }

    func addCurrent() {
        guard pthread_getspecific(key) == nil else { return }
        pthread_setspecific(key, Unmanaged.passUnretained(self).toOpaque())
        total.withLock { $0 += 1 }
    }
}
