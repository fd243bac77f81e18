// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Reconciles each `KvdCluster` when it or one of its pods changes, and periodically.
package final class Controller: Sendable {
    private struct Key: Hashable {
        let namespace: String
        let name: String
    }

    private struct Entry {
        let task: PoolTask
        /// True if the resource may have changed since the last reconciliation began.
        var isDirty: Bool = true
    }

    private let options: OperatorOptions
    private let leadership: Leadership
    private let pool: ThreadPool = ThreadPool(name: "reconcile", threads: 4, hasTimer: true)
    private let entries: Locked<[Key: Entry]> = Locked([:])

    private init(_ options: OperatorOptions, _ leadership: Leadership) {
        (self.options, self.leadership) = (options, leadership)
    }

    /// Runs until the process gets SIGTERM or SIGINT. Call it before any other thread starts.
    package static func run(_ options: OperatorOptions) throws {
        Signals.ignoreBrokenPipe()
        let signals: FileDescriptor = try Signals.signalFD(for: [.terminate, .interrupt])
        var lease: LeaseHolder = try LeaseHolder(options)
        Log.info("waiting for the lease", ["identity": options.identity])
        let controller: Controller = Controller(options, lease.leadership)
        controller.watch()
        var isLeader: Bool = false
        repeat {
            do { try lease.renew() } catch {
                Log.warning("cannot update the lease", ["error": error])
            }
            if lease.leadership.isHeld != isLeader {
                isLeader.toggle()
                Log.info(isLeader ? "acquired the lease" : "lost the lease")
                controller.entries.withLock { for entry in $0.values { entry.task.schedule() } }
            }
        } while try signals.wait(for: .read, timeoutMilliseconds: lease.interval).isEmpty
        lease.release()
        Log.info("stopped")
    }

    private func watch() {
        let clusters: Watcher = Watcher(options: options, kind: .cluster, selector: "") {
            self.schedule(Key(namespace: $0["metadata"]["namespace"].plainText, name: $0.name))
        }
        let pods: Watcher = Watcher(options: options, kind: .pod, selector: Observer.selector) {
            let key: Key = Key(
                namespace: $0["metadata"]["namespace"].plainText,
                name: $0.controller["name"].plainText)
            self.entries.withLock { $0[key]?.task.schedule() }
        }
        Thread.spawn(name: "watch-clusters") { clusters.run() }
        Thread.spawn(name: "watch-pods") { pods.run() }
    }

    private func schedule(_ key: Key) {
        entries.withLock { entries in
            let task: PoolTask = entries[key]?.task ?? startTask(key)
            entries[key] = Entry(task: task)
            task.schedule()
        }
    }

    private func startTask(_ key: Key) -> PoolTask {
        let reconciler: Locked<Reconciler> = Locked(
            Reconciler(namespace: key.namespace, name: key.name, options, leadership))
        let task: PoolTask = PoolTask(pool: pool)
        task.start {
            self.entries.withLock { $0[key]?.isDirty = false }
            if let next = reconciler.withLock({ $0.run() }) { return .at(UInt64(next) * 1_000_000) }
            return self.entries.withLock { entries in
                // The resource is gone, unless it has just been created again.
                guard entries[key]?.isDirty == false else { return .again }
                entries[key] = nil
                return .finished
            }
        }
        return task
    }
}
