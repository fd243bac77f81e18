// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import SwiftRaftPlatform

@Suite(.timeLimit(.minutes(1))) struct `A large file that is removed` {
    private static let step = Files.releasedBytes
    private static let bytes = [UInt8](repeating: 7, count: 4 * step)

    private func make(_ path: String) throws -> FileDescriptor {
        let file = try Files.open(path, [.write, .create, .exclusive])
        try Files.pwrite(file, Self.bytes, at: 0)
        return file
    }

    /// How large it is after each step of its release.
    private func sizes(releasing file: FileDescriptor, in directory: String) -> [Int?] {
        var sizes: [Int?] = []
        Files.release(Files.Unlinked(file: file, directory: directory)) { _ in
            sizes.append(try? Files.size(file))
        }
        return sizes
    }

    @Test func `loses its name at once`() throws {
        try withTemporaryDirectory { directory in
            try make("\(directory)/old").close()
            try Files.unlinkGradually("\(directory)/old")
            #expect(try Files.list(directory) == [])
            let error = #expect(throws: SystemError.self) {
                try Files.unlinkGradually("\(directory)/old")
            }
            #expect(error?.isNotFound == true)
        }
    }

    @Test(.linuxBackEnd) func `gives its room back step by step`() throws {
        try withTemporaryDirectory { directory in
            let file = try make("\(directory)/old")
            try Files.unlink("\(directory)/old")
            #expect(sizes(releasing: file, in: directory) == [3, 2, 1].map { $0 * Self.step })
        }
    }

    @Test(.portableBackEnd) func `is never cut where other readers cannot be detected`() throws {
        try withTemporaryDirectory { directory in
            let file = try make("\(directory)/old")
            try Files.unlink("\(directory)/old")
            #expect(sizes(releasing: file, in: directory) == [])
        }
    }

    @Test func `stays whole for who has it open`() throws {
        try withTemporaryDirectory { directory in
            let file = try make("\(directory)/old")
            let reader = try Files.open("\(directory)/old")
            defer { reader.close() }
            try Files.unlink("\(directory)/old")
            #expect(sizes(releasing: file, in: directory) == [])
            #expect(try Files.size(reader) == Self.bytes.count)
        }
    }

    @Test func `stays whole under another name`() throws {
        try withTemporaryDirectory { directory in
            let file = try make("\(directory)/old")
            try Files.rename("\(directory)/old", to: "\(directory)/copy")
            #expect(sizes(releasing: file, in: directory) == [])
            #expect(try Files.readAll("\(directory)/copy", limit: 5 * Self.step) == Self.bytes)
        }
    }

    @Test func `stays whole unless it is certain that a power cut leaves it without a name`() throws
    {
        try withTemporaryDirectory { directory in
            let file = try make("\(directory)/old")
            try Files.unlink("\(directory)/old")
            #expect(sizes(releasing: file, in: "\(directory)/cannot-be-synced") == [])
        }
    }
}
