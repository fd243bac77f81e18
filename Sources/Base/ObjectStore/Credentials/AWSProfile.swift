// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The selected profile in the shared credentials and config files of AWS. A missing file is empty.
struct AWSProfile {
    let name: String
    /// The files that have the profile, in the order of their precedence.
    private let sections: [(path: String, values: [String: String])]

    init(_ settings: ObjectStoreSettings) {
        let name: String = settings.profile ?? settings.variable("AWS_PROFILE") ?? "default"
        let paths: [String?] = [
            settings.credentialsFile
                ?? Self.path(
                    settings.variable("AWS_SHARED_CREDENTIALS_FILE") ?? "~/.aws/credentials",
                    settings),
            Self.path(settings.variable("AWS_CONFIG_FILE") ?? "~/.aws/config", settings),
        ]
        self.name = name
        sections = paths.compactMap { path in
            guard let path, let values = try? Self.values(of: name, in: path), !values.isEmpty
            else { return nil }
            return (path, values)
        }
    }

    var exists: Bool { !sections.isEmpty }

    subscript(key: String) -> String? { sections.compactMap { $0.values[key] }.first }

    /// The file in which the profile has this key.
    func file(with key: String) -> String? { sections.first { $0.values[key] != nil }?.path }

    /// Reads one section of an INI file. Lines before the first section belong to `default`.
    static func values(of profile: String, in path: String) throws(SystemError) -> [String: String]
    {
        let text: String = TextFile.decode(try Files.readAll(path, limit: 1 << 20)).text
        var values: [String: String] = [:]
        var isSelected: Bool = profile == "default"
        // The indentation of a key without a value. Deeper lines after it are the settings of one service.
        var parentDepth: Int = .max
        for raw in text.split(whereSeparator: \.isNewline) {
            let (line, depth): (Substring, Int) = (
                raw.withoutBlankEnds, raw.prefix(while: \.isWhitespace).count
            )
            if line.first == "[" {
                let name: Substring = line.dropFirst().prefix { $0 != "]" }.withoutBlankEnds
                (isSelected, parentDepth) = (name == profile || name == "profile \(profile)", .max)
            } else if isSelected, depth <= parentDepth, line.first != "#", line.first != ";",
                let equals = line.firstIndex(of: "=")
            {
                var value: Substring = line[equals...].dropFirst().withoutBlankEnds
                for marker in [" #", " ;", "\t#", "\t;"] where value.insideQuotes == nil {
                    if let comment = value.firstRange(of: marker) {
                        value = value[..<comment.lowerBound].withoutBlankEnds
                    }
                }
                value = value.insideQuotes ?? value
                values[line[..<equals].withoutBlankEnds.lowercased()] =
                    value.isEmpty ? nil : String(value)
                parentDepth = value.isEmpty ? depth : .max
            }
        }
        return values
    }

    private static func path(_ text: String, _ settings: ObjectStoreSettings) -> String? {
        text.hasPrefix("~/") ? settings.variable("HOME").map { $0 + text.dropFirst() } : text
    }
}
