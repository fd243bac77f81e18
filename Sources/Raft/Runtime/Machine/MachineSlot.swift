// SPDX-License-Identifier: Apache-2.0

/// Holds a node's ``Applier``, which exists only while a state machine is loaded. It uses a pointer and a flag, because
/// an optional would be slow in generic code.
@safe final class MachineSlot<Machine: StateMachine & ~Copyable>: @unchecked Sendable {
    private let storage: UnsafeMutablePointer<Applier<Machine>> = .allocate(capacity: 1)
    private(set) var isEmpty: Bool = true
    let environment: Machine.Environment

    init(_ environment: Machine.Environment) { self.environment = environment }

    deinit {
        clear()
        unsafe storage.deallocate()
    }

    /// A pointer to the applier. If no state machine is loaded, it creates one in the initial
    /// state, but only ``EventLoopAccess/glance(_:)`` may rely on that.
    @inline(__always)
    var address: UnsafeMutablePointer<Applier<Machine>> {
        if isEmpty { fillWithInitialState() }
        return unsafe storage
    }

    @inline(never)
    private func fillWithInitialState() { fill(Applier(environment)) }

    func fill(_ applier: consuming Applier<Machine>) {
        clear()
        unsafe storage.initialize(to: applier)
        isEmpty = false
    }

    func clear() {
        if !exchange(&isEmpty, with: true) { unsafe storage.deinitialize(count: 1) }
    }
}
