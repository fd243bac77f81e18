// swift-tools-version: 6.3
// SPDX-License-Identifier: Apache-2.0

import PackageDescription

let raft = Target.Dependency.product(name: "Raft", package: "swift-raft")
let simulation = Target.Dependency.product(name: "RaftSimulation", package: "swift-raft")

let package = Package(
    name: "JobQueue",
    platforms: [.macOS(.v26)],
    products: [.library(name: "JobQueue", targets: ["JobQueue"])],
    dependencies: [.package(name: "swift-raft", path: "../..")],
    targets: [
        .target(name: "JobQueue", dependencies: [raft], path: "Sources"),
        .testTarget(
            name: "JobQueueTests", dependencies: ["JobQueue", raft, simulation], path: "Tests"),
    ]
)
