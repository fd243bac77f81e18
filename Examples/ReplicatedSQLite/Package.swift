// swift-tools-version: 6.3
// SPDX-License-Identifier: Apache-2.0

import PackageDescription

let raft = ["Raft", "RaftTransport"].map { Target.Dependency.product(name: $0, package: "raft") }

let package = Package(
    name: "ReplicatedSQLite",
    platforms: [.macOS(.v26)],
    dependencies: [.package(name: "raft", path: "../..")],
    targets: [
        .systemLibrary(name: "CSQLite", providers: [.apt(["libsqlite3-dev"])]),
        .executableTarget(name: "rsqlite", dependencies: raft + ["CSQLite"]),
    ]
)
