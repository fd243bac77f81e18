// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import Testing

@Suite struct `The cursor of SCAN` {
    private typealias Page = (cursor: UInt64, keys: [String])

    private let kv: StoreBench = StoreBench()
    private let keys: [String] = (0..<300).map { "key:\($0)" }.sorted()
    private let previousVersion: MachineVersion = StoreFeature.release3Commands.version

    init() throws { for key in keys { try kv.set(key, "") } }

    private func page(_ reply: KVReply) throws -> Page {
        guard case .array(let parts) = reply, case .bytes(let next) = parts.first,
            case .array(let found) = parts.last
        else { throw KVError("no reply of SCAN: \(reply)") }
        var names: [String] = []
        for case .bytes(let key) in found { names.append(String(decoding: key, as: UTF8.self)) }
        return (try #require(UInt64(String(decoding: next, as: UTF8.self))), names)
    }

    private func pages(from start: UInt64) throws -> [Page] {
        var all: [Page] = []
        repeat {
            all.append(try page(kv.run("SCAN \(all.last?.cursor ?? start)")))
        } while all.last?.cursor != 0
        return all
    }

    @Test func `fits a double`() throws {
        let all: [Page] = try pages(from: 0)
        #expect(all.allSatisfy { $0.cursor < 1 << 53 })
        #expect(all.flatMap(\.keys).sorted() == keys)
    }

    @Test(arguments: ["tonumber(page[1])", "tostring(tonumber(page[1]))"])
    func `survives as a number in a script`(conversion: String) throws {
        let script: String = """
            local cursor, count = 0, 0
            repeat
                local page = redis.call('SCAN', cursor)
                cursor, count = \(conversion), count + #page[2]
            until page[1] == '0'
            return count
            """
        #expect(try kv.run("EVAL", script.bytes, "0".bytes) == .integer(300))
    }

    @Test func `from before an upgrade continues at the same key`() throws {
        kv.version = previousVersion
        let first: Page = try page(kv.run("SCAN 0 COUNT 100"))
        #expect(first.cursor > 1 << 53)
        kv.version = StoreFeature.shortCursors.version
        let rest: [Page] = try pages(from: first.cursor)
        #expect(rest.allSatisfy { $0.cursor < 1 << 53 })
        #expect((first.keys + rest.flatMap(\.keys)).sorted() == keys)
    }

    @Test func `skips no key under an earlier machine version`() throws {
        let first: Page = try page(kv.run("SCAN 0 COUNT 100"))
        kv.version = previousVersion
        #expect(Set(try first.keys + pages(from: first.cursor).flatMap(\.keys)) == Set(keys))
    }

    @Test func `is short on a member that has applied nothing since its snapshot`() throws {
        let restored: StoreBench = try StoreBench(restoring: kv.captured)
        let scan: KVCommand = try KVCommand("SCAN", "0", "COUNT", "100")
        restored.store.report(activeVersion: previousVersion)
        let during: Page = try page(restored.store.answer(scan))
        restored.store.report(activeVersion: StoreFeature.shortCursors.version)
        let after: Page = try page(restored.store.answer(scan))
        #expect(during.cursor > 1 << 53 && after.cursor < 1 << 53)
    }

    @Test(arguments: [0, 1, 9000, 16_383] as [UInt16], [CursorFormat.short, .wide])
    func `keeps its slot in a sharded cluster`(slot: UInt16, format: CursorFormat) {
        for position: UInt64 in [0, 1 << 63, .max] {
            let number: UInt64 = SlotCursor(slot: slot, position: position, format).rawValue
            let parsed: SlotCursor? = SlotCursor(rawValue: number)
            #expect(parsed?.slot == slot && parsed?.format == format)
            #expect(format == .wide || number < 1 << 53)
        }
    }
}
