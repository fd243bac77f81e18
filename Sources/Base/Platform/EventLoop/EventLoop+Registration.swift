// SPDX-License-Identifier: Apache-2.0
internal import CSwiftRaftPOSIX

extension EventLoop {
    /// Watches a descriptor, level triggered; the handler is kept until `unregister`.
    ///
    /// Throws if the descriptor is registered already (`EEXIST`) or cannot be watched: regular files
    /// cannot (`EPERM`). A pooled loop watches none (`EOPNOTSUPP`).
    public func register(
        _ fd: FileDescriptor, interest: Interest, handler: any IOHandler
    ) throws(SystemError) -> Registration {
        checkThread()
        let registration = handlers.insert(handler, descriptor: fd, interest: interest)
        do throws(SystemError) {
            try requirePoller().add(registration, interest)
        } catch {
            _ = handlers.remove(registration)
            throw error
        }
        return registration
    }

    /// Changes what is wanted; costs nothing if that is what is wanted already.
    ///
    /// A registration that has ended is ignored.
    public func modify(_ registration: Registration, interest: Interest) {
        checkThread()
        guard let old = handlers.exchangeInterest(registration, interest), old != interest else {
            return
        }
        trapIfClosed(registration) { () throws(SystemError) in
            try requirePoller().modify(registration, interest)
        }
    }

    /// Ends a registration; its handler hears of nothing more, not even what the loop has already collected.
    ///
    /// Safe inside any handler. Unregister *before* the descriptor is closed. A registration that has
    /// ended is ignored.
    public func unregister(_ registration: Registration) {
        checkThread()
        guard handlers.remove(registration) else { return }
        trapIfClosed(registration) { () throws(SystemError) in
            try requirePoller().remove(registration)
        }
    }

    /// How many descriptors are registered.
    public var registrationCount: Int { handlers.count }

    private func requirePoller() throws(SystemError) -> Poller {
        guard let poller else { throw SystemError(call: "poll", errno: EOPNOTSUPP, subject: name) }
        return poller
    }

    @inline(__always)
    private func trapIfClosed(
        _ registration: Registration, _ change: () throws(SystemError) -> Void
    ) {
        do throws(SystemError) {
            try change()
        } catch {
            // Going on would mean events for a descriptor that someone else owns by now.
            preconditionFailure(
                "\(registration.descriptor) was closed while registered with loop \(name): \(error)"
            )
        }
    }
}
