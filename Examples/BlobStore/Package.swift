// swift-tools-version: 6.3
// SPDX-License-Identifier: Apache-2.0

import PackageDescription

let raft = Target.Dependency.product(name: "Raft", package: "swift-raft")
let simulation = Target.Dependency.product(name: "RaftSimulation", package: "swift-raft")

let package = Package(
    name: "BlobStore",
    platforms: [.macOS(.v26)],
    products: [.library(name: "BlobStore", targets: ["BlobStore"])],
    dependencies: [.package(name: "swift-raft", path: "../..")],
    targets: [
        .target(name: "BlobStore", dependencies: [raft], path: "Sources"),
        .testTarget(
            name: "BlobStoreTests", dependencies: ["BlobStore", raft, simulation], path: "Tests"),
    ]
)
