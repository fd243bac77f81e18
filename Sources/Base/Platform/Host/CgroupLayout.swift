// SPDX-License-Identifier: Apache-2.0

/// Locates the cgroups of a process in the file system.
struct CgroupLayout {
    /// Version 2 has one hierarchy. Version 1 has one for each group of controllers.
    enum Hierarchy {
        case unified
        case legacy(controller: Substring)
    }

    /// The text of `/proc/self/cgroup`: lines of `ID:CONTROLLERS:PATH`.
    let memberships: String
    /// The text of `/proc/self/mountinfo`.
    let mounts: String

    /// The directory of the process' cgroup, then those of its ancestors as far as they are mounted.
    func directories(of hierarchy: Hierarchy) -> [String] {
        guard let path = path(in: hierarchy)?.split(separator: "/"), !path.contains("..") else {
            return []
        }
        for line in mounts.split(separator: "\n") {
            // ID PARENT DEVICE ROOT MOUNT-POINT OPTIONS [TAG…] - TYPE SOURCE SUPER-OPTIONS
            let fields = line.split(separator: " ", omittingEmptySubsequences: false)
            guard fields.count >= 10,
                Self.matches(hierarchy, type: fields[fields.count - 3], fields[fields.count - 1])
            else { continue }
            // A container may have only its own part of the hierarchy mounted.
            let root = fields[3].split(separator: "/")
            guard path.starts(with: root) else { continue }
            return (root.count...path.count).reversed().map { depth in
                ([fields[4]] + path[root.count..<depth]).joined(separator: "/")
            }
        }
        return []
    }

    private func path(in hierarchy: Hierarchy) -> Substring? {
        for line in memberships.split(separator: "\n") {
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { continue }
            let type: Substring = fields[0] == "0" ? "cgroup2" : "cgroup"
            if Self.matches(hierarchy, type: type, fields[1]) { return fields[2] }
        }
        return nil
    }

    private static func matches(
        _ hierarchy: Hierarchy, type: Substring, _ controllers: Substring
    ) -> Bool {
        switch hierarchy {
        case .unified: type == "cgroup2"
        case .legacy(let controller):
            type == "cgroup" && controllers.split(separator: ",").contains(controller)
        }
    }
}
