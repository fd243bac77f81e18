// SPDX-License-Identifier: Apache-2.0

extension CommandSpec {
    /// What ACL rules and `COMMAND` know about a subcommand, such as `CONFIG GET`.
    package struct Subcommand: Sendable {
        /// In lower case, without the container's name.
        package let name: String
        package let arity: Int
        /// The flags that `COMMAND` reports, separated by spaces.
        package let flags: StaticString
        package let categories: CommandCategories
        /// Its key is the word after its name.
        package let keySpec: KeySpec?
        package let tips: [Tip]
        /// Without this feature, a script's caller needs the permission for the container instead.
        let feature: StoreFeature

        /// - Parameter categories: All but `@slow`, which every subcommand has.
        init(
            _ name: String, _ arity: Int, _ flags: StaticString, _ categories: CommandCategories,
            key: KeySpec.Flags? = nil, tips: [Tip] = [], from feature: StoreFeature = .strings
        ) {
            (self.name, self.arity, self.flags) = (name, arity, flags)
            (self.categories, keySpec) = (categories.union(.slow), key.map { .at(2, $0) })
            (self.tips, self.feature) = (tips, feature)
        }
    }

    /// A hint for cluster clients and proxies: to which nodes to send a command, or how to merge the replies.
    package enum Tip: String, Sendable {
        case varies = "nondeterministic_output"
        case unordered = "nondeterministic_output_order"
        case toAllNodes = "request_policy:all_nodes"
        case toAllShards = "request_policy:all_shards"
        case byKey = "request_policy:multi_shard"
        case specialRequest = "request_policy:special"
        case allSucceed = "response_policy:all_succeeded"
        case oneSucceeds = "response_policy:one_succeeded"
        case logicalAnd = "response_policy:agg_logical_and"
        case sum = "response_policy:agg_sum"
        case minimum = "response_policy:agg_min"
        case specialResponse = "response_policy:special"
    }
}
