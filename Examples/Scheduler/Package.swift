// swift-tools-version: 6.3
// SPDX-License-Identifier: Apache-2.0

import PackageDescription

let raft = Target.Dependency.product(name: "Raft", package: "swift-raft")
let transport = Target.Dependency.product(name: "RaftTransport", package: "swift-raft")

let package = Package(
    name: "Scheduler",
    platforms: [.macOS(.v26)],
    dependencies: [.package(name: "swift-raft", path: "../..")],
    targets: [
        .executableTarget(name: "scheduler", dependencies: [raft, transport], path: "Sources")
    ]
)
