// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// The modules of Redis whose commands kvd has built in. Client libraries look for them before they use those commands.
struct ModuleList {
    private let modules: [(name: String, version: Int)]

    /// - Parameter supports: Whether a machine version is active.
    init(supports: (MachineVersion) -> Bool) {
        modules =
            (supports(StoreFeature.json.version) ? [("ReJSON", 20800), ("search", 21005)] : [])
            + (supports(StoreFeature.bloomFilters.version) ? [("bf", 20800)] : [])
    }

    var infoLines: [(name: String, value: String)] {
        modules.map {
            (
                "module",
                "name=\($0.name),ver=\($0.version),api=1,filters=0,usedby=[],using=[],options=[]"
            )
        }
    }

    /// Appends the reply of `MODULE LIST`.
    func write(with writer: ReplyWriter, to out: inout [UInt8]) {
        writer.beginArray(modules.count, to: &out)
        for module in modules {
            writer.beginMap(4, to: &out)
            for word in ["name", module.name, "ver"] { writer.bulk(word, to: &out) }
            writer.integer(Int64(module.version), to: &out)
            for word in ["path", "", "args"] { writer.bulk(word, to: &out) }
            writer.beginArray(0, to: &out)
        }
    }
}
