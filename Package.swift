// swift-tools-version: 6.3
// SPDX-License-Identifier: Apache-2.0

import PackageDescription

/// Set by the nightly and release tiers. It makes warnings errors.
let isCI = Context.environment["SWIFT_RAFT_CI"] == "1"

/// Set it to see variables in a debugger. Otherwise a build has only the line tables for backtraces and profiles.
let hasFullDebugInfo = Context.environment["SWIFT_RAFT_DEBUG_INFO"] == "1"

/// Set it to build the portable back end of the platform layer on Linux. Other systems always get that one.
let isPortable = Context.environment["SWIFT_RAFT_PORTABLE"] == "1"

#if compiler(<6.4)
    /// Options that shorten debug builds. They are internal to the compiler, so only a tested version gets them.
    let fastDebugBuild: [String] =
        // The compiler's checks of its own output. Release builds keep them.
        [
            "-disable-ast-verifier", "-sil-verify-none", "-disable-sil-ownership-verifier",
            "-disable-verify-exclusivity", "-disable-llvm-verify", "-disable-llvm-value-names",
            "-disable-round-trip-debug-types", "-disable-experimental-parser-round-trip",
            "-validate-tbd-against-ir=none",
        ].flatMap { ["-Xfrontend", $0] }
        // This pass walks the whole module once for each file, to find an attribute that the package does not use.
        + ["-Xllvm", "-sil-disable-pass=preserve-always-emit-conformance-metadata"]
#else
    let fastDebugBuild: [String] = []
#endif

