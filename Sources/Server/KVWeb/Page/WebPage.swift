// SPDX-License-Identifier: Apache-2.0

/// A file of the dashboard, which is part of the program.
enum WebPage: String, CaseIterable {
    case index = "/"
    case style = "/dashboard.css"
    case script = "/dashboard.js"
    case cluster = "/cluster.js"
    case score = "/score.js"
    case groups = "/groups.js"
    case keys = "/keys.js"
    case editor = "/editor.js"
    case form = "/form.js"
    case types = "/types.js"
    case byteStrings = "/bytes.js"
    case api = "/api.js"
    case table = "/table.js"
    case inspect = "/inspect.js"
    case search = "/search.js"
    case members = "/members.js"
    case changes = "/changes.js"
    case words = "/words.js"
    case icon = "/favicon.svg"

    /// The file at a path; nil if there is none.
    init?(path: String) { self.init(rawValue: path) }

    /// What kind of file it is.
    var type: String {
        switch self {
        case .index: "text/html; charset=utf-8"
        case .style: "text/css; charset=utf-8"
        case .script, .cluster, .score, .groups, .keys, .editor, .form, .types, .byteStrings, .api,
            .table, .inspect, .search, .members, .changes, .words:
            "text/javascript; charset=utf-8"
        case .icon: "image/svg+xml"
        }
    }

    /// Its bytes.
    var bytes: [UInt8] {
        switch self {
        case .index: PackageResources.index_html
        case .style: PackageResources.dashboard_css
        case .script: PackageResources.dashboard_js
        case .cluster: PackageResources.cluster_js
        case .score: PackageResources.score_js
        case .groups: PackageResources.groups_js
        case .keys: PackageResources.keys_js
        case .editor: PackageResources.editor_js
        case .form: PackageResources.form_js
        case .types: PackageResources.types_js
        case .byteStrings: PackageResources.bytes_js
        case .api: PackageResources.api_js
        case .table: PackageResources.table_js
        case .inspect: PackageResources.inspect_js
        case .search: PackageResources.search_js
        case .members: PackageResources.members_js
        case .changes: PackageResources.changes_js
        case .words: PackageResources.words_js
        case .icon: PackageResources.favicon_svg
        }
    }

    /// What the page may do: run its own script, and speak to the members.
    static let policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src http: https:;"
        + " base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
}
