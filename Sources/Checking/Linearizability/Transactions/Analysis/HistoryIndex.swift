// SPDX-License-Identifier: Apache-2.0

/// The writes and committed reads of a history, by key. Transactions, keys and writes are identified by array index.
struct HistoryIndex {
    struct Write {
        let transaction: Int
        let value: Int
        /// The same transaction's previous write to the key.
        let previous: Int?
        /// False if the same transaction writes to the key again.
        var isFinal: Bool = true
    }

    /// A read by a committed transaction. The value of a register is a list of at most one element.
    struct Read {
        let transaction: Int
        let values: [Int]
        /// How many of `values` other transactions wrote. The reader appended the rest.
        let externalCount: Int
    }

    struct Key {
        /// The index in ``HistoryIndex/keys``.
        let number: Int
        let name: String
        /// Nil while no step has shown whether the key is a list or a register.
        var isList: Bool?
        /// The key's writes, in the order of the history.
        var writes: [Int] = []
        var writeByValue: [Int: Int] = [:]
        var reads: [Read] = []

        var quoted: String { Wording.key(name) }
    }

    let transactions: [RecordedTransaction]
    private(set) var keys: [Key] = []
    private(set) var writes: [Write] = []
    private var keyByName: [String: Int] = [:]
    /// For each transaction, whether it committed or a committed transaction read one of its writes.
    private var isEffective: [Bool]

    /// Collects the writes, and reports what makes the history invalid.
    init(_ transactions: [RecordedTransaction], _ findings: inout Findings) {
        self.transactions = transactions
        isEffective = transactions.map { $0.outcome == .committed }
        for (number, transaction) in transactions.enumerated() {
            if transaction.outcome == .committed,
                transaction.completed.map({ $0 < transaction.invoked }) ?? true
            {
                findings.add(
                    .invalidHistory, [number],
                    "\(Wording.name(number)) needs a completion time at or after its invocation.")
            }
            for step in transaction.steps { add(step, of: number, &findings) }
        }
    }

    /// Whether the transaction certainly took effect. The checker treats every other transaction as if it never ran.
    func tookEffect(_ transaction: Int) -> Bool { isEffective[transaction] }

    private mutating func add(
        _ step: RecordedTransaction.Step, of transaction: Int, _ findings: inout Findings
    ) {
        let key: Int = keyByName[step.key] ?? keys.count
        if key == keys.count {
            keyByName[step.key] = key
            keys.append(Key(number: key, name: step.key))
        }
        let (isList, written): (Bool?, Int?) =
            switch step {
            case .append(_, let value): (true, value)
            case .write(_, let value): (false, value)
            case .readList(_, let values): (values.isEmpty ? nil : true, nil)
            case .read(_, let value): (value == nil ? nil : false, nil)
            }
        guard let isList, written != nil || tookEffect(transaction) else { return }
        if keys[key].isList == !isList {
            findings.add(
                .invalidHistory, [transaction],
                "\(keys[key].quoted) is used both as a list and as a register.")
        }
        keys[key].isList = isList
        guard let written else { return }
        if let other = keys[key].writeByValue.updateValue(writes.count, forKey: written) {
            findings.add(
                .invalidHistory, [writes[other].transaction, transaction],
                "\(written) is written to \(keys[key].quoted) twice. Values must be unique per key."
            )
        }
        let previous: Int? = keys[key].writes.last.flatMap {
            writes[$0].transaction == transaction ? $0 : nil
        }
        if let previous { writes[previous].isFinal = false }
        keys[key].writes.append(writes.count)
        writes.append(Write(transaction: transaction, value: written, previous: previous))
    }

    /// What one transaction has done to one key so far.
    private struct Access {
        var transaction: Int = -1
        var written: [Int] = []
        /// The state before the transaction, once a read has shown it.
        var before: ArraySlice<Int>?
    }

