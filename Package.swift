// swift-tools-version: 6.3
// SPDX-License-Identifier: Apache-2.0

import PackageDescription

/// Set by the scripts in `.ci`. It makes warnings errors.
let isCI = Context.environment["SWIFT_RAFT_CI"] == "1"

/// Settings for every target.
let common: [SwiftSetting] =
    [
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("InternalImportsByDefault"),
        .enableUpcomingFeature("MemberImportVisibility"),
        // Enough for backtraces and profiles. Full debug information takes a fifth of the code generation time.
        // SwiftPM appends `-g`, which would override the flag in the driver.
        .unsafeFlags(["-Xfrontend", "-gline-tables-only"], .when(configuration: .release)),
        // Every batch parses its whole module again, so fewer and larger batches halve the time of a debug build.
        .unsafeFlags(["-driver-batch-size-limit", "100"], .when(configuration: .debug)),
    ] + (isCI ? [.treatAllWarnings(as: .error)] : [])

/// For targets whose code must say `unsafe` wherever it leaves the safe language.
let strict: [SwiftSetting] = common + [.strictMemorySafety()]

/// For the modules on the path of every command. Dynamic checks of exclusive access would take a sixth of their time.
/// Only debug builds keep the checks, and so `swift test` and the change tier.
let unchecked: [SwiftSetting] = [
    .unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release))
]

/// For the modules that `packaging/build-binaries` optimizes with a profile. It sets the variable to a compiler option.
/// The driver ignores these options, and the compiler would keep object files whose code has not changed.
let profiled: [SwiftSetting] =
    Context.environment["SWIFT_RAFT_PGO"].map {
        [.unsafeFlags(["-Xfrontend", $0, "-Xfrontend", "-disable-incremental-llvm-codegen"])]
    } ?? []

