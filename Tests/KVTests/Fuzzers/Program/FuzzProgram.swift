// SPDX-License-Identifier: Apache-2.0

@preconcurrency import Glibc
import Raft
import SwiftRaftPlatform

/// `raftfuzz`: runs one target under libFuzzer. Tests/Simulation/fuzz.py builds and starts it.
///
/// `FUZZ_TARGET` names the target, and the arguments are libFuzzer's. The seeds are first written to the folder that
/// `FUZZ_SEEDS` names, if it is set.
@main enum FuzzProgram {
    /// Only the fuzzing thread uses it, once that has started.
    nonisolated(unsafe) static var mutator: FuzzMutator?

    static func main() throws {
        guard
            let target = fuzzTargets.first(where: { $0.name == Process.environment["FUZZ_TARGET"] })
        else {
            print("set FUZZ_TARGET to one of \(fuzzTargets.map(\.name))")
            exit(2)
        }
        let mutator = try FuzzMutator(for: target)
        Self.mutator = mutator
        if let folder = Process.environment["FUZZ_SEEDS"] {
            for (number, seed) in mutator.seeds.enumerated() {
                guard let file = fopen("\(folder)/seed-\(number)", "w") else {
                    perror(folder)
                    exit(2)
                }
                fwrite(seed, 1, seed.count, file)
                fclose(file)
            }
        }
        // A member starts its threads in the same way, so the stack has the same size.
        Thread.spawn(name: "fuzz") {
            takeSignals()
            var (count, arguments) = (CommandLine.argc, CommandLine.unsafeArgv)
            exit(runDriver(&count, &arguments) { testOneInput($0, $1) })
        }
        var all = sigset_t()
        sigfillset(&all)
        while true { sigsuspend(&all) }
    }

    /// Lets the calling thread report a stack overflow and the end of its CPU time.
    private static func takeSignals() {
        var none = sigset_t()
        pthread_sigmask(SIG_SETMASK, &none, nil)
        var stack = stack_t(ss_sp: malloc(1 << 20), ss_flags: 0, ss_size: 1 << 20)
        sigaltstack(&stack, nil)
        signal(SIGPROF) { _ in
            fputs("Fatal error: the input exceeded its CPU time\n", stderr)
            abort()
        }
    }

    /// Unlike libFuzzer's timeout, this does not depend on the machine's load. Zero removes the limit.
    static func limitCPUTime(seconds: Int) {
        var timer = itimerval(
            it_interval: timeval(), it_value: timeval(tv_sec: seconds, tv_usec: 0))
        setitimer(.init(ITIMER_PROF.rawValue), &timer, nil)
    }
}

/// Runs the target on one pattern, and traps at a finding.
@_cdecl("LLVMFuzzerTestOneInput")
public func testOneInput(_ data: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    let pattern = FuzzPattern(Array(UnsafeBufferPointer(start: data, count: count)))
    FuzzProgram.limitCPUTime(seconds: 30)
    defer { FuzzProgram.limitCPUTime(seconds: 0) }
    do {
        _ = try FuzzProgram.mutator?.target.run(pattern.expanded(limit: 1 << 20))
    } catch {
        fatalError("\(error)")
    }
    return 0
}

/// Changes a pattern in place, with libFuzzer's mutations or ours, and returns its new length.
@_cdecl("LLVMFuzzerCustomMutator")
public func mutateInput(
    _ data: UnsafeMutablePointer<UInt8>, _ count: Int, _ capacity: Int, _ seed: UInt32
) -> Int {
    if seed.isMultiple(of: 2) { return mutateBytes(data, count, capacity) }
    var pattern = Array(UnsafeBufferPointer(start: data, count: count))
    FuzzProgram.mutator?.random = SplitMix64(seed: UInt64(seed))
    FuzzProgram.mutator?.mutate(&pattern)
    data.update(from: pattern, count: min(pattern.count, capacity))
    return min(pattern.count, capacity)
}

@_extern(c, "LLVMFuzzerMutate")
private func mutateBytes(_ data: UnsafeMutablePointer<UInt8>, _ count: Int, _ capacity: Int) -> Int

@_extern(c, "LLVMFuzzerRunDriver")
private func runDriver(
    _ count: UnsafeMutablePointer<CInt>,
    _ arguments: UnsafeMutablePointer<UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>>,
    _ body: @convention(c) (UnsafePointer<UInt8>?, Int) -> CInt
) -> CInt

// The tests have these in StoreSupport.swift, which needs the simulator.
extension String {
    var bytes: [UInt8] { Array(utf8) }
    var words: [[UInt8]] { split(separator: " ").map { Array($0.utf8) } }
}
