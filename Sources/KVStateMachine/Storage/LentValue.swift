// SPDX-License-Identifier: Apache-2.0

/// A long value on its way to clients, sent from where it lies.
///
/// The store leaves it alone until everybody has let go of this: a change makes another value, and the old one is
/// theirs.
package final class LentValue {
    private let entry: Entry
    private let value: ByteView
    private let loans: Loans

    fileprivate init(_ entry: Entry, _ loans: Loans) {
        value = entry.value
        entry.lend()
        self.entry = entry
        self.loans = loans
    }

    deinit {
        loans.end(entry)
        entry.giveBack(in: loans.allocator)
    }

    package var count: Int { entry.valueLength }

    /// The value, good as long as this object.
    @unsafe package var bytes: UnsafeRawBufferPointer { unsafe value.buffer }

    /// Whether the store has another value now, or none: the memory is there for clients alone.
    package var isGivenUp: Bool { entry.isGivenUp }
}

/// The values of a store that are lent: each is one object, to however many clients it goes.
package final class Loans {
    private struct Loan {
        weak var value: LentValue?
    }

    /// By where they lie.
    private var loans: [UInt: Loan] = [:]

    /// A lent value may outlive its store, so the loans keep the store's memory alive.
    fileprivate let allocator: SlabAllocator

    init(_ allocator: SlabAllocator) { self.allocator = allocator }

    package var isEmpty: Bool { loans.isEmpty }

    /// Bytes of values that clients are still sent and the store does not have any more.
    package var givenUpBytes: Int {
        loans.values.reduce(0) { sum, loan in  // unordered: a sum
            guard let value = loan.value, value.isGivenUp else { return sum }
            return sum + value.count
        }
    }

    func lend(_ entry: Entry) -> LentValue {
        if let value = loans[entry.address]?.value { return value }
        let value = LentValue(entry, self)
        loans[entry.address] = Loan(value: value)
        return value
    }

    fileprivate func end(_ entry: Entry) { loans[entry.address] = nil }
}

extension KVStore {
    /// Lends the string that a command answers with which asks for one: see ``answer(_:_:at:)``.
    /// - Parameter count: How many bytes it has answered with, if that may be only a part: then nil is returned.
    package borrowing func lend(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, count: Int? = nil
    ) -> LentValue? {
        var call = CommandCall(command, unsafe ByteView(arguments), now: now)
        // `RANDOMKEY` answers with bytes too.
        guard !call.isEmpty else { return nil }
        let key = call.key()
        guard let entry = databases.read(command.database, { $0.peek(key) }), entry.isString,
            entry.valueLength == count ?? entry.valueLength
        else { return nil }
        return loans.lend(entry)
    }
}
