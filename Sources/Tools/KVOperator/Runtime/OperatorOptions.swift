// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTPClient
internal import SwiftRaftPlatform

/// The command line, and what Kubernetes gives a pod.
package struct OperatorOptions: Sendable {
    package struct Invalid: Error, CustomStringConvertible {
        package let description: String
    }

    package static let help: String = """
        kvd-operator - runs kvd clusters on Kubernetes

        Usage:
          kvd-operator [OPTION...]

        It runs in a pod, and manages KvdCluster resources with the pod's service
        account. Install it with the Helm chart deploy/helm/kvd-operator.

        Options:
          --namespace NAME     Manage only this namespace (default: all).
          --statefulset NAME   Manage no KvdCluster. Only update the disruption budget
                               and replace the outdated pods of this StatefulSet, as
                               the chart deploy/helm/kvd does.
          --prepare NAME       Only remove the rollingUpdate settings of this
                               StatefulSet, so that its strategy can change.
          --lease-seconds N    Take over from a leader that has been silent for this
                               long, from 5 to 3600 (default: 30).
          --version            Show the version.
          --help               Show this help.

        Exit codes:
          0  Stopped cleanly.
          1  Failure, such as an unreadable CA certificate.
          2  Invalid configuration.

        """

    let accountDirectory: String = "/var/run/secrets/kubernetes.io/serviceaccount"
    let server: HTTPEndpoint
    /// The pod's name. A restarted container has the same one, so it need not wait for its own lease.
    let identity: String
    /// The namespace of the lease.
    let ownNamespace: String
    private(set) var watchedNamespace: String?
    /// The StatefulSet to maintain, in the pod's namespace; nil to manage `KvdCluster` resources.
    package private(set) var statefulSet: String?
    /// The StatefulSet to prepare for maintenance, in the pod's namespace.
    package private(set) var preparedSet: String?
    private(set) var leaseSeconds: Int = 30

    package init(arguments: [String], environment: [String: String]) throws(Invalid) {
        var words: ArraySlice<Substring> = arguments.flatMap {
            $0.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        }[...]
        while let option = words.popFirst() {
            let value: String = String(words.popFirst() ?? "")
            switch option {
            case "--namespace": watchedNamespace = try Self.name(value, for: option)
            case "--statefulset": statefulSet = try Self.name(value, for: option)
            case "--prepare": preparedSet = try Self.name(value, for: option)
            case "--lease-seconds":
                guard let seconds = Int(value), 5...3600 ~= seconds else {
                    throw Invalid(
                        description: "invalid --lease-seconds '\(value)': expected 5 to 3600")
                }
                leaseSeconds = seconds
            default:
                throw Invalid(description: "unknown option '\(option)': see kvd-operator --help")
            }
        }
        guard [watchedNamespace, statefulSet, preparedSet].count(where: { $0 != nil }) <= 1 else {
            throw Invalid(description: "give only one of --namespace, --statefulset and --prepare")
        }
        guard let host = environment["KUBERNETES_SERVICE_HOST"],
            let port = environment["KUBERNETES_SERVICE_PORT"], let pod = environment["POD"],
            let endpoint = HTTPEndpoint(
                url: "https://\(host.contains(":") ? "[\(host)]" : host):\(port)"),
            let namespace = try? Files.readSecret(accountDirectory + "/namespace")
        else {
            throw Invalid(
                description: "not in a pod with a service account and $POD: see kvd-operator --help"
            )
        }
        (server, identity, ownNamespace) = (
            endpoint, pod, String(decoding: namespace, as: UTF8.self)
        )
    }

    private static func name(_ value: String, for option: Substring) throws(Invalid) -> String {
        guard !value.isEmpty, PercentEncoding.encode(value) == value else {
            throw Invalid(description: "invalid \(option) '\(value)': expected a name")
        }
        return value
    }
}