/// Settings for every target.
let common: [SwiftSetting] =
    [
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("InternalImportsByDefault"),
        .enableUpcomingFeature("MemberImportVisibility"),
        // Full debug information takes a fifth of the code generation time.
        // SwiftPM appends `-g`, which would override the flag in the driver.
        .unsafeFlags(hasFullDebugInfo ? [] : ["-Xfrontend", "-gline-tables-only"]),
        .unsafeFlags(fastDebugBuild, .when(configuration: .debug)),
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

/// A library module in `Sources/FOLDER`. Module names are global to a user's build, so the internal modules with general
/// names have a prefix that their folders lack.
func module(
    _ name: String, in folder: String? = nil, uses dependencies: [Target.Dependency] = [],
    _ settings: [SwiftSetting] = strict, exclude: [String] = [], resources: [Resource]? = nil
) -> Target {
    .target(
        name: name, dependencies: dependencies, path: "Sources/\(folder ?? name)", exclude: exclude,
        resources: resources, swiftSettings: settings)
}

func program(
    _ name: String, in folder: String? = nil, uses dependencies: [Target.Dependency],
    _ settings: [SwiftSetting] = common
) -> Target {
    .executableTarget(
        name: name, dependencies: dependencies, path: "Sources/\(folder ?? name)",
        swiftSettings: settings)
}

func suite(_ name: String, uses dependencies: [Target.Dependency], exclude: [String] = []) -> Target
{
    .testTarget(name: name, dependencies: dependencies, exclude: exclude, swiftSettings: common)
}

// The layers, from the bottom up. A module uses only its own layer and those before it.

/// Operating system, formats and arithmetic. They know nothing of Raft or the store.
let base: [Target] = [
    .systemLibrary(name: "CSwiftRaftPOSIX", path: "Sources/Base/Platform/CPOSIX"),
    .systemLibrary(name: "CSwiftRaftLinux", path: "Sources/Base/Platform/CLinux"),
    .systemLibrary(name: "CSwiftRaftChecksum", path: "Sources/Base/C/Checksum"),
    // Separate, because deterministic code may use it.
    .target(
        name: "CSwiftRaftPages", path: "Sources/Base/Platform/CPages",
        cSettings: isPortable ? [] : [.define("LINUX_BACK_END", .when(platforms: [.linux]))]),
    .systemLibrary(name: "CSwiftRaftBitmaps", path: "Sources/Base/C/Bitmaps"),
    // The dependencies do not follow the back end, because they are part of the flags of every module above.
    module(
        "SwiftRaftPlatform", in: "Base/Platform",
        uses: [
            "CSwiftRaftPOSIX",
            .target(name: "CSwiftRaftLinux", condition: .when(platforms: [.linux])),
        ],
        common + unchecked
            + (isPortable ? [] : [.define("LINUX_BACK_END", .when(platforms: [.linux]))]),
        exclude: ["CLinux", "CPOSIX", "CPages"]),
    module("SwiftRaftNumerics", in: "Base/Numerics"),
    module("SwiftRaftJSON", in: "Base/JSON"),
    module("SwiftRaftSupport", in: "Base/Support", uses: ["SwiftRaftJSON"]),
    module("RESP", in: "Base/RESP", uses: ["SwiftRaftNumerics"]),
    module("SwiftRaftHTTP", in: "Base/HTTP"),
    module(
        "SwiftRaftHTTPClient", in: "Base/HTTPClient",
        uses: ["SwiftRaftPlatform", "SwiftRaftSupport"]),
    module(
        "SwiftRaftObjectStore", in: "Base/ObjectStore",
        uses: [
            "CSwiftRaftChecksum", "SwiftRaftHTTPClient", "SwiftRaftJSON", "SwiftRaftPlatform",
            "SwiftRaftSupport",
        ]),
]

/// The Raft library, its transports and its simulator. They know nothing of the store.
let framework: [Target] = [
    module(
        "Raft", uses: ["CSwiftRaftChecksum", "SwiftRaftPlatform", "SwiftRaftSupport"],
        strict + unchecked),
    module(
        "RaftTransport",
        uses: ["Raft", "CSwiftRaftChecksum", "SwiftRaftPlatform", "SwiftRaftSupport"],
        strict + unchecked),
    module(
        "RaftSimulation",
        uses: ["Raft", "RaftTransport", "SwiftRaftJSON", "SwiftRaftPlatform", "SwiftRaftSupport"],
        strict + unchecked, resources: [.embedInCode("Picture/Page/Assets")]),
]

/// Lua, JSON documents, indexes and Redis' RDB format. They know nothing of Raft or the store.
let engines: [Target] = [
    module(
        "SwiftRaftLua", in: "Engines/Lua", uses: ["SwiftRaftNumerics"],
        strict + unchecked + profiled),
    module(
        "SwiftRaftDocuments", in: "Engines/Documents", uses: ["SwiftRaftNumerics"],
        strict + unchecked),
    module(
        "SwiftRaftSearch", in: "Engines/Search",
        uses: ["CSwiftRaftChecksum", "SwiftRaftDocuments", "SwiftRaftNumerics"], strict + unchecked),
    module("SwiftRaftRDB", in: "Engines/RedisRDB"),
]

/// The key-value state machine and its Swift client. From here on, modules use only the framework's public API.
let store: [Target] = [
    module(
        "KVStateMachine",
        uses: [
            "Raft", "SwiftRaftLua", "SwiftRaftDocuments", "SwiftRaftSearch", "SwiftRaftRDB",
            "CSwiftRaftBitmaps", "CSwiftRaftChecksum", "CSwiftRaftPages", "SwiftRaftNumerics",
        ], strict + unchecked + profiled),
    module(
        "KVClient",
        uses: [
            "RESP", "SwiftRaftJSON", "SwiftRaftNumerics", "SwiftRaftPlatform", "SwiftRaftSupport",
        ]),
]

/// The parts of kvd: log shipping, the Redis protocol, sharding, the HTTP API, and backups.
let server: [Target] = [
    module("KVShipping", in: "Server/KVShipping", uses: ["KVStateMachine", "Raft"]),
    module(
        "KVGateway", in: "Server/KVGateway",
        uses: [
            "KVShipping", "KVStateMachine", "Raft", "RESP", "SwiftRaftNumerics", "SwiftRaftSupport",
        ], strict + unchecked),
    module(
        "KVRouting", in: "Server/KVRouting",
        uses: ["KVGateway", "KVShipping", "KVStateMachine", "Raft", "RESP", "SwiftRaftNumerics"],
        strict + unchecked),
    module(
        "KVControl", in: "Server/KVControl",
        uses: [
            "KVGateway", "KVRouting", "KVShipping", "KVStateMachine", "Raft", "RESP",
            "SwiftRaftNumerics",
        ], strict + unchecked),
    // The dashboard's files as C arrays. `embedInCode` would write Swift array literals, which compile very slowly.
    .target(name: "CKVWebAssets", path: "Sources/Server/KVWeb/Assets", sources: ["assets.c"]),
    module(
        "KVWeb", in: "Server/KVWeb",
        uses: [
            "CKVWebAssets", "KVControl", "KVGateway", "KVRouting", "KVShipping", "KVStateMachine",
            "Raft", "RaftTransport",
            "RESP", "SwiftRaftHTTP", "SwiftRaftJSON", "SwiftRaftNumerics",
        ], exclude: ["Assets"]),
    module(
        "KVArchive", in: "Server/KVArchive",
        uses: ["KVShipping", "KVStateMachine", "Raft", "SwiftRaftObjectStore", "SwiftRaftPlatform"]),
]

/// The history checker, and the simulation of whole kvd clusters.
let checking: [Target] = [
    module("Linearizability", in: "Checking/Linearizability", uses: ["SwiftRaftJSON"]),
    module(
        "KVSimulation", in: "Checking/KVSimulation",
        uses: [
            "Linearizability", "KVControl", "KVGateway", "KVRouting", "KVShipping", "KVClient",
            "KVStateMachine", "Raft",
            "RaftSimulation", "RESP", "SwiftRaftNumerics", "SwiftRaftSupport",
        ], common + unchecked),
    program("raftsim", in: "Checking/raftsim", uses: ["KVSimulation", "SwiftRaftPlatform"]),
]

/// The parts of kvcli, and the Kubernetes operator. They reach a running kvd only through its ports.
let tools: [Target] = [
    module("SwiftRaftAdmin", in: "Tools/Admin", uses: ["RESP", "SwiftRaftPlatform"], common),
    module(
        "SwiftRaftTransfer", in: "Tools/Transfer",
        uses: [
            "SwiftRaftAdmin", "KVArchive", "KVShipping", "KVStateMachine", "SwiftRaftRDB", "Raft",
            "RESP",
            "SwiftRaftNumerics", "SwiftRaftPlatform",
        ], common),
    module("SwiftRaftLineEditor", in: "Tools/LineEditor"),
    module(
        "KVOperator", in: "Tools/KVOperator",
        uses: [
            "SwiftRaftAdmin", "RESP", "SwiftRaftHTTPClient", "SwiftRaftJSON", "SwiftRaftPlatform",
            "SwiftRaftSupport",
        ]),
    program(
        "kvd-operator", in: "Tools/kvd-operator", uses: ["KVOperator", "Raft", "SwiftRaftPlatform"]),
]

/// The server, its command-line client, and the README's first example.
let programs: [Target] = [
    .executableTarget(
        name: "start", dependencies: ["Raft", "RaftTransport"], path: "Examples/Start",
        swiftSettings: common),
    program(
        "kvd",
        uses: [
            "SwiftRaftAdmin", "KVArchive", "KVControl", "KVGateway", "KVRouting", "KVShipping",
            "KVWeb", "KVStateMachine",
            "Raft",
            "RaftTransport", "RESP", "SwiftRaftObjectStore", "SwiftRaftPlatform",
        ], common + unchecked),
    program(
        "kvcli",
        uses: [
            "SwiftRaftAdmin", "SwiftRaftTransfer", "SwiftRaftLineEditor", "Linearizability",
            "KVArchive",
            "KVShipping", "KVClient", "KVStateMachine", "Raft", "RESP", "SwiftRaftJSON",
            "SwiftRaftNumerics", "SwiftRaftObjectStore", "SwiftRaftPlatform", "SwiftRaftSupport",
        ]),
]

let tests: [Target] = [
    // An example that is always built, because the tests of value files use it.
    .target(
        name: "BlobStore", dependencies: ["Raft"], path: "Examples/BlobStore/Sources",
        swiftSettings: common),
    suite("Certificates", uses: ["SwiftRaftPlatform"]),
    suite("Fuzzing", uses: ["SwiftRaftPlatform"]),
    suite(
        "PlatformTests",
        uses: [
            "SwiftRaftHTTPClient", "SwiftRaftObjectStore", "SwiftRaftPlatform", "SwiftRaftSupport",
            "Certificates",
            "Fuzzing",
        ]),
    suite(
        "RaftTests",
        uses: [
            "Raft", "RaftSimulation", "RaftTransport", "SwiftRaftPlatform", "BlobStore",
            "Certificates", "Fuzzing",
        ]),
    suite(
        "RaftSimulationTests",
        uses: [
            "KVSimulation", "Linearizability", "KVControl", "KVGateway", "KVRouting",
            "KVStateMachine", "Raft",
            "RaftSimulation", "RaftTransport", "RESP", "SwiftRaftJSON", "SwiftRaftPlatform",
            "Certificates", "Fuzzing",
        ], exclude: ["Cases"]),
    suite("LuaTests", uses: ["SwiftRaftLua", "SwiftRaftPlatform", "Fuzzing"]),
    suite("LinearizabilityTests", uses: ["Linearizability", "Fuzzing"]),
    suite("OperatorTests", uses: ["KVOperator", "SwiftRaftJSON"]),
    suite(
        "KVTests",
        uses: [
            "kvcli", "kvd", "SwiftRaftAdmin", "SwiftRaftTransfer", "SwiftRaftLineEditor",
            "KVArchive", "KVControl", "KVGateway", "KVRouting",
            "KVWeb", "KVClient", "KVStateMachine", "SwiftRaftLua", "SwiftRaftRDB",
            "SwiftRaftSearch", "Raft", "RaftSimulation", "RaftTransport", "RESP", "SwiftRaftHTTP",
            "SwiftRaftJSON", "SwiftRaftNumerics", "SwiftRaftObjectStore", "SwiftRaftPlatform",
            "Certificates", "Fuzzing",
        ], exclude: ["Logs", "Fuzzers/Seeds", "Fuzzers/Program"]),
]

let package = Package(
    name: "swift-raft",
    // `InlineArray` and the `span` of an array need this version. The setting does not affect Linux.
    platforms: [.macOS(.v26)],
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
    targets: base + framework + engines + store + server + checking + tools + programs + tests,
    swiftLanguageModes: [.v6]
)

// The program that Tests/Process/failover/swift_client.py runs against a cluster.
if Context.environment["SWIFT_RAFT_CLIENT_CHECKS"] == "1"
    || Context.environment["SWIFT_RAFT_EXAMPLES"] == "1"
{
    package.targets.append(
        .executableTarget(
            name: "KVClientChecks", dependencies: ["KVClient"], path: "Tests/KVClientChecks",
            swiftSettings: common))
}

// The other examples are left out of ordinary builds, so that they cost users no build time.
if Context.environment["SWIFT_RAFT_EXAMPLES"] == "1" {
    package.targets += [
        // Programs that show how the libraries are used.
        .executableTarget(
            name: "exactly-once-counter", dependencies: ["KVClient"],
            path: "Examples/ExactlyOnceCounter", swiftSettings: common),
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
                "Fuzzers/Input", "Fuzzers/Program", "Fuzzers/Targets",
                "Support/CommandFuzzer.swift", "Support/FakeNode.swift",
                "Support/GatewayHarness.swift",
            ],
            swiftSettings: common + [.enableExperimentalFeature("Extern")]))
}
