// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine

extension MemberView {
    /// True if the group's machine version has the feature.
    @inline(__always)
    func supports(_ feature: StoreFeature) -> Bool { supports(feature.version) }
}
