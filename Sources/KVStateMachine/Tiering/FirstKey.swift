// SPDX-License-Identifier: Apache-2.0

/// What a cold run keeps of its first element, so that a search can tell whether to enter the run.
///
/// The bytes are those of the element without its value. From machine version 15 on, a long name is truncated, and an
/// extra byte after the element marks that. From the same version on, the only run of a tree has no key. Earlier
/// releases would mistake a truncated name in a manifest for the whole name.
struct FirstKey {
    /// The encoded key. It is empty in a list.
    private(set) var bytes: [UInt8] = []

    /// The length to which a long name is truncated.
    private static var prefixBytes: Int { 128 }

    init() {}

    /// Takes the bytes from a manifest.
    init(stored: [UInt8], _ type: DataType, isShortened: Bool) {
        bytes = stored
        guard isShortened, !stored.isEmpty, !isPrefix(type) else { return }
        self = unsafe stored.withUnsafeBytes {
            FirstKey(ofPage: unsafe ByteView($0), type, isShortened: true)
        }
    }

    /// - Parameter isShortened: Whether a long name may be cut off.
    init(ofPage page: ByteView, _ type: DataType, isShortened: Bool) {
        guard type.layout != .sequence else { return }
        let element: Element = page.element(at: 0, type)
        let isCut: Bool = isShortened && element.name.count > Self.prefixBytes
        let name: ByteView = isCut ? element.name[0..<Self.prefixBytes] : element.name
        let word: UInt64 = page[page.run(at: 0)].leadingWord
        bytes = ElementKey(score: word, name).withElement(type) { $0.bytes + (isCut ? [1] : []) }
    }

    /// True if the first key of a non-empty page would add much to the memory of a cold run.
    static func isLong(ofPage page: ByteView, _ type: DataType) -> Bool {
        type.layout != .sequence && page.element(at: 0, type).name.count > prefixBytes / 2
    }

    /// Valid as long as this value is unchanged.
    var view: ByteView { unsafe bytes.withUnsafeBytes { unsafe ByteView($0) } }

    private func isPrefix(_ type: DataType) -> Bool { view.endOfElement(at: 0, type) < bytes.count }

    /// True if the truncated name is not enough to order this element against a key with the same ``ElementKey/word``.
    func isTooShort(toCompareWith key: ElementKey, _ type: DataType) -> Bool {
        guard isPrefix(type) else { return false }
        let prefix: ByteView = view.element(at: 0, type).name
        return key.name.count > prefix.count && key.name[0..<prefix.count] == prefix
    }
}
