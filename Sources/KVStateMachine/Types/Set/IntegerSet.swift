// SPDX-License-Identifier: Apache-2.0

/// The members of a small set of integers in ascending order, which is the order of Redis' `intset`.
///
/// Sets are stored in the order of their members' hashes. A reply is sorted when it is made.
struct IntegerSet {
    let members: [ByteView]

    /// Redis' default for `set-max-intset-entries`.
    static let mostMembers: Int = 512

    /// - Returns: nil unless the elements are a set of at most 512 integers.
    init?(_ elements: Elements) {
        guard elements.type == .set else { return nil }
        var numbered: [(number: Int64, member: ByteView)] = []
        var isIntegers: Bool = true
        elements.visit { element in
            guard let number = IntegerText.parse(element.name),
                !numbered.isEmpty || elements.count <= Self.mostMembers
            else {
                isIntegers = false
                return false
            }
            numbered.append((number, element.name))
            return true
        }
        guard isIntegers else { return nil }
        members = numbered.sorted { $0.number < $1.number }.map(\.member)
    }
}

extension KVAnswer {
    /// All members of a set.
    static func members(of set: Elements, _ semantics: Semantics) -> KVAnswer {
        guard semantics.has(.sortedIntegerSets), let integers = IntegerSet(set) else {
            return .elements(ElementAnswer(set, .name, as: .set))
        }
        return .reply(.grouped(integers.members.map { .bytes($0.bytes) }, .set))
    }
}