let package = Package(
    name: "swift-raft",
    products: [
        .library(name: "Raft", targets: ["Raft"]),
        .library(name: "RaftTransport", targets: ["RaftTransport"]),
        .library(name: "RaftSimulation", targets: ["RaftSimulation"]),
        .library(name: "Linearizability", targets: ["Linearizability"]),
        .library(name: "KVStateMachine", targets: ["KVStateMachine"]),
        .library(name: "KVClient", targets: ["KVClient"]),
        .executable(name: "kvd", targets: ["kvd"]),
        .executable(name: "kvcli", targets: ["kvcli"]),
        .executable(name: "kvd-operator", targets: ["kvd-operator"]),
        .executable(name: "raftsim", targets: ["raftsim"]),
    ],
    // Module names are global to a user's build, so internal modules have a prefix that their folders lack.
    targets: [
        // The operating system. Not a product: nothing outside the package builds on it.
        .systemLibrary(name: "CSwiftRaftLinux", path: "Sources/Platform/CLinux"),
        .target(
            name: "SwiftRaftPlatform", dependencies: ["CSwiftRaftLinux"], path: "Sources/Platform",
            exclude: ["CLinux"], swiftSettings: common + unchecked),

        // JSON values and their text.
        .target(name: "SwiftRaftJSON", swiftSettings: strict),

        // Containers and log formatting that the framework and the store share. It knows nothing of Raft.
        .target(
            name: "SwiftRaftSupport", dependencies: ["SwiftRaftJSON"], path: "Sources/Support",
            swiftSettings: strict),

        // The framework.
        .systemLibrary(name: "CSwiftRaftChecksum", path: "Sources/CChecksum"),
        .target(
            name: "Raft",
            dependencies: ["CSwiftRaftChecksum", "SwiftRaftPlatform", "SwiftRaftSupport"],
            swiftSettings: strict + unchecked),
        .target(
            name: "RaftTransport",
            dependencies: ["CSwiftRaftChecksum", "Raft", "SwiftRaftPlatform"],
            swiftSettings: strict + unchecked),
        .target(
            name: "RaftSimulation",
            dependencies: ["Raft", "RaftTransport", "SwiftRaftPlatform", "SwiftRaftJSON"],
            resources: [.embedInCode("Picture/Page/Assets")], swiftSettings: strict + unchecked),
        .target(name: "Linearizability", dependencies: ["SwiftRaftJSON"], swiftSettings: strict),

        // Lua 5.1 as Redis' scripts know it. It knows nothing of the store.
        .target(
            name: "SwiftRaftLua",
            dependencies: ["SwiftRaftDoubleText", "SwiftRaftMath", "SwiftRaftSHA1"],
            path: "Sources/Lua", swiftSettings: strict + unchecked + profiled),
        .target(name: "SwiftRaftSHA1", path: "Sources/SHA1Digest", swiftSettings: strict),
        .target(name: "SwiftRaftDoubleText", path: "Sources/DoubleText", swiftSettings: strict),
        .target(name: "SwiftRaftMath", path: "Sources/Math", swiftSettings: strict),

        // Redis' RDB format, for files and `DUMP` payloads. It knows nothing of the store.
        .target(name: "SwiftRaftRDB", path: "Sources/RedisRDB", swiftSettings: strict),

        // JSON documents as sequences of nodes, with their paths and edits. It knows nothing of Raft or the store.
        .target(
            name: "SwiftRaftDocuments", dependencies: ["SwiftRaftDoubleText"],
            path: "Sources/Documents", swiftSettings: strict + unchecked),

        // Secondary indexes over hashes and JSON documents, and their queries. It knows nothing of Raft or the store.
        .target(
            name: "SwiftRaftSearch",
            dependencies: [
                "CSwiftRaftChecksum", "SwiftRaftDocuments", "SwiftRaftDoubleText", "SwiftRaftMath",
            ],
            path: "Sources/Search", swiftSettings: strict + unchecked),

        // The hash slots of Redis Cluster, for the store and its client.
        .target(name: "SwiftRaftSlots", path: "Sources/KeySlots", swiftSettings: strict),

        // The line editor of kvcli's prompt. It knows nothing of Redis or the store.
        .target(name: "SwiftRaftLineEditor", path: "Sources/LineEditor", swiftSettings: strict),

        // A blocking HTTP client, and objects in a directory or in S3. They know nothing of Raft or the store.
        .target(
            name: "SwiftRaftHTTPClient", dependencies: ["SwiftRaftPlatform"],
            path: "Sources/HTTPClient", swiftSettings: strict),
        .target(
            name: "SwiftRaftObjectStore",
            dependencies: [
                "CSwiftRaftChecksum", "SwiftRaftHTTPClient", "SwiftRaftJSON", "SwiftRaftPlatform",
            ],
            path: "Sources/ObjectStore", swiftSettings: strict),

        // The key-value store. It uses only the framework's public API; see .ci/lint-public-api.
        .systemLibrary(name: "CSwiftRaftPages", path: "Sources/CPages"),
        .target(
            name: "KVStateMachine",
            dependencies: [
                "CSwiftRaftChecksum", "CSwiftRaftPages", "SwiftRaftDoubleText", "SwiftRaftLua",
                "Raft", "SwiftRaftRDB", "SwiftRaftSlots", "SwiftRaftDocuments", "SwiftRaftMath",
                "SwiftRaftSearch",
            ],
            swiftSettings: strict + unchecked + profiled),
        .target(name: "RESP", dependencies: ["SwiftRaftDoubleText"], swiftSettings: strict),
        .target(name: "SwiftRaftHTTP", path: "Sources/HTTP", swiftSettings: strict),
        .target(
            name: "KVShipping", dependencies: ["KVStateMachine", "Raft"], swiftSettings: strict),
        .target(
            name: "KVServer",
            dependencies: ["KVShipping", "Raft", "RESP", "KVStateMachine", "SwiftRaftSlots"],
            swiftSettings: strict + unchecked),
        .target(
            name: "KVWeb",
            dependencies: [
                "SwiftRaftHTTP", "KVServer", "KVStateMachine", "RESP", "Raft", "RaftTransport",
                "SwiftRaftSHA1", "KVShipping",
                "SwiftRaftJSON",
            ],
            resources: [.embedInCode("Assets")], swiftSettings: strict),
        .target(
            name: "KVClient",
            dependencies: ["RESP", "SwiftRaftJSON", "SwiftRaftPlatform", "SwiftRaftSlots"],
            swiftSettings: strict),
        // The backup files of sharded clusters, for kvd and kvcli.
        .target(
            name: "KVBackup", dependencies: ["KVStateMachine", "Raft", "SwiftRaftPlatform"],
            swiftSettings: strict),
        // Continuous backup to an object store, and restores to a point in time.
        .target(
            name: "KVArchive",
            dependencies: [
                "KVBackup", "KVShipping", "KVStateMachine", "Raft", "SwiftRaftObjectStore",
                "SwiftRaftPlatform",
            ],
            swiftSettings: strict),
        // What kvcli shares with its import and export: errors, exit codes and a blocking connection.
        .target(
            name: "KVCLISupport", dependencies: ["RESP", "SwiftRaftPlatform"],
            swiftSettings: common),
        // Saves and merges the unshipped changes of an old primary, for kvcli.
        .target(
            name: "KVRejoin",
            dependencies: [
                "KVBackup", "KVCLISupport", "KVShipping", "KVStateMachine", "RESP", "Raft",
                "SwiftRaftPlatform",
                "SwiftRaftRDB", "SwiftRaftSlots",
            ],
            swiftSettings: common),
        // Import from Redis and export to it. It knows nothing of kvcli's options.
        .target(
            name: "KVImportExport",
            dependencies: [
                "KVCLISupport", "KVStateMachine", "RESP", "Raft", "SwiftRaftPlatform",
                "SwiftRaftRDB", "SwiftRaftSlots",
            ],
            swiftSettings: common),
        .executableTarget(
            name: "kvd",
            dependencies: [
                "KVArchive", "SwiftRaftObjectStore",
                "KVBackup", "KVServer", "KVWeb", "KVShipping", "KVCLISupport", "KVStateMachine",
                "RESP", "Raft", "RaftTransport",
                "SwiftRaftPlatform",
            ],
            swiftSettings: common + unchecked),
        .executableTarget(
            name: "kvcli",
            dependencies: [
                "KVArchive", "SwiftRaftObjectStore",
                "KVBackup", "KVClient", "KVShipping", "KVStateMachine", "Linearizability", "RESP",
                "Raft",
                "KVCLISupport", "KVImportExport", "SwiftRaftPlatform", "SwiftRaftLineEditor",
                "SwiftRaftJSON", "SwiftRaftSlots", "KVRejoin",
            ],
            swiftSettings: common),
        // The Kubernetes operator. It uses kvd only through its ports.
        .target(
            name: "KVOperator",
            dependencies: [
                "KVCLISupport", "RESP", "SwiftRaftHTTPClient", "SwiftRaftJSON", "SwiftRaftPlatform",
                "SwiftRaftSupport",
            ],
            swiftSettings: strict),
        .executableTarget(
            name: "kvd-operator", dependencies: ["KVOperator", "Raft", "SwiftRaftPlatform"],
            swiftSettings: common),
        .target(
            name: "KVSimulation",
            dependencies: [
                "RaftSimulation", "Linearizability", "KVServer", "KVStateMachine", "KVClient",
                "KVShipping", "RESP", "Raft", "SwiftRaftSlots",
            ],
            swiftSettings: common + unchecked),
        .executableTarget(
            name: "raftsim", dependencies: ["KVSimulation", "SwiftRaftPlatform"],
            swiftSettings: common),

        // An example that is always built, because the tests of value files use it.
        .target(
            name: "BlobStore", dependencies: ["Raft"], path: "Examples/BlobStore/Sources",
            swiftSettings: common),

        // Tests read as specifications; see CONTRIBUTING.md.
        .testTarget(
            name: "Certificates", dependencies: ["SwiftRaftPlatform"], path: "Tests/Certificates",
            swiftSettings: common),
        .testTarget(
            name: "Fuzzing", dependencies: ["SwiftRaftPlatform"], path: "Tests/Fuzzing",
            swiftSettings: common),
        .testTarget(
            name: "PlatformTests",
            dependencies: [
                "Certificates", "SwiftRaftHTTPClient", "SwiftRaftObjectStore", "SwiftRaftPlatform",
                "Fuzzing",
            ],
            swiftSettings: common),
        .testTarget(
            name: "RaftTests",
            dependencies: [
                "Raft", "RaftSimulation", "RaftTransport", "SwiftRaftPlatform", "Fuzzing",
                "Certificates", "BlobStore",
            ],
            swiftSettings: common),
        .testTarget(
            name: "RaftSimulationTests",
            dependencies: [
                "Raft", "RaftSimulation", "RaftTransport", "SwiftRaftPlatform", "KVSimulation",
                "Linearizability", "KVStateMachine", "KVServer", "RESP", "Certificates", "Fuzzing",
                "SwiftRaftJSON",
            ],
            exclude: ["Cases"],
            swiftSettings: common),
        .testTarget(
            name: "LuaTests", dependencies: ["Fuzzing", "SwiftRaftLua", "SwiftRaftPlatform"],
            swiftSettings: common),
        .testTarget(
            name: "LinearizabilityTests", dependencies: ["Fuzzing", "Linearizability"],
            swiftSettings: common),
        .testTarget(
            name: "OperatorTests", dependencies: ["KVOperator", "SwiftRaftJSON"],
            swiftSettings: common),
        .testTarget(
            name: "KVTests",
            dependencies: [
                "KVArchive", "SwiftRaftObjectStore",
                "KVStateMachine", "KVServer", "KVClient", "RESP", "SwiftRaftHTTP", "KVWeb",
                "SwiftRaftLua", "Raft",
                "RaftSimulation", "SwiftRaftLineEditor", "KVCLISupport", "KVImportExport",
                "RaftTransport", "SwiftRaftPlatform", "kvcli", "kvd", "Certificates", "Fuzzing",
                "SwiftRaftRDB", "SwiftRaftJSON", "SwiftRaftSlots", "SwiftRaftSearch",
            ],
            exclude: ["Logs", "Fuzzers/Seeds", "Fuzzers/Program"],
            swiftSettings: common),
    ],
    swiftLanguageModes: [.v6]
)

