// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// The scripts on their way through the log, and who waits to send another one.
///
/// All members carry them out one after the other, however long each takes, and what is in the log can't be taken back.
/// So only half a second's worth is there at a time, of each member's. The others wait with their clients, who may have gone
/// before it is their turn.
struct ScriptsUnderWay {
    /// Microseconds that they may take.
    private var time = 0
    /// Those of them in the batch that is being gathered.
    private var batchTime = 0
    /// Those who wait, the longest waiting first; some may have ended.
    fileprivate var waiting: [Waiter] = []

    private static var mostTime: Int { 500_000 }

    func hasRoom(for time: Int) -> Bool { self.time == 0 || self.time + time <= Self.mostTime }

    mutating func add(_ time: Int) {
        self.time += time
        batchTime += time
    }

    /// Begins another batch.
    /// - Returns: What the scripts of the one before may take.
    mutating func takeBatch() -> Int {
        defer { batchTime = 0 }
        return batchTime
    }

    fileprivate mutating func end(_ time: Int) {
        self.time -= time
        assert(
            self.time >= batchTime,
            "\(self.time) microseconds of scripts, \(batchTime) in the batch")
    }
}

extension Gateway {
    /// Microseconds that the next script may take, or all those of a transaction.
    var expectedScriptTime: Int { glance?({ $0.expectedScriptTime }) ?? 1 }

    /// Notes that a connection's script is on its way.
    mutating func beginScript(_ place: Int, _ time: Int) {
        scripts.add(time)
        connections[place].awaitsScripts = false
    }

    /// Has a connection wait until fewer scripts are under way.
    mutating func awaitScripts(_ place: Int) -> Step {
        guard !connections[place].awaitsScripts else { return .wait }
        connections[place].awaitsScripts = true
        scripts.waiting.append(waiter(place))
        return .wait
    }

    /// Lets those continue for whom there is room now.
    mutating func release(scriptTime: Int) {
        scripts.end(scriptTime)
        var next = 0
        while next < scripts.waiting.count, scripts.hasRoom(for: expectedScriptTime) {
            let waiter = scripts.waiting[next]
            next += 1
            guard let place = place(of: waiter) else { continue }
            connections[place].awaitsScripts = false
            resume(place)
        }
        scripts.waiting.removeFirst(next)
    }
}
