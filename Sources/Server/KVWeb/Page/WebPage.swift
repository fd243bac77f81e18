// SPDX-License-Identifier: Apache-2.0

internal import CKVWebAssets

/// A file of the dashboard. `Assets/assets.c` embeds these files in the program.
struct WebPage: Equatable {
    let type: String
    let bytes: [UInt8]

    /// The file at a path; nil if there is none.
    init?(path: String) {
        let name: String = path == "/" ? "index.html" : String(path.dropFirst())
        // C would take a zero byte for the end of the name.
        guard path != "/index.html", !name.utf8.contains(0), let text = unsafe kvweb_asset(name)
        else { return nil }
        bytes = Array(unsafe String(cString: text).utf8)
        type =
            switch name.split(separator: ".").last {
            case "html": "text/html; charset=utf-8"
            case "css": "text/css; charset=utf-8"
            case "svg": "image/svg+xml"
            case _: "text/javascript; charset=utf-8"
            }
    }

    /// What the page may do: run its own script, and speak to the members.
    static let policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src http: https:;"
        + " base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
}
