// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import RESP
import Raft

/// Owns the requests of one connection that have been sent to groups, by number, until they are answered.
///
/// Consecutive commands for one slot or database repeat the route of the first, and are kept without an allocation.
struct InFlightRequests {
    /// Where the latest request has gone, while the next one for its slot may follow without any checks.
    struct Shortcut {
        let link: GroupLink
        let route: SlotRoute
        let isForwarded: Bool
        /// True if the link is known to have the connection's latest write.
        var takesWrites: Bool
    }

    private enum Entry {
        case answered
        case routed(RoutedRequest)
        /// It has taken the current shortcut. The range is counted from the first byte that `bytes` has ever had.
        case plain(reply: UInt32, ProtocolVersion, Request.Body, Range<Int>)
    }

    private(set) var shortcut: Shortcut?
    private(set) var byteCount: Int = 0
    private var entries: Queue<Entry> = Queue()
    private var firstNumber: UInt32 = 0
    private var plainCount: Int = 0
    private var bytes: Queue<UInt8> = Queue()
    private var removedBytes: Int = 0

    var isEmpty: Bool { entries.isEmpty }
    var count: Int { entries.count }
    var nextNumber: UInt32 { number(at: entries.count) }

    /// The oldest request, unless it has taken the shortcut.
    var first: RoutedRequest? {
        if case .routed(let request) = entries.first { request } else { nil }
    }

    var firstLink: GroupLink? { isEmpty ? nil : first?.link ?? shortcut?.link }

    func isFirst(_ number: UInt32) -> Bool { !isEmpty && index(of: number) == 0 }

    func contains(_ number: UInt32) -> Bool {
        guard index(of: number) < entries.count else { return false }
        return if case .answered = entries[index(of: number)] { false } else { true }
    }

    /// True if a request is in flight, and is not a part of one for several groups.
    func isSingle(_ number: UInt32) -> Bool {
        guard index(of: number) < entries.count else { return false }
        return switch entries[index(of: number)] {
        case .answered: false
        case .routed(let request): request.fanOut == nil
        case .plain: true
        }
    }

    mutating func append(_ request: RoutedRequest) {
        entries.append(.routed(request))
        byteCount += request.byteCount
    }

    /// Adds a request that takes the shortcut.
    @inline(__always)
    mutating func append(_ request: Request, _ contents: UnsafeRawBufferPointer) {
        let start: Int = removedBytes + bytes.count
        unsafe bytes.append(contentsOf: contents)
        entries.append(
            .plain(
                reply: request.reply, request.version, request.body, start..<start + contents.count)
        )
        byteCount += contents.count + RoutedRequest.overhead
        plainCount += 1
    }

    mutating func open(_ new: Shortcut) {
        guard
            shortcut?.link !== new.link || shortcut?.route != new.route
                || shortcut?.isForwarded != new.isForwarded
        else {
            if new.takesWrites { shortcut?.takesWrites = true }
            return
        }
        closeShortcut()
        shortcut = new
    }

    mutating func closeShortcut() {
        var index: Int = entries.count
        while plainCount > 0 {
            index -= 1
            _ = request(at: index)
        }
        shortcut = nil
    }

    /// Removes a request that has taken the shortcut.
    /// - Returns: The number of the client's reply; nil for any other request, which stays.
    @inline(__always)
    mutating func removePlain(_ number: UInt32) -> UInt32? {
        guard plainCount > 0, index(of: number) == 0,
            case .plain(let reply, _, _, let range) = entries[0]
        else { return nil }
        bytes.removeFirst(range.upperBound - removedBytes)
        (removedBytes, plainCount) = (range.upperBound, plainCount - 1)
        remove(at: 0, byteCount: range.count + RoutedRequest.overhead)
        return reply
    }

    mutating func remove(_ number: UInt32) -> RoutedRequest? {
        let index: Int = index(of: number)
        guard index < entries.count, let request = request(at: index) else { return nil }
        remove(at: index, byteCount: request.byteCount)
        return request
    }

    /// Forgets all requests, whose replies are then ignored.
    mutating func removeAll() {
        let next: UInt32 = nextNumber
        self = InFlightRequests()
        firstNumber = next
    }

    /// Those of the latest requests that have no answer, with their numbers.
    mutating func suffix(_ count: Int = .max) -> [(number: UInt32, request: RoutedRequest)] {
        (0..<entries.count).suffix(count).compactMap { index in
            request(at: index).map { (number(at: index), $0) }
        }
    }

    private mutating func request(at index: Int) -> RoutedRequest? {
        switch entries[index] {
        case .answered: return nil
        case .routed(let request): return request
        case .plain(let reply, let version, let body, let range):
            guard let shortcut else { preconditionFailure("a plain request without a shortcut") }
            let request: RoutedRequest = RoutedRequest(
                reply: reply, version: version, body: body, details: nil,
                bytes: Array(
                    bytes.elements.dropFirst(range.lowerBound - removedBytes).prefix(range.count)),
                target: .slot(shortcut.route.slot), isForwarded: shortcut.isForwarded)
            (request.link, entries[index], plainCount) = (
                shortcut.link, .routed(request), plainCount - 1
            )
            let unused: Int =
                plainCount == 0 ? bytes.count : index == 0 ? range.upperBound - removedBytes : 0
            bytes.removeFirst(unused)
            removedBytes += unused
            return request
        }
    }

    @inline(__always)
    private mutating func remove(at index: Int, byteCount: Int) {
        entries[index] = .answered
        self.byteCount -= byteCount
        while !entries.isEmpty, case .answered = entries[0] {
            entries.removeFirst(1)
            firstNumber &+= 1
        }
    }

    private func index(of number: UInt32) -> Int {
        Int((number &- firstNumber) & ConnectionRouter.numberMask)
    }

    private func number(at index: Int) -> UInt32 {
        (firstNumber &+ UInt32(index)) & ConnectionRouter.numberMask
    }
}
