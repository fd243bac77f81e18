// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftBitmaps

/// The 64-bit XXH3 hash with seed 0 and the default secret, as the xxHash specification defines it. `DIGEST` returns it.
struct XXH3 {
    private let input: ByteView
    private let secret: ByteView

    static func hash(_ input: ByteView) -> UInt64 {
        assert(WorkProbe.note(bytes: input.count))
        return unsafe defaultSecret.withUnsafeBytes {
            unsafe XXH3(input: input, secret: ByteView($0)).value
        }
    }

    private var value: UInt64 {
        switch input.count {
        case 0: Self.avalancheOfXXH64(secret.word(56) ^ secret.word(64))
        case 1...3: upTo3Bytes
        case 4...8: upTo8Bytes
        case 9...16: upTo16Bytes
        case 17...240: upTo240Bytes
        case _: long
        }
    }

    private var length: UInt64 { UInt64(input.count) }

    private var upTo3Bytes: UInt64 {
        let (first, middle, last) = (input[0], input[input.count / 2], input[input.count - 1])
        let combined: UInt64 =
            UInt64(last) | length << 8 | UInt64(first) << 16 | UInt64(middle) << 24
        return Self.avalancheOfXXH64(secret.halfWord(0) ^ secret.halfWord(4) ^ combined)
    }

    private var upTo8Bytes: UInt64 {
        var value: UInt64 = input.halfWord(input.count - 4) | input.halfWord(0) << 32
        value ^= secret.word(8) ^ secret.word(16)
        let rotated: UInt64 = (value << 49 | value >> 15) ^ (value << 24 | value >> 40)
        value = (value ^ rotated) &* Self.mix2
        value = (value ^ ((value >> 35) &+ length)) &* Self.mix2
        return value ^ (value >> 28)
    }

    private var upTo16Bytes: UInt64 {
        let low: UInt64 = secret.word(24) ^ secret.word(32) ^ input.word(0)
        let high: UInt64 = secret.word(40) ^ secret.word(48) ^ input.word(input.count - 8)
        return Self.avalanche(length &+ low.byteSwapped &+ high &+ Self.folded(low, high))
    }

    private var upTo240Bytes: UInt64 {
        var sum: UInt64 = length &* Self.prime1
        if input.count <= 128 {
            for round in 0...(input.count - 1) / 32 {
                sum &+= mix(16 * round, secretAt: 32 * round)
                sum &+= mix(input.count - 16 * round - 16, secretAt: 32 * round + 16)
            }
        } else {
            for chunk in 0..<8 { sum &+= mix(16 * chunk, secretAt: 16 * chunk) }
            sum = Self.avalanche(sum)
            for chunk in 8..<input.count / 16 {
                sum &+= mix(16 * chunk, secretAt: 16 * (chunk - 8) + 3)
            }
            sum &+= mix(input.count - 16, secretAt: 119)
        }
        return Self.avalanche(sum)
    }

    private func mix(_ offset: Int, secretAt start: Int) -> UInt64 {
        Self.folded(
            input.word(offset) ^ secret.word(start), input.word(offset + 8) ^ secret.word(start + 8)
        )
    }

    /// Consumes stripes of 64 bytes, and scrambles the accumulators after each block of 16 stripes.
    private var long: UInt64 {
        var lanes: InlineArray<8, UInt64> = [
            0xC2B2_AE3D, Self.prime1, Self.prime2, Self.prime3, 0x85EB_CA77_C2B2_AE63, 0x85EB_CA77,
            0x27D4_EB2F_1656_67C5, 0x9E37_79B1,
        ]
        let (blocks, rest): (Int, Int) = (input.count - 1).quotientAndRemainder(dividingBy: 1024)
        for block in 0..<blocks {
            accumulate(16, from: 1024 * block, secretAt: 0, into: &lanes)
            for lane in 0..<8 {
                let mixed: UInt64 = lanes[lane] ^ (lanes[lane] >> 47) ^ secret.word(128 + 8 * lane)
                lanes[lane] = mixed &* 0x9E37_79B1
            }
        }
        accumulate(rest / 64, from: 1024 * blocks, secretAt: 0, into: &lanes)
        accumulate(1, from: input.count - 64, secretAt: 121, into: &lanes)
        var sum: UInt64 = length &* Self.prime1
        for pair in 0..<4 {
            sum &+= Self.folded(
                lanes[2 * pair] ^ secret.word(11 + 16 * pair),
                lanes[2 * pair + 1] ^ secret.word(19 + 16 * pair))
        }
        return Self.avalanche(sum)
    }

