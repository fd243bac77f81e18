// SPDX-License-Identifier: Apache-2.0

extension CommandSpec {
    /// The chapter of the command reference that a command belongs to, with the defaults for its commands.
    ///
    /// A data type declares its group in its own folder.
    package struct Group: Hashable, Sendable {
        private let name: StaticString
        /// The ACL category of the commands' subject.
        let category: CommandCategories
        /// The class of their keyspace notifications; empty if they have none.
        let events: KeyEvents
        /// The type of collection that they use.
        let type: DataType?
        /// The Lua steps that a script is charged for one of their writes. A change needs a new machine version.
        let writeSteps: Int

        init(
            _ name: StaticString, _ category: CommandCategories, events: KeyEvents = [],
            of type: DataType? = nil, writeSteps: Int? = nil
        ) {
            self.name = name
            self.category = category
            self.events = events
            self.type = type
            self.writeSteps = writeSteps ?? (type == nil ? 400 : 800)
        }

        /// The name that `COMMAND DOCS` returns.
        package var rawValue: String { name.description }

        package static func == (a: Group, b: Group) -> Bool {
            a.category == b.category && a.name.utf8CodeUnitCount == b.name.utf8CodeUnitCount
                && a.name.withUTF8Buffer { left in
                    b.name.withUTF8Buffer { unsafe left.elementsEqual($0) }
                }
        }

        package func hash(into hasher: inout Hasher) { hasher.combine(rawValue) }

        package static var generic: Group { Group("generic", .keyspace, events: .generic) }
        package static var transactions: Group { Group("transactions", .transaction) }
        package static var connection: Group { Group("connection", .connection) }
        package static var server: Group { Group("server", .keyspace) }
        package static var cluster: Group { Group("cluster", .connection) }
        package static var pubsub: Group { Group("pubsub", .pubsub, writeSteps: 800) }
        package static var scripting: Group { Group("scripting", .scripting) }
    }
}
