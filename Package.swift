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
        .unsafeFlags(["-gline-tables-only"], .when(configuration: .release)),
    ] + (isCI ? [.treatAllWarnings(as: .error)] : [])

/// For targets whose code must say `unsafe` wherever it leaves the safe language.
let strict: [SwiftSetting] = common + [.strictMemorySafety()]

/// For the gateway and the simulator, which consist of classes. Checks of exclusive access would take a tenth of their time.
/// Debug builds, and so all tests, keep the checks.
let unchecked: [SwiftSetting] = [
    .unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release))
]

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
        .executable(name: "raftsim", targets: ["raftsim"]),
    ],
    targets: [
        // The operating system. Not a product: nothing outside the package builds on it.
        .systemLibrary(name: "CLinux", path: "Sources/Platform/CLinux"),
        .target(
            name: "Platform", dependencies: ["CLinux"], exclude: ["CLinux"], swiftSettings: common),

        // JSON values and their text. Prefixed, because module names are global to a user's build.
        .target(name: "SwiftRaftJSON", swiftSettings: strict),

        // The framework.
        .systemLibrary(name: "CChecksum"),
        .target(
            name: "Raft", dependencies: ["CChecksum", "Platform", "SwiftRaftJSON"],
            swiftSettings: strict),
        .target(
            name: "RaftTransport", dependencies: ["CChecksum", "Raft", "Platform"],
            swiftSettings: strict),
        .target(
            name: "RaftSimulation",
            dependencies: ["Raft", "RaftTransport", "Platform", "SwiftRaftJSON"],
            swiftSettings: strict + unchecked),
        .target(name: "Linearizability", dependencies: ["SwiftRaftJSON"], swiftSettings: strict),

        // Lua 5.1 as Redis' scripts know it. It knows nothing of the store.
        .target(name: "Lua", dependencies: ["DoubleText", "SHA1Digest"], swiftSettings: strict),
        .target(name: "SHA1Digest", swiftSettings: strict),
        .target(name: "DoubleText", swiftSettings: strict),

        // Redis' RDB format, for files and `DUMP` payloads. It knows nothing of the store.
        .target(name: "RedisRDB", swiftSettings: strict),

        // The key-value store. It uses the framework's public API, and some `package` API too.
        .systemLibrary(name: "CPages"),
        .target(
            name: "KVStateMachine",
            dependencies: ["CChecksum", "CPages", "DoubleText", "Lua", "Raft", "RedisRDB"],
            swiftSettings: strict),
        .target(name: "RESP", dependencies: ["DoubleText"], swiftSettings: strict),
        .target(name: "HTTP", swiftSettings: strict),
        .target(
            name: "KVServer", dependencies: ["Raft", "RESP", "KVStateMachine"],
            swiftSettings: strict + unchecked),
        .target(
            name: "KVWeb",
            dependencies: [
                "HTTP", "KVServer", "KVStateMachine", "RESP", "Raft", "RaftTransport", "SHA1Digest",
                "SwiftRaftJSON",
            ],
            resources: [.embedInCode("Assets")], swiftSettings: strict),
        .target(
            name: "KVClient", dependencies: ["RESP", "Platform"],
            swiftSettings: strict),
        .executableTarget(
            name: "kvd",
            dependencies: [
                "KVServer", "KVWeb", "KVStateMachine", "RESP", "Raft", "RaftTransport", "Platform",
            ],
            swiftSettings: common),
        .executableTarget(
            name: "kvcli",
            dependencies: [
                "KVClient", "KVStateMachine", "Linearizability", "RESP", "Raft", "Platform",
                "RedisRDB", "SwiftRaftJSON",
            ],
            swiftSettings: common),
        .target(
            name: "KVSimulation",
            dependencies: [
                "RaftSimulation", "Linearizability", "KVServer", "KVStateMachine", "KVClient",
                "RESP", "Raft",
            ],
            swiftSettings: common + unchecked),
        .executableTarget(
            name: "raftsim", dependencies: ["KVSimulation", "Platform"], swiftSettings: common),

        // Tests read as specifications; see CONTRIBUTING.md.
        .testTarget(
            name: "Certificates", dependencies: ["Platform"], path: "Tests/Certificates",
            swiftSettings: common),
        .testTarget(
            name: "Fuzzing", dependencies: ["Platform"], path: "Tests/Fuzzing",
            swiftSettings: common),
        .testTarget(
            name: "PlatformTests", dependencies: ["Certificates", "Platform"],
            swiftSettings: common),
        .testTarget(
            name: "RaftTests",
            dependencies: ["Raft", "RaftSimulation", "RaftTransport", "Platform", "Fuzzing"],
            swiftSettings: common),
        .testTarget(
            name: "RaftSimulationTests",
            dependencies: [
                "Raft", "RaftSimulation", "RaftTransport", "Platform", "KVSimulation",
                "Linearizability", "KVStateMachine", "KVServer", "RESP", "Certificates", "Fuzzing",
                "SwiftRaftJSON",
            ],
            exclude: ["Cases"],
            swiftSettings: common),
        .testTarget(
            name: "LuaTests", dependencies: ["Fuzzing", "Lua", "Platform"], swiftSettings: common),
        .testTarget(
            name: "LinearizabilityTests", dependencies: ["Linearizability"], swiftSettings: common),
        .testTarget(
            name: "KVTests",
            dependencies: [
                "KVStateMachine", "KVServer", "KVClient", "RESP", "HTTP", "KVWeb", "Lua", "Raft",
                "RaftSimulation",
                "RaftTransport", "Platform", "kvcli", "kvd", "Certificates", "Fuzzing",
                "RedisRDB", "SwiftRaftJSON",
            ],
            exclude: ["Logs"],
            swiftSettings: common),
    ],
    swiftLanguageModes: [.v6]
)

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
    ]
}
