// swift-tools-version: 6.3
// SPDX-License-Identifier: Apache-2.0

import PackageDescription

let raft = Target.Dependency.product(name: "Raft", package: "swift-raft")
let simulation = Target.Dependency.product(name: "RaftSimulation", package: "swift-raft")

let package = Package(
    name: "LockService",
    platforms: [.macOS(.v26)],
    products: [.library(name: "LockService", targets: ["LockService"])],
    dependencies: [.package(name: "swift-raft", path: "../..")],
    targets: [
        .target(name: "LockService", dependencies: [raft]),
        .executableTarget(name: "locksim", dependencies: ["LockService", raft, simulation]),
        .testTarget(
            name: "LockServiceTests", dependencies: ["LockService", "locksim", raft, simulation],
            path: "Tests"),
    ]
)
