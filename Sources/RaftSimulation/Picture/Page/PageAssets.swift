// SPDX-License-Identifier: Apache-2.0

/// The HTML, CSS and JavaScript of the timeline page, which the build embeds in the library from `Assets`.
enum PageAssets {
    static let page = text(of: PackageResources.page_html)
    static let failure = text(of: PackageResources.failure_html)
    static let style = text(of: PackageResources.page_css)
    /// The timeline page's scripts, concatenated. They share one scope, and each may use what the earlier ones define.
    static let script = [
        PackageResources.data_js, PackageResources.view_js, PackageResources.theme_js,
        PackageResources.layout_js, PackageResources.lanes_js, PackageResources.activity_js,
        PackageResources.messages_js, PackageResources.overview_js, PackageResources.picking_js,
        PackageResources.details_js, PackageResources.search_js, PackageResources.input_js,
    ].map(text(of:)).joined(separator: "\n")

    /// Replaces each `{{name}}` in a template. The inserted text is not searched for names.
    static func fill(_ template: String, with values: [String: String]) -> String {
        var result = ""
        var rest = template[...]
        while let open = rest.firstRange(of: "{{"),
            let close = rest[open.upperBound...].firstRange(of: "}}")
        {
            let name = String(rest[open.upperBound..<close.lowerBound])
            guard let value = values[name] else {
                preconditionFailure("the template has an unknown placeholder '\(name)'")
            }
            result += rest[..<open.lowerBound]
            result += value
            rest = rest[close.upperBound...]
        }
        return result + rest
    }

    /// Returns an embedded file's text without its first line, which names the license, and without its final newline.
    private static func text(of file: [UInt8]) -> String {
        let body = file.drop { $0 != UInt8(ascii: "\n") }.dropFirst().dropLast()
        return String(decoding: body, as: UTF8.self)
    }
}
