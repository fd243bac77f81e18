// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

// The reply to COMMAND DOCS.
extension ReplyWriter {
    /// A command or subcommand, named as `get` or `config|get`, with its arguments.
    private typealias Form = (name: String, arguments: [CommandArgument])

    /// The forms of each command by its name, converted on first use.
    private static let forms: [String: [Form]] = Dictionary(
        uniqueKeysWithValues: CommandSpec.all.filter(\.isListed).map { spec in
            let forms: [Form] = spec.forms.map {
                ($0.name.joined(separator: "|").lowercased(), CommandArgument.list($0.syntax.parts))
            }
            return (spec.name.description, forms)
        })

    /// Appends a command's name and its entry in `COMMAND DOCS`.
    func append(documentationOf spec: CommandSpec, to out: inout [UInt8]) {
        let name: String = spec.name.description
        let forms: [Form] = Self.forms[name] ?? []
        if let form = forms.first, form.name == name { return append(form, of: spec, to: &out) }
        beginEntry(name, of: spec, adding: "subcommands", to: &out)
        beginMap(forms.count, to: &out)
        for form in forms { append(form, of: spec, to: &out) }
    }

    private func append(_ form: Form, of spec: CommandSpec, to out: inout [UInt8]) {
        beginEntry(
            form.name, of: spec, adding: form.arguments.isEmpty ? nil : "arguments", to: &out)
        if !form.arguments.isEmpty { append(form.arguments, to: &out) }
    }

    /// Appends the fields that every entry has, and the name of a last field whose value the caller appends.
    private func beginEntry(
        _ name: String, of spec: CommandSpec, adding last: String?, to out: inout [UInt8]
    ) {
        bulk(name, to: &out)
        let fields: [(String, String)] = [
            ("summary", spec.summary.description), ("since", spec.since.description),
            ("group", spec.group.rawValue), ("complexity", spec.complexity.description),
        ]
        beginMap(fields.count + (last == nil ? 0 : 1), to: &out)
        for (name, text) in fields {
            bulk(name, to: &out)
            bulk(text, to: &out)
        }
        if let last { bulk(last, to: &out) }
    }

    private func append(_ arguments: [CommandArgument], to out: inout [UInt8]) {
        beginArray(arguments.count, to: &out)
        for argument in arguments {
            let (hasFlags, isGroup) = (!argument.flags.isEmpty, !argument.arguments.isEmpty)
            beginMap(2 + [argument.token != nil, hasFlags, isGroup].count { $0 }, to: &out)
            bulk("name", to: &out)
            bulk(argument.name, to: &out)
            bulk("type", to: &out)
            bulk(argument.kind.rawValue, to: &out)
            if let token = argument.token {
                bulk("token", to: &out)
                bulk(token, to: &out)
            }
            if hasFlags {
                bulk("flags", to: &out)
                append(flags: argument.flags, to: &out)
            }
            if isGroup {
                bulk("arguments", to: &out)
                append(argument.arguments, to: &out)
            }
        }
    }
}
