// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import Testing

@Suite(.timeLimit(.minutes(1))) struct `A thread pool` {
    @Test func `runs each loop on one thread at a time and loses no wake-up`() async throws {
        let pool = ThreadPool(name: "test", threads: 4, hasTimer: true)
        defer { pool.stop() }
        let loops = (0..<8).map { EventLoop(name: "loop-\($0)", pool: pool) }
        let (busy, violations) = (Locked<Set<Int>>([]), Locked(0))
        let done = Gate()
        // Eight tokens circle the loops, so that every loop is woken from other threads.
        let remaining = Locked(8)
        @Sendable func pass(hops: Int, to index: Int) {
            loops[index].perform {
                let isAlone = busy.withLock { $0.insert(index).inserted }
                let next = (index + 1) % loops.count
                if !isAlone || !loops[index].isCurrent || loops[next].isCurrent {
                    violations.withLock { $0 += 1 }
                }
                if hops > 0 {
                    pass(hops: hops - 1, to: next)
                } else if remaining.withLock({ count in
                    count -= 1
                    return count == 0
                }) {
                    done.open()
                }
                busy.withLock { _ = $0.remove(index) }
            }
        }
        for (index, loop) in loops.enumerated() {
            pass(hops: 2000, to: index)
            loop.start()
        }
        try await onThread {
            done.wait()
            for loop in loops { loop.stop() }
            for loop in loops { loop.join() }
        }
        #expect(violations.withLock { $0 } == 0)
    }

    @Test func `runs a task at the same stack depth every time`() async throws {
        let pool = ThreadPool(name: "test", threads: 1)
        defer { pool.stop() }
        let (addresses, done) = (Locked<[Int]>([]), Gate())
        PoolTask(pool: pool).start {
            var local = 0
            let address = withUnsafeMutablePointer(to: &local) { Int(bitPattern: $0) }
            addresses.withLock { $0.append(address) }
            guard addresses.withLock({ $0.count }) == 3 else { return .again }
            done.open()
            return .finished
        }
        try await onThread { done.wait() }
        #expect(addresses.withLock { Set($0).count } == 1)
    }

    @Test func `serves an early deadline while it waits for a later one`() async throws {
        let pool = ThreadPool(name: "test", threads: 1, hasTimer: true)
        defer { pool.stop() }
        let deadline = SystemClock.monotonicNanoseconds() + 20_000_000
        let (reached, runs) = (Gate(), Locked(0))
        PoolTask(pool: pool).start { .at(deadline + 3_600_000_000_000) }
        PoolTask(pool: pool).start {
            runs.withLock { $0 += 1 }
            guard SystemClock.monotonicNanoseconds() >= deadline else { return .at(deadline) }
            reached.open()
            return .finished
        }
        try await onThread { reached.wait() }
        #expect(runs.withLock { $0 } <= 2)
    }

    @Test func `runs a worker's jobs in order, also across offloaded batches`() async throws {
        let (pool, slow) = (
            ThreadPool(name: "test", threads: 3), ThreadPool(name: "slow", threads: 2)
        )
        defer { for pool in [pool, slow] { pool.stop() } }
        let (done, stopped) = (Locked<[Int]>([]), Gate())
        let worker = PooledWorker<Int>(
            pool: pool, capacity: 4, offload: { $0[0].isMultiple(of: 3) ? slow : nil },
            body: { batch in done.withLock { [batch] in $0 += batch } })
        try await onThread {
            for job in 0..<200 { _ = eventually { worker.submit(job) } }
            worker.stop(drain: true) { stopped.open() }
            stopped.wait()
        }
        #expect(done.withLock { $0 } == Array(0..<200))
        #expect(!worker.submit(0))
    }

    @Test func `adds at most 64 threads for long tasks, and can add them again later`() async throws
    {
        let pool = ThreadPool(name: "test", threads: 1)
        defer { pool.stop() }
        for _ in 0..<2 {
            let (gate, begun, ended) = (Gate(), Locked(0), Locked(0))
            defer { gate.open() }
            for _ in 0..<100 {
                pool.run {
                    pool.withExtraThread {
                        begun.withLock { $0 += 1 }
                        gate.wait()
                    }
                    ended.withLock { $0 += 1 }
                }
            }
            #expect(try await onThread { eventually { begun.withLock { $0 >= 65 } } })
            // Start some threads elsewhere, which gives a pool without a limit the time to do the same.
            for _ in 0..<10 { try await onThread {} }
            #expect(begun.withLock { $0 } == 65)
            gate.open()
            #expect(try await onThread { eventually { ended.withLock { $0 == 100 } } })
        }
    }

    @Test func `refuses to watch a descriptor for a pooled loop`() {
        let pool = ThreadPool(name: "test", threads: 1, hasTimer: true)
        defer { pool.stop() }
        #expect(throws: SystemError.self) {
            try EventLoop(name: "pooled", pool: pool)
                .register(FileDescriptor(rawValue: 0), interest: .read, handler: Handler())
        }
    }
}
