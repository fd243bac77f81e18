// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

// Prints the calls per second of three members in one process, and the CPU time of one call in microseconds.
// Arguments: empty|codable|read, the number of callers, and the milliseconds to run.

struct Empty: WireCodable, Sendable {
    init() {}
    init(from _: inout ByteReader) {}
    func write(to _: inout ByteWriter) {}
}

enum Update: Codable {
    case set(key: String, value: Int)
    case remove(key: String)
}

protocol Counting: StateMachine where Environment == Void {
    var count: Int { get }
}

struct EmptyMachine: Counting, Codable {
    var count: Int = 0
    init(_: Void) {}
    mutating func apply(_: Empty, _: ApplyContext) -> Int {
        count += 1
        return count
    }
}

struct CodableMachine: Counting, Codable {
    var count: Int = 0
    init(_: Void) {}
    mutating func apply(_: Update, _: ApplyContext) -> Int {
        count += 1
        return count
    }
}

func measure<Machine: Counting>(
    _: Machine.Type, writes: Bool = true,
    _ call: @escaping @Sendable (RaftNode<Machine>) async throws -> Void
) async throws {
    let numbers: [Int] = CommandLine.arguments.compactMap { Int($0) }
    let network: InMemoryNetwork = InMemoryNetwork()
    let nodes: [RaftNode<Machine>] = try (1...3).map {
        try RaftNode(
            NodeConfiguration(member: $0, of: ["a", "b", "c"]), transport: network.makeTransport(),
            fileSystem: InMemoryFileSystem())
    }
    for node in nodes { Task { try await node.run() } }
    for node in nodes { try await node.ready() }
    let id: MemberID? = await nodes[0].status().leader
    guard let leader = nodes.first(where: { $0.member == id }) else { exit(1) }
    let (start, cpu): (ContinuousClock.Instant, clock_t) = (.now, clock())
    let end: ContinuousClock.Instant = start + .milliseconds(numbers[1])
    let total: Int = try await withThrowingTaskGroup { tasks in
        for _ in 0..<numbers[0] {
            tasks.addTask {
                var count: Int = 0
                while .now < end {
                    for _ in 0..<8 { try await call(leader) }
                    count += 8
                }
                return count
            }
        }
        return try await tasks.reduce(0, +)
    }
    print(Double(total) / ((.now - start) / .seconds(1)), Double(clock() - cpu) / Double(total))
    for node in nodes where try await node.read(.linearizable, { $0.count }) != (writes ? total : 0)
    { exit(1) }
}

if CommandLine.arguments[1] == "empty" {
    try await measure(EmptyMachine.self) { _ = try await $0.propose(Empty()) }
} else if CommandLine.arguments[1] == "codable" {
    try await measure(CodableMachine.self) { _ = try await $0.propose(.set(key: "key", value: 1)) }
} else {
    try await measure(EmptyMachine.self, writes: false) { _ = try await $0.read { $0.count } }
}