    /// Collects the reads, and reports those that contradict earlier steps of their own transaction.
    mutating func collectReads(_ findings: inout Findings) {
        var accesses: [Access] = Array(repeating: Access(), count: keys.count)
        for (number, transaction) in transactions.enumerated()
        where transaction.outcome == .committed {
            for step in transaction.steps {
                guard let key = keyByName[step.key] else { continue }
                if accesses[key].transaction != number {
                    accesses[key] = Access(transaction: number)
                }
                let values: [Int]
                switch step {
                case .append(_, let value), .write(_, let value):
                    accesses[key].written.append(value)
                    continue
                case .readList(_, let list): values = list
                case .read(_, let value): values = value.map { [$0] } ?? []
                }
                if !addRead(values, of: key, &accesses[key]) {
                    findings.add(
                        .internalInconsistency, [number],
                        "A read of \(keys[key].quoted) contradicts the earlier steps of \(Wording.name(number))."
                    )
                }
            }
        }
        for key in keys where !key.writes.allSatisfy({ tookEffect(writes[$0].transaction) }) {
            markObservedWriters(of: key)
        }
    }

    /// Returns false, and leaves the read out, if the read contradicts `access`.
    private mutating func addRead(_ values: [Int], of key: Int, _ access: inout Access) -> Bool {
        if keys[key].isList == false, let last = access.written.last { return values == [last] }
        let external: ArraySlice<Int> = values.dropLast(access.written.count)
        guard values[external.count...].elementsEqual(access.written),
            access.before == nil || access.before == external
        else { return false }
        access.before = external
        keys[key].reads.append(
            Read(transaction: access.transaction, values: values, externalCount: external.count))
        return true
    }

    /// An unknown transaction took effect if a committed transaction read one of its writes.
    private mutating func markObservedWriters(of key: Key) {
        var longest: [Int] = []
        for read in key.reads {
            // Most reads of a list repeat an earlier read, so only their new elements need a lookup.
            let known: Int = read.values.commonPrefixCount(with: longest)
            for value in read.values[known...] {
                guard let write = key.writeByValue[value] else { continue }
                let writer: Int = writes[write].transaction
                if transactions[writer].outcome == .unknown { isEffective[writer] = true }
            }
            if read.values.count > longest.count { longest = read.values }
        }
    }

    /// The write of a value that `reader` read. Returns nil, with a finding, if it is missing or was aborted.
    func source(of value: Int, in key: Key, reader: Int, _ findings: inout Findings) -> Int? {
        var read: String { "\(Wording.name(reader)) read \(value) from \(key.quoted)" }
        guard let write = key.writeByValue[value] else {
            findings.add(.unwrittenValue, [reader], "\(read), which no transaction wrote.")
            return nil
        }
        let writer: Int = writes[write].transaction
        guard transactions[writer].outcome != .aborted else {
            findings.add(
                .g1a, [writer, reader], "\(read), but its writer \(Wording.name(writer)) aborted.")
            return nil
        }
        return write
    }

    /// Whether `reader` may see the state after `write` when it begins. Adds a finding if it may not.
    func isVisible(_ write: Int, in key: Key, to reader: Int, _ findings: inout Findings) -> Bool {
        let writer: Int = writes[write].transaction
        var read: String {
            "\(Wording.name(reader)) read \(writes[write].value) from \(key.quoted)"
        }
        if writer == reader {
            findings.add(.internalInconsistency, [reader], "\(read) before it wrote that value.")
        } else if !writes[write].isFinal {
            findings.add(
                .g1b, [writer, reader],
                "\(read), but not the later write of \(Wording.name(writer)) to that key.")
        }
        return writer != reader && writes[write].isFinal
    }
}

extension [Int] {
    /// The number of leading elements that are the same in both arrays.
    func commonPrefixCount(with other: [Int]) -> Int {
        let limit: Int = Swift.min(count, other.count)
        var index: Int = 0
        while index < limit, self[index] == other[index] { index += 1 }
        return index
    }
}
