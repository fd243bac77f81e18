// SPDX-License-Identifier: Apache-2.0

public import SwiftRaftPlatform

@_exported public import enum SwiftRaftPlatform.SwiftRaftPlatformAnchor

/// A thread that waits for I/O and timers, and that nodes, transports and your code can share.
///
/// Calls between objects on the same event loop need no thread hop. See <doc:SharingAnEventLoop>.
/// These members are supported:
///
/// | Member | Purpose |
/// | --- | --- |
/// | `init(name:) throws` | Creates a loop that is not running yet. |
/// | `start()` | Runs the loop on a new thread. Call it once. |
/// | `run()` | Runs the loop on the calling thread instead, until it is stopped. |
/// | `perform(_:)` | Runs a closure on the loop. The closure must not block. |
/// | `isCurrent` | Whether the caller is on the loop's thread. |
/// | `stop()` | Asks the loop to stop. Stop its nodes first. |
/// | `join()` | Blocks until the loop has stopped. |
public typealias RaftEventLoop = EventLoop