// The program that Tests/Process/failover/swift_client.py runs against a cluster.
if isCI || Context.environment["SWIFT_RAFT_EXAMPLES"] == "1" {
    package.targets.append(
        .executableTarget(
            name: "KVClientChecks", dependencies: ["KVClient"], path: "Tests/KVClientChecks",
            swiftSettings: common))
}

// The examples are left out of ordinary builds, so that they cost users no build time.
if Context.environment["SWIFT_RAFT_EXAMPLES"] == "1" {
    package.targets += [
        // Programs that show how the libraries are used.
        .executableTarget(
            name: "exactly-once-counter", dependencies: ["KVClient"],
            path: "Examples/ExactlyOnceCounter", swiftSettings: common),
        .executableTarget(
            name: "start", dependencies: ["Raft", "RaftTransport"], path: "Examples/Start",
            swiftSettings: common),
        .executableTarget(
            name: "readme-examples",
            dependencies: ["KVClient", "Raft", "RaftSimulation"],
            path: "Examples/Readme", swiftSettings: common),

        // Each of these is also a package of its own.
        .target(
            name: "LockService", dependencies: ["Raft"],
            path: "Examples/LockService/Sources/LockService", swiftSettings: common),
        .executableTarget(
            name: "locksim", dependencies: ["LockService", "Raft", "RaftSimulation"],
            path: "Examples/LockService/Sources/locksim", swiftSettings: common),
        .testTarget(
            name: "LockServiceTests",
            dependencies: ["LockService", "locksim", "Raft", "RaftSimulation"],
            path: "Examples/LockService/Tests", swiftSettings: common),
        .target(
            name: "JobQueue", dependencies: ["Raft"], path: "Examples/JobQueue/Sources",
            swiftSettings: common),
        .testTarget(
            name: "JobQueueTests", dependencies: ["JobQueue", "Raft", "RaftSimulation"],
            path: "Examples/JobQueue/Tests", swiftSettings: common),
        .target(
            name: "Bank", dependencies: ["Raft"], path: "Examples/Bank/Sources",
            swiftSettings: common),
        .testTarget(
            name: "BankTests", dependencies: ["Bank", "Raft", "RaftSimulation"],
            path: "Examples/Bank/Tests", swiftSettings: common),

        .target(
            name: "Archive", dependencies: ["Raft"], path: "Examples/Archive/Sources",
            swiftSettings: common),
        .testTarget(
            name: "ArchiveTests", dependencies: ["Archive", "Raft", "RaftSimulation"],
            path: "Examples/Archive/Tests", swiftSettings: common),
        .testTarget(
            name: "BlobStoreTests", dependencies: ["BlobStore", "Raft", "RaftSimulation"],
            path: "Examples/BlobStore/Tests", swiftSettings: common),

        // Not an executable here, because linking FoundationNetworking statically needs libcurl's development files.
        .target(
            name: "Scheduler", dependencies: ["Raft", "RaftTransport"],
            path: "Examples/Scheduler/Sources", exclude: ["main.swift"], swiftSettings: common),
    ]
}

// The coverage-guided fuzzers, which Tests/Simulation/fuzz.py builds. They take the place of KVTests, because two
// targets cannot share files.
if Context.environment["SWIFT_RAFT_FUZZ"] == "1" {
    package.targets.removeAll { $0.name == "KVTests" }
    package.targets.append(
        .executableTarget(
            name: "raftfuzz", dependencies: ["KVWeb"], path: "Tests/KVTests",
            sources: [
                "Fuzzers/Input", "Fuzzers/Program", "Fuzzers/Targets", "CommandFuzzer.swift",
                "FakeNode.swift", "GatewayHarness.swift",
            ],
            swiftSettings: common + [.enableExperimentalFeature("Extern")]))
}
