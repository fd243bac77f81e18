// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import Testing

@testable import kvd

@Suite struct PackagedConfigTests {
    /// The settings of deploy/kvd.conf. An example replaces an earlier setting of the same name.
    private func settings(withExamples: Bool) throws -> [Substring: Substring] {
        let root = #filePath.split(separator: "/").dropLast(4).joined(separator: "/")
        let bytes = try Files.readAll("/\(root)/deploy/kvd.conf", limit: 1 << 20)
        var settings: [Substring: Substring] = ["data-dir": "/var/lib/kvd"]
        for line in String(decoding: bytes, as: UTF8.self).split(separator: "\n") {
            guard let match = line.wholeMatch(of: /(#?)([a-z-]+) = (.*)/) else { continue }
            if withExamples || match.1.isEmpty { settings[match.2] = match.3 }
        }
        return settings
    }

    private func options(_ values: [Substring: Substring]) throws -> ServerOptions {
        var settings = try Settings(flags: [], names: ServerOptions.names, home: "/h")
        let text = values.map { "\($0.key) = \($0.value)\n" }.joined()
        try settings.add(file: text, path: "kvd.conf", names: ServerOptions.names)
        return try ServerOptions(settings)
    }

    @Test func `the file is valid as shipped`() throws {
        #expect(try options(settings(withExamples: false)).warnings.isEmpty)
    }

    @Test(arguments: [["join", "advertise-peer-address"], ["id", "initial-cluster"]])
    func `all examples for an initial or a joining member are valid together`(
        omitted: [String]
    ) throws {
        var values = try settings(withExamples: true).filter { !omitted.contains(String($0.key)) }
        var paths: [String] = []
        defer { for path in paths { try? Files.unlink(path) } }
        for name in ["cluster-secret-file", "password-file"] as [Substring] {
            let path = "/tmp/kvd-\(name)-\(SystemRandom.uint64())"
            let file = try Files.open(path, [.write, .create, .secret])
            defer { file.close() }
            paths.append(path)
            try Files.pwrite(file, Array(path.utf8), at: 0)
            #expect(values.updateValue(path[...], forKey: name) != nil)
        }
        let options = try options(values)
        #expect(options.residentMemory != nil && options.tls != nil)
    }
}
