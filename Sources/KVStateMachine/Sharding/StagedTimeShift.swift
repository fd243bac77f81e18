// SPDX-License-Identifier: Apache-2.0

/// Converts the staged keys of a move from the source's clock to the target's, and then has the target adopt them.
struct StagedTimeShift: StoreWork {
    private let milliseconds: Int64
    private var adoption: SlotAdoption
    /// Where the scan of the staged keys continues; nil after the last key.
    private var next: KeyPlace? = KeyPlace(rawValue: 0)
    /// The collections whose elements have yet to be converted.
    private var collections: [KeyTimeShift] = []

    init(by milliseconds: Int64, then adoption: SlotAdoption) {
        (self.milliseconds, self.adoption) = (milliseconds, adoption)
    }

    func isReady(for steps: Int, in store: borrowing KVStore) -> Bool {
        guard let collection = collections.last else { return true }
        return store.databases.read(Databases.staging) { staging in
            staging.prepareSlice(keeping: .nothing) { collection.probe(steps: steps, in: staging) }
        }
    }

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        // With cold values, each collection needs a probe first, unless the caller cannot wait for one.
        let pauses: Bool = store.isTiered && steps < .max
        while next != nil || !collections.isEmpty {
            guard steps > 0 else { return nil }
            store.databases.change(Databases.staging) { staging in
                guard var collection = collections.popLast() else { return scan(&steps, &staging) }
                if !collection.proceed(&steps, in: &staging) { collections.append(collection) }
            }
            if pauses, !collections.isEmpty { return nil }
        }
        return adoption.proceed(&steps, on: &store)
    }

    private mutating func scan(_ steps: inout Int, _ staging: inout Keyspace) {
        guard let start = next.take() else { return }
        var (names, last, left): ([[UInt8]], KeyPlace, Int) = ([], start, min(steps, 1024))
        staging.visitEntries(from: start) { place, entry in
            // Several keys can have the same `KeyPlace`, and the cursor cannot point between them.
            guard left > 0 || place == last else {
                next = place
                return false
            }
            (last, left) = (place, left - 1)
            names.append(entry.key.bytes)
            return true
        }
        steps -= names.count
        for name in names {
            if let rest = KeyTimeShift.begin(name, by: milliseconds, in: &staging) {
                collections.append(rest)
            }
        }
    }
}
