// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

/// A script, compiled once to be run any number of times, on any machine.
public struct LuaScript: Sendable {
    /// The SHA-1 of the text in 40 lower-case hexadecimal digits, by which `EVALSHA` names it.
    public let digest: String
    /// What the first line says of the script, such as `#!lua flags=no-writes`; nil if it is program.
    public let flags: Flags?
    let program: Program

    /// An estimate of the memory of the compiled program.
    package var byteCount: Int { program.bytes }

    /// What a script promises or asks for in its first line.
    public struct Flags: OptionSet, Sendable {
        /// One bit for each flag.
        public let rawValue: Int

        /// Makes flags of their bits.
        public init(rawValue: Int) { self.rawValue = rawValue }

        /// It calls no command that writes.
        public static let noWrites = Flags(rawValue: 1)
        /// It may run when memory is full.
        public static let allowOOM = Flags(rawValue: 2)
        /// It may run on data that may be old.
        public static let allowStale = Flags(rawValue: 4)
        /// It doesn't run on a cluster.
        public static let noCluster = Flags(rawValue: 8)
        /// It may use keys of several slots.
        public static let allowCrossSlotKeys = Flags(rawValue: 16)

        /// In the order of their bits.
        private static let names = [
            "no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys",
        ]

        init?(named name: String) {
            guard let bit = Self.names.firstIndex(of: name) else { return nil }
            rawValue = 1 << bit
        }

        /// The names of those that are set.
        public var words: [String] {
            Self.names.indices.filter { rawValue >> $0 & 1 == 1 }.map { Self.names[$0] }
        }
    }

    /// Compiles a text in the newest revision.
    /// - Throws: ``LuaSyntaxError``.
    /// - Complexity: O(*n*) in the length of the text.
    public init(_ text: [UInt8]) throws(LuaSyntaxError) {
        var meter: CompileMeter = CompileMeter()
        try self.init(text, in: .boundedCompilation, meter: &meter)
    }

    /// Compiles a text. All revisions that accept the text produce the same script.
    /// - Parameters:
    ///   - text: The source code.
    ///   - revision: Decides which texts are accepted.
    ///   - meter: Counts the work.
    /// - Throws: ``LuaSyntaxError``.
    public init(_ text: [UInt8], in revision: LuaRevision, meter: inout CompileMeter)
        throws(LuaSyntaxError)
    {
        flags = try Self.flags(of: text)
        do throws(SyntaxFault) {
            program = try Program.compile(
                Source(text: text, name: "user_script"), in: revision, meter: &meter)
        } catch {
            let introduction = "ERR Error compiling script (new function): "
            throw LuaSyntaxError(message: Array(introduction.utf8) + error.message)
        }
        digest = SHA1.hex(text)
    }

    private static func flags(of text: [UInt8]) throws(LuaSyntaxError) -> Flags? {
        guard text.starts(with: "#!".utf8) else { return nil }
        guard let end = text.firstIndex(of: ASCII.lineFeed) else {
            throw LuaSyntaxError("Invalid script shebang")
        }
        let words = String(decoding: text[..<end], as: UTF8.self).split { $0.isWhitespace }
        guard words.first == "#!lua" else {
            throw LuaSyntaxError("Unexpected engine in script shebang: \(words.first ?? "")")
        }
        var flags: Flags = []
        for word in words.dropFirst() {
            guard word.hasPrefix("flags=") else {
                throw LuaSyntaxError("Unknown lua shebang option: \(word)")
            }
            for name in word.dropFirst(6).split(separator: ",") {
                guard let flag = Flags(named: String(name)) else {
                    throw LuaSyntaxError("Unexpected flag in script shebang: \(name)")
                }
                flags.insert(flag)
            }
        }
        return flags
    }
}

/// A text is no program.
public struct LuaSyntaxError: Error, Sendable, Equatable {
    /// What is wrong, as Redis tells its client: `ERR Error compiling script (new function): …`.
    public let message: [UInt8]
    /// True if the text has met a limit that Redis does not have.
    package var isLimit: Bool = false
}

extension LuaSyntaxError {
    init(_ reason: String, isLimit: Bool = false) {
        self.init(message: Array("ERR \(reason)".utf8), isLimit: isLimit)
    }
}
