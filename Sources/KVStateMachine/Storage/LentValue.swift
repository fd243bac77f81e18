// SPDX-License-Identifier: Apache-2.0

/// A long value that is sent to clients directly from the store's memory.
///
/// The store neither changes nor frees the value while this object exists. A write to the key allocates a new value,
/// and the clients keep the old one.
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

    /// The value, which is valid as long as this object exists.
    @unsafe package var bytes: UnsafeRawBufferPointer { unsafe value.buffer }

    /// True if the key has been overwritten or deleted, so that only clients keep this memory alive.
    package var isGivenUp: Bool { entry.isGivenUp }
}

/// The lent values of a store. All clients that receive the same value share one object.
package final class Loans {
    private struct Loan {
        weak var value: LentValue?
    }

    /// The loans by the address of their entry.
    private var loans: [UInt: Loan] = [:]

    /// A lent value may outlive its store, so the loans keep the store's memory alive.
    fileprivate let allocator: SlabAllocator

    init(_ allocator: SlabAllocator) { self.allocator = allocator }

    package var isEmpty: Bool { loans.isEmpty }

    /// The total size of the values that are still being sent to clients, but that the store has released.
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
    /// Lends the string value with which a read command has replied. See ``answer(_:_:at:)``.
    /// - Parameter count: The length of the reply, if it may be only a part of the value. For a part, the result is
    ///   nil.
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
