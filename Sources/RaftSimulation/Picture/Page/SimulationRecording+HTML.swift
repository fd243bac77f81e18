// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension SimulationRecording {
    /// Renders the recording as a self-contained HTML page.
    ///
    /// The page has a timeline of the members' roles, messages, logs, disk jobs, calls and faults.
    /// The URL fragment selects the view: `#t=1.2s&zoom=50ms` shows 50 ms around 1.2 s. The same
    /// recording always produces the same bytes.
    /// - Parameters:
    ///   - title: The page's title, as plain text.
    ///   - replayCommand: The command that replays the run, as plain text.
    /// - Complexity: O(*n*) in the size of the recording.
    public func html(title: String, replayCommand: String) -> String {
        PageAssets.fill(
            PageAssets.page,
            with: [
                "title": Self.escaped(title), "command": Self.escaped(replayCommand),
                "figures": figures, "verdict": verdict, "omitted": omitted,
                "recording": PageData.json(of: self), "style": PageAssets.style,
                "script": PageAssets.script,
            ]) + "\n"
    }

    private var figures: String {
        [
            "seed <b>\(seed)</b>", Self.count(members.count, "member"),
            "\(Self.seconds(end)) virtual", Self.count(events, "event"),
            "\(Self.count(acknowledged, "call")) answered", Self.count(faultCount, "fault"),
            "trace hash <code>\(hexadecimal(traceHash))</code>",
        ].map { "<span>\($0)</span>" }.joined(separator: " ")
    }

    private var verdict: String {
        guard let failure else {
            return "<p class=\"verdict passed\">Every property held.</p>"
        }
        let rows = failure.failure.rows.map {
            "<dt>\($0.label)</dt><dd>\(Self.escaped($0.text))</dd>"
        }
        return PageAssets.fill(
            PageAssets.failure,
            with: [
                "property": Self.escaped(failure.failure.property),
                "time": Self.seconds(failure.time), "rows": rows.joined(separator: "\n"),
            ])
    }

    private var omitted: String {
        var parts = omissions.map {
            "\($0.count) \($0.what) before \(Self.seconds($0.before))"
        }
        if begin > Interval(nanoseconds: 0) {
            parts.insert("everything before \(Self.seconds(begin))", at: 0)
        }
        guard !parts.isEmpty else { return "" }
        return "<p class=\"omitted\">Left out: \(parts.joined(separator: ", ")).</p>"
    }

    private static func count(_ count: Int, _ what: String) -> String {
        "\(count) \(what)\(count == 1 ? "" : "s")"
    }

    /// Formats a time as seconds with three decimals, such as `1.250 s`.
    static func seconds(_ time: Interval) -> String {
        let milliseconds = time.nanoseconds / 1_000_000
        return "\(milliseconds / 1000).\("\(1000 + milliseconds % 1000)".dropFirst()) s"
    }

    /// Escapes text for use in an HTML element or a quoted attribute.
    static func escaped(_ text: String) -> String {
        var result = ""
        for character in text.unicodeScalars {
            switch character {
            case "&": result += "&amp;"
            case "<": result += "&lt;"
            case ">": result += "&gt;"
            case "\"": result += "&quot;"
            case "'": result += "&#39;"
            default: result.unicodeScalars.append(character)
            }
        }
        return result
    }
}
