// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import SwiftRaftPlatform
import Testing

/// Backups as operators take and use them.
@Suite(.serialized, .timeLimit(.minutes(1))) struct `Backups of a running member` {
    private let directory = TemporaryDirectory()
    private var file: String { "\(directory.path)/backup.kvd" }

    init() throws { try Files.makeDirectory(directory.path) }

    /// Saves what a member has that was given a value, and kills it.
    /// - Parameter body: What else is done as long as it runs; is given the options that lead there.
    private func save(
        _ body: @escaping @Sendable ([String]) throws -> Void = { _ in }
    ) async throws -> ProgramRun {
        let (path, file) = ("\(directory.path)/old", file)
        return try await ProgramRun.of("kvd", LoneMember.arguments(path)) { process in
            let member = try LoneMember(process, path)
            let endpoint = ["--endpoints", member.client.description]
            let set = try ProgramRun(of: ProgramRun.start("kvcli", endpoint + ["set", "a", "1"]))
            #expect(set.status == .exited(0))
            let save = try ProgramRun(
                of: ProgramRun.start("kvcli", endpoint + ["snapshot", "save", file]))
            #expect(save.status == .exited(0) && save.error == "")
            let status = try ProgramRun(
                of: ProgramRun.start("kvcli", ["snapshot", "status", file]))
            #expect(status.status == .exited(0) && status.output == save.output)
            try body(endpoint)
            try process.send(.kill)
        }
    }

    /// The value as a member has it that is started on a directory for the first time.
    private func value(in path: String) async throws -> String? {
        let output = Locked<String?>(nil)
        let run = try await ProgramRun.of("kvd", LoneMember.arguments(path)) { process in
            let member = try LoneMember(process, path)
            let get = try ProgramRun(
                of: ProgramRun.start(
                    "kvcli", ["--endpoints", member.client.description, "get", "a"]))
            output.withLock { $0 = get.output }
            try process.send(.terminate)
        }
        #expect(run.status == .exited(0))
        return output.withLock { $0 }
    }

    @Test(.slow) func `what was saved is there in a new cluster, and not over another's data`()
        async throws
    {
        defer { directory.remove() }
        _ = try await save()
        let restore = ["snapshot", "restore", file, "--data-dir", "\(directory.path)/new"]
        let restored = try await ProgramRun.of("kvcli", restore)
        #expect(restored.status == .exited(0))
        #expect(try await ProgramRun.of("kvcli", restore).status == .exited(0))
        #expect(try await value(in: "\(directory.path)/new") == "1\n")
        #expect(try await ProgramRun.of("kvcli", restore).status == .exited(1))
    }

    @Test(.slow) func `a folder keeps as many as it is to, and leaves other files alone`()
        async throws
    {
        defer { directory.remove() }
        let folder = "\(directory.path)/daily"
        try Files.makeDirectory(folder)
        let old = (1...3).map { "2026-01-0\($0)T03-00-00.000Z.kvd" }
        // The clock was ahead once, and a backup was not done in time.
        let future = "2999-01-01T03-00-00.000Z.kvd"
        for name in old + [future, old[0] + ".part", "notes.txt", "monday.kvd"] {
            try Files.open("\(folder)/\(name)", [.write, .create]).close()
        }
        _ = try await save { endpoint in
            let save = try ProgramRun(
                of: ProgramRun.start(
                    "kvcli", endpoint + ["snapshot", "save", folder, "--keep", "2"]))
            #expect(save.status == .exited(0) && save.error.hasPrefix("Saved as \(folder)/20"))
        }
        let names = try Files.list(folder).sorted()
        #expect(names.count == 4 && !old.contains(names[0]))
        #expect(names.suffix(3) == [future, "monday.kvd", "notes.txt"])
        try Files.unlink("\(folder)/\(future)")
        try Files.open("\(folder)/\(old[0])", [.write, .create]).close()
        let newest = try await ProgramRun.of("kvcli", ["snapshot", "status", folder])
        #expect(newest.status == .exited(0))
    }

    @Test(.slow, arguments: [false, true])
    func `a save leaves the files of a running save alone, and replaces those of a killed one`(
        isFolder: Bool
    ) async throws {
        defer { directory.remove() }
        let folder = "\(directory.path)/daily"
        try Files.makeDirectory(folder)
        let target = isFolder ? [folder, "--keep", "1"] : ["\(folder)/one.kvd"]
        let partial = isFolder ? "2026-01-01T03-00-00.000Z.kvd.part" : "one.kvd.part"
        try Files.open("\(folder)/\(partial)", [.write, .create]).close()
        _ = try await save { endpoint in
            let command = ["snapshot", "save"] + target
            let other = try Files.open(isFolder ? folder : "\(folder)/\(partial)")
            #expect(try Files.tryLock(other))
            let blocked = try ProgramRun(
                of: ProgramRun.start("kvcli", endpoint + ["--timeout", "0.2"] + command))
            other.close()
            #expect(blocked.status == .exited(1) && blocked.error.contains("another process"))
            #expect(try Files.list(folder) == [partial])
            let save = try ProgramRun(of: ProgramRun.start("kvcli", endpoint + command))
            #expect(save.status == .exited(0))
            #expect(try Files.list(folder).map { $0.hasSuffix(".kvd") } == [true])
        }
    }

    @Test func `a backup that fails costs no earlier one`() async throws {
        defer { directory.remove() }
        let old = "2026-01-01T03-00-00.000Z.kvd"
        try Files.open("\(directory.path)/\(old)", [.write, .create]).close()
        let run = try await ProgramRun.of(
            "kvcli",
            [
                "--endpoints", "127.0.0.1:1", "--timeout", "0.2", "snapshot", "save",
                directory.path, "--keep", "1",
            ])
        #expect(run.status == .exited(2))
        #expect(try Files.list(directory.path) == [old])
    }

    @Test(.slow) func `a damaged backup, and none, have a status of their own`() async throws {
        defer { directory.remove() }
        _ = try await save()
        let descriptor = try Files.open(file, [.write])
        try Files.pwrite(descriptor, [0xFF], at: 50)
        descriptor.close()
        for arguments in [["status", file], ["restore", file, "--data-dir", file + ".d"]] {
            let run = try await ProgramRun.of("kvcli", ["snapshot"] + arguments)
            #expect(run.status == .exited(3) && run.output == "")
            #expect(run.error.contains("damaged"))
        }
        let missing = try await ProgramRun.of("kvcli", ["snapshot", "status", file + "x"])
        #expect(missing.status == .exited(6) && missing.error.contains("No such file"))
    }

    @Test(.slow) func `what a killed member has left begins a new cluster, if somebody says so`()
        async throws
    {
        defer { directory.remove() }
        _ = try await save()
        let recover = ["recover", "--data-dir", "\(directory.path)/old"]
        let refused = try await ProgramRun.of("kvd", recover, input: "no\n")
        #expect(refused.status == .exited(1) && refused.error.contains("nothing was changed"))
        #expect(refused.output.contains("may have taken effect"))
        let done = try await ProgramRun.of("kvd", recover, input: "yes\n")
        #expect(done.status == .exited(0))
        let again = try await ProgramRun.of("kvd", recover)
        #expect(again.status == .exited(0) && again.output.contains("already recovered"))
        #expect(try await value(in: "\(directory.path)/old") == "1\n")
        let nothing = try await ProgramRun.of(
            "kvd", ["recover", "--yes", "--data-dir", "\(directory.path)/none"])
        #expect(nothing.status == .exited(3))
    }
}
