// SPDX-License-Identifier: Apache-2.0

// MARK: - By name

extension PackedTree {
    /// Adds a member to a set, or sets the value of a name in a sorted tree.
    ///
    /// Use ``HashEditor`` to change a hash.
    /// - Returns: Whether the name is new.
    /// - Complexity: O(log n).
    @discardableResult
    func put(_ name: ByteView, _ value: ByteView = .empty) -> Bool {
        let key = type.key(of: name)
        let (place, old) = elements.search(key)
        if old != nil, type.layout == .names { return false }
        key.withElement(type, value, for: self) {
            write($0, at: place, replacing: old?.bytes.count)
        }
        return old == nil
    }

    /// Inserts an element, or replaces the one at that index if `oldBytes` gives its size.
    @inline(__always)
    func write(_ element: ByteView, at place: Int, replacing oldBytes: Int?) {
        if oldBytes == element.count { return overwrite(element, at: place) }
        if oldBytes != nil { remove(at: place) }
        insert(element, at: place)
    }

    /// Removes a member or a field.
    /// - Returns: Whether it existed.
    /// - Complexity: O(log n); for a sorted set with one page, O(n).
    @discardableResult
    func remove(_ name: ByteView) -> Bool {
        guard type.layout == .scores else {
            let (place, found) = elements.search(type.key(of: name))
            if found != nil { remove(at: place) }
            return found != nil
        }
        guard let score = elements.score(of: name) else { return false }
        guard !postponeChange(of: name, from: score, to: nil) else {
            secondary?.remove(name)
            return true
        }
        let key = ElementKey(score: ElementKey.ordered(score), name)
        let place = elements.search(key).place
        secondary?.remove(existing: ElementKey(name))
        remove(at: place)
        return true
    }
}

// MARK: - By score

extension PackedTree {
    /// The position in a large sorted set's index at which a member is stored, or would be inserted.
    struct IndexSlot {
        fileprivate let key: ElementKey
        fileprivate let index: Int
        fileprivate let oldBytes: Int?
    }

    /// Looks up a member whose score is about to be set. A set without an index has no slot.
    @inline(__always)
    func findMember(_ name: ByteView) -> (score: Double?, slot: IndexSlot?) {
        guard let secondary else { return (elements.score(of: name), nil) }
        let key: ElementKey = ElementKey(name)
        let (index, found): (Int, Element?) = secondary.elements.search(key)
        return (found?.score, IndexSlot(key: key, index: index, oldBytes: found?.bytes.count))
    }

    /// Sets the score of a sorted set's member, and adds the member if it is new.
    /// - Parameters:
    ///   - old: The member's current score; nil if the member is new.
    ///   - slot: The result of ``findMember(_:)``, if the set has not changed since that call.
    /// - Complexity: O(log n).
    func setScore(of name: ByteView, from old: Double?, to score: Double, slot: IndexSlot? = nil) {
        let key = ElementKey(score: ElementKey.ordered(score), name)
        if !postponeChange(of: name, from: old, to: score) {
            key.withElement(type, for: self) { element in
                if let old {
                    let place = elements.search(
                        ElementKey(score: ElementKey.ordered(old), name)
                    ).place
                    remove(at: place)
                }
                insert(new: element, key)
            }
        }
        if let secondary, let slot {
            key.withScore { score in
                slot.key.withElement(secondary.type, score, for: secondary) {
                    secondary.write($0, at: slot.index, replacing: slot.oldBytes)
                }
            }
        } else if let secondary {
            key.withScore { _ = secondary.put(name, $0) }
        } else if !isSmall {
            indexScores()
        }
    }

    private func indexScores() {
        let secondary = PackedTree(.nameIndex, in: allocator)
        elements.visit {
            secondary.put($0.name, $0.value)
            return true
        }
        replaceSecondary(with: secondary)
    }

    /// Removes members from a sorted set, and rebuilds the index for the rest: see ``Elements/keepsFew(without:_:)``.
    func removeMostMembers(_ places: Range<Int>) {
        replaceSecondary(with: nil)
        remove(places)
        if !isSmall { indexScores() }
    }

    /// Removes the element at an index. For a sorted set, it also removes the member from the score index.
    /// - Parameter look: Called with the element before it is removed. It must not access the collection.
    /// - Complexity: O(log n).
    func removeMember(at place: Int, _ look: (Element) -> Void) {
        remove(at: place) {
            look($0)
            secondary?.remove(existing: ElementKey($0.name))
        }
    }

    /// Removes the elements in a range of indexes, and for a sorted set their entries in the score index.
    /// - Complexity: O(m log n) for m members.
    func removeMembers(_ places: Range<Int>) {
        if secondary != nil, places.count == count {
            replaceSecondary(with: nil)
        } else if let secondary {
            // Avoid ``elements``: it retains the score index's root, so the removal would copy shared nodes.
            Elements(root, secondary: nil).visit(places) {
                secondary.remove(existing: ElementKey($0.name))
                return true
            }
        }
        remove(places)
    }
}

extension PackedTree {
    /// Removes the element at an index from a list or a set.
    /// - Returns: Its value or name.
    /// - Complexity: O(log n).
    func takeName(at place: Int) -> [UInt8] {
        var name: [UInt8] = []
        remove(at: place) { name = $0.name.bytes }
        return name
    }
}
