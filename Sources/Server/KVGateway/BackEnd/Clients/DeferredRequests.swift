// SPDX-License-Identifier: Apache-2.0

/// Owns the requests of one connection that wait in the back end, in order.
struct DeferredRequests {
    private var requests: [(request: Request, details: RequestDetails?)] = []
    /// The index of the first request that has not started.
    private var next = 0
    private var payload: [UInt8] = []

    var isEmpty: Bool { requests.isEmpty }

    /// The memory in use. It falls only when the last request has started.
    private(set) var byteCount = 0

    mutating func append(
        _ request: Request, _ details: RequestDetails?, _ bytes: UnsafeRawBufferPointer
    ) {
        var request = request
        request.bytes = payload.count..<payload.count + bytes.count
        unsafe payload.append(contentsOf: bytes)
        requests.append((request, details))
        byteCount += request.byteCount
    }

    /// Offers the requests to `start` in order, and removes them until one has to wait.
    mutating func drain(_ start: (Request, RequestDetails?, UnsafeRawBufferPointer) -> Step) {
        let (requests, first) = (requests, next)
        next = unsafe payload.withUnsafeBytes { payload in
            requests[first...].firstIndex { request, details in
                let bytes = unsafe UnsafeRawBufferPointer(rebasing: payload[request.bytes])
                return unsafe start(request, details, bytes) == .wait
            } ?? requests.count
        }
        if next == requests.count { self = DeferredRequests() }
    }
}
