// SPDX-License-Identifier: Apache-2.0

/// The blocks of a PEM file, whatever its encoding, indentation and line breaks.
///
/// OpenSSL skips what it does not recognize, so a damaged block could silently shorten a chain or a list of CAs.
struct PEMFile {
    private let path: String
    private let contents: [UInt8]
    private var blocks: [(label: String, body: [UInt8])] = []
    private var hasEncryptedKey = false

    private static let begin = Array("-----BEGIN ".utf8)
    private static let dashes = Array("-----".utf8)

    /// Reads a file. Blocks.
    /// - Throws: If the file cannot be read, or a block is incomplete.
    init(path: String) throws(TLSError) {
        self.path = path
        do throws(SystemError) { contents = try Files.readAll(path, limit: 16 << 20) } catch {
            throw TLSError("\(error)")
        }
        let lines = TextFile.decode(contents).text.split(whereSeparator: \.isNewline)
        let text = lines.map(\.withoutBlankEnds).filter { !$0.hasPrefix("#") }.joined(
            separator: "\n")
        var rest = Array(text.utf8)[...]
        while let start = rest.firstRange(of: Self.begin) {
            rest = rest[start.upperBound...]
            let name = rest.prefix { $0 != UInt8(ascii: "-") && $0 != UInt8(ascii: "\n") }
            rest = rest[name.endIndex...]
            guard rest.starts(with: Self.dashes) else { continue }
            rest = rest.dropFirst(Self.dashes.count)
            let label = String(decoding: name, as: UTF8.self)
            guard let end = rest.firstRange(of: Array("-----END \(label)-----".utf8)),
                rest[..<end.lowerBound].firstRange(of: Self.begin) == nil
            else { throw TLSError("\(path) is truncated: a BEGIN \(label) line has no END line") }
            add(label, rest[..<end.lowerBound])
            rest = rest[end.upperBound...]
        }
    }

    private mutating func add(_ label: String, _ body: ArraySlice<UInt8>) {
        if label.hasPrefix("ENCRYPTED") || body.firstRange(of: Array(",ENCRYPTED".utf8)) != nil {
            hasEncryptedKey = true
            return
        }
        // A file that went through JSON or an environment variable has \n in place of its line breaks.
        var digits: [UInt8] = []
        var isEscaped = false
        for byte in body {
            if !isEscaped, byte > UInt8(ascii: " "), byte != UInt8(ascii: "\\") {
                digits.append(byte)
            }
            isEscaped = byte == UInt8(ascii: "\\")
        }
        blocks.append((label, digits))
    }

    /// Checks that the file has a block of a kind.
    /// - Parameters:
    ///   - label: How the label of the block ends.
    ///   - kind: What such a block is called in a message.
    ///   - tool: The `openssl` command that converts it.
    func require(_ label: String, _ kind: String, tool: String) throws(TLSError) {
        if blocks.contains(where: { $0.label.hasSuffix(label) }) { return }
        let cause =
            if hasEncryptedKey, tool == "pkey" {
                "the key has a passphrase; remove it with openssl pkey -in \(path) -out NEW"
            } else if let other = blocks.first?.label {
                "it contains a PEM block of type \(other); check that the files are not swapped"
            } else if contents.first == 0x30, contents.contains(where: { $0 >= 0x80 }) {
                "the file is binary (DER or PKCS #12), not PEM; convert it with"
                    + " openssl \(tool) -inform DER or openssl pkcs12"
            } else if contents.starts(with: "LS0tLS1CRUdJTi".utf8) {
                "the file is base64-encoded PEM; decode it with base64 -d"
            } else if contents.isEmpty {
                "the file is empty"
            } else {
                "expected PEM text with a -----BEGIN line"
            }
        throw TLSError("no \(kind) in \(path): \(cause)")
    }

    /// Calls `body` with the path of a file that has the blocks in the standard form. A key never reaches a disk.
    func withStandardPath<Result>(_ body: (String) -> Result) -> Result {
        let standard = standardForm
        guard standard != contents else { return body(path) }
        // In a sandbox without such files, OpenSSL gets the file as it is.
        return BackEnd.withMemoryFile(standard, body) ?? body(path)
    }

    private var standardForm: [UInt8] {
        var bytes: [UInt8] = []
        for (label, body) in blocks {
            bytes += "-----BEGIN \(label)-----\n".utf8
            for start in stride(from: 0, to: body.count, by: 64) {
                bytes += body[start...].prefix(64)
                bytes.append(UInt8(ascii: "\n"))
            }
            bytes += "-----END \(label)-----\n".utf8
        }
        return bytes
    }
}
