// SPDX-License-Identifier: Apache-2.0

internal import RESP

extension KV {
    /// Creates an empty Bloom filter, and fails if the key exists.
    ///
    /// A full filter gets another layer with `expansion` times the capacity. With an expansion of 0, it refuses further items.
    public static func bfReserve(
        _ key: some StoredBytes, errorRate: Double, capacity: Int, expansion: Int? = nil
    ) -> Command<Void> {
        CommandBuilder("BF.RESERVE", key).doubles(errorRate).integers(capacity)
            .option("EXPANSION", expansion).returningVoid
    }

    /// Adds an item to a Bloom filter, and returns whether it is certainly new.
    public static func bfAdd(_ key: some StoredBytes, item: some Encodable) -> Command<Bool> {
        CommandBuilder("BF.ADD", key).value(item).returning { try $0.asMembership() }
    }

    /// Adds items to a Bloom filter, and returns for each whether it is certainly new.
    ///
    /// If the filter fills up and cannot grow, the items that were not added have no result.
    public static func bfMadd(_ key: some StoredBytes, items: [any Encodable]) -> Command<[Bool]> {
        CommandBuilder("BF.MADD", key).values(items).returning {
            try $0.asArray().compactMap { reply in
                if case .error = reply { nil } else { try reply.asMembership() }
            }
        }
    }

    /// Returns false if an item has certainly not been added to a Bloom filter.
    public static func bfExists(_ key: some StoredBytes, item: some Encodable) -> Command<Bool> {
        CommandBuilder("BF.EXISTS", key).value(item).returning { try $0.asMembership() }
    }

    /// Returns for each item whether it may have been added to a Bloom filter.
    public static func bfMexists(_ key: some StoredBytes, items: [any Encodable]) -> Command<[Bool]>
    {
        CommandBuilder("BF.MEXISTS", key).values(items).returningEach { try $0.asMembership() }
    }

    /// Returns the number of items that were new when they were added to a Bloom filter.
    public static func bfCard(_ key: some StoredBytes) -> Command<Int> {
        CommandBuilder("BF.CARD", key).returningInt
    }
}

extension Value {
    fileprivate func asMembership() throws -> Bool {
        if case .boolean(let truth) = self { truth } else { try asInt() != 0 }
    }
}