    @inline(__always)
    private func accumulate(
        _ count: Int, from offset: Int, secretAt start: Int,
        into lanes: inout InlineArray<8, UInt64>
    ) {
        guard let stripes = unsafe input.view(at: offset, count: 64 * count).buffer.baseAddress,
            let key = unsafe secret.view(at: start, count: 56 + 8 * count).buffer.baseAddress
        else { return }
        unsafe withUnsafeMutablePointer(to: &lanes) {
            unsafe cbitmaps_accumulate_stripes($0, stripes, key, count)
        }
    }

    private static func folded(_ one: UInt64, _ other: UInt64) -> UInt64 {
        let product = one.multipliedFullWidth(by: other)
        return product.high ^ product.low
    }

    private static func avalanche(_ value: UInt64) -> UInt64 {
        let mixed: UInt64 = (value ^ (value >> 37)) &* mix1
        return mixed ^ (mixed >> 32)
    }

    private static func avalancheOfXXH64(_ value: UInt64) -> UInt64 {
        var mixed: UInt64 = (value ^ (value >> 33)) &* prime2
        mixed = (mixed ^ (mixed >> 29)) &* prime3
        return mixed ^ (mixed >> 32)
    }

    private static let prime1: UInt64 = 0x9E37_79B1_85EB_CA87
    private static let prime2: UInt64 = 0xC2B2_AE3D_27D4_EB4F
    private static let prime3: UInt64 = 0x1656_67B1_9E37_79F9
    private static let mix1: UInt64 = 0x1656_6791_9E37_79F9
    private static let mix2: UInt64 = 0x9FB2_1C65_1E98_DF25

    /// The default secret of the specification, which has 192 bytes.
    private static let defaultSecret: [UInt64] =
        ([
            0xB8FE_6C39_23A4_4BBE, 0x7C01_812C_F721_AD1C, 0xDED4_6DE9_8390_97DB,
            0x7240_A4A4_B7B3_671F, 0xCB79_E64E_CCC0_E578, 0x825A_D07D_CCFF_7221,
            0xB808_4674_F743_248E, 0xE035_90E6_813A_264C, 0x3C28_52BB_91C3_00CB,
            0x88D0_658B_1B53_2EA3, 0x7164_4897_A20D_F94E, 0x3819_EF46_A9DE_ACD8,
            0xA8FA_763F_E39C_343F, 0xF9DC_BBC7_C70B_4F1D, 0x8A51_E04B_CDB4_5931,
            0xC89F_7EC9_D978_7364, 0xEAC5_AC83_34D3_EBC3, 0xC581_A0FF_FA13_63EB,
            0x170D_DD51_B7F0_DA49, 0xD316_5526_29D4_689E, 0x2B16_BE58_7D47_A1FC,
            0x8FF8_B8D1_7AD0_31CE, 0x45CB_3A8F_9516_0428, 0xAFD7_FBCA_BB4B_407E,
        ] as [UInt64]).map(\.bigEndian)
}

extension ByteView {
    @inline(__always)
    fileprivate func word(_ offset: Int) -> UInt64 { load(UInt64.self, at: offset) }

    fileprivate func halfWord(_ offset: Int) -> UInt64 { UInt64(load(UInt32.self, at: offset)) }
}
