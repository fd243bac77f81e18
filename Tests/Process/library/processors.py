# SPDX-License-Identifier: Apache-2.0
"""The C code has the same results on x86-64 and Arm, uses the CRC32C and SHA-256 instructions
exactly where they exist, and compiles for macOS.

processors.c runs under qemu-user, whose log shows the instructions that were executed. Its results
are compared with hashlib and with the plain implementations below.
"""

# [test]
# topic = "library"
# tier = "nightly"
# needs = []
# seconds = 8

import hashlib
import hmac
import platform
import random
import struct
import subprocess
import tempfile
from collections.abc import Callable, Iterable
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import expect
from darwin_headers import darwin_headers
from script import Skipped, run, say

SOURCES: Path = environment.REPOSITORY / "Sources"
ASSETS: Path = SOURCES / "Server/KVWeb/Assets"
FOLDERS: list[Path] = [SOURCES / "Base/C/Checksum", SOURCES / "Base/C/Bitmaps", ASSETS / "include"]
CLANG: list[str | Path] = [
    *("clang", "-Wall", "-Wextra", "-Werror", "-Wno-nullability-completeness"),
    *(f"-I{folder}" for folder in FOLDERS),
]
FILES: list[Path] = [Path(__file__).resolve().with_suffix(".c"), ASSETS / "assets.c"]
ARM_LINUX: list[str] = [
    "--target=aarch64-linux-gnu",
    "-static",
    "-fuse-ld=lld",
    "-Wl,--wrap=getauxval",
]
ARM_CRC: set[str] = {"crc32cb", "crc32cx"}
ARM_SHA: set[str] = {"sha256h", "sha256h2", "sha256su0", "sha256su1"}
#: From RFC 3720, appendix B.4.
PUBLISHED_CRCS: dict[bytes, str] = {
    bytes(32): "8a9136aa",
    b"\xff" * 32: "62a8ab43",
    bytes(range(32)): "46dd794e",
    bytes(reversed(range(32))): "113fdb5c",
}
#: The data ends with bytes that have all bits set, which give the largest sums.
ONES: int = 60_000
DATA: bytes = (b"".join(PUBLISHED_CRCS) + random.Random(1).randbytes(ONES))[:ONES].ljust(
    1 << 16, b"\xff"
)


def crc_of_byte(crc: int) -> int:
    for _ in range(8):
        crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc


CRC_TABLE: list[int] = [crc_of_byte(byte) for byte in range(256)]


# Each of these functions gets the data from an offset on, as `answer` in processors.c does.


def crc32c(data: bytes, count: int) -> str:
    crc = 0xFFFFFFFF
    for byte in data[:count]:
        crc = crc >> 8 ^ CRC_TABLE[crc & 255 ^ byte]
    return f"{crc ^ 0xFFFFFFFF:08x}"


def sha256(data: bytes, count: int) -> str:
    return hashlib.sha256(data[:count]).hexdigest()


def hmac_sha256(data: bytes, count: int) -> str:
    return hmac.digest(data[: count // 2], data[:count], "sha256").hex()


def inner_product(data: bytes, count: int) -> str:
    numbers = struct.unpack_from(f"<{count}b{count}h", data)
    return str(sum(numbers[index] * (numbers[count + index] >> 3) for index in range(count)))


def count_bits(data: bytes, count: int) -> str:
    return str(int.from_bytes(data[:count]).bit_count())


def accumulate_stripes(data: bytes, count: int) -> str:
    lanes = list(struct.unpack_from("<8Q", data))
    for stripe in range(count):
        secret = struct.unpack_from("<8Q", data, 5 + 8 * stripe)
        for lane, word in enumerate(struct.unpack_from("<8Q", data, 64 + 64 * stripe)):
            high, low = divmod(word ^ secret[lane], 1 << 32)
            lanes[lane] += high * low
            lanes[lane ^ 1] += word
    return struct.pack("<8Q", *(lane % (1 << 64) for lane in lanes)).hex()


def merge_registers(data: bytes, count: int) -> str:
    packed = int.from_bytes(data[count : 2 * count], "little")
    return bytes(max(data[index] & 63, packed >> 6 * index & 63) for index in range(count)).hex()


def pack_registers(data: bytes, count: int) -> str:
    packed = sum((data[index] & 63) << 6 * index for index in range(count))
    return packed.to_bytes(count // 4 * 3, "little").hex()


def tally_registers(data: bytes, count: int) -> str:
    registers = bytes(byte & 63 for byte in data[:count])
    return "".join(f"{registers.count(value)}," for value in range(64))


def expected_answers() -> dict[str, str]:
    """The driver's input lines, and the right output for each."""
    # The long inputs reach the CRC's loops over 3 * 256 and 3 * 4,096 bytes.
    lengths = [*range(200), 895, 896, 1024, 5000, 14_335, 14_336, 30_001]
    functions: dict[str, tuple[Callable[[bytes, int], str], Iterable[int]]] = {
        "crc32c": (crc32c, lengths),
        "sha256": (sha256, lengths),
        "hmac": (hmac_sha256, range(140)),
        "inner_product": (inner_product, [*range(100), 768, 1536]),
        "count_bits": (count_bits, lengths),
        "accumulate_stripes": (accumulate_stripes, range(17)),
        "merge_registers": (merge_registers, [0, 32, 64, 96, 1024]),
        "pack_registers": (pack_registers, [0, 32, 64, 96, 1024]),
        "tally_registers": (tally_registers, [0, 1024, 4096]),
    }
    answers: dict[str, str] = {}
    for name, (function, counts) in functions.items():
        for count in counts:
            offsets = [128 + shift for shift in (*range(9), 15, 17, 33)]
            for offset in offsets + [ONES] * (count <= 4096):
                answers[f"{name} {offset} {count}"] = function(DATA[offset:], count)
    for message, crc in PUBLISHED_CRCS.items():
        answers[f"crc32c {DATA.index(message)} 32"] = crc
    for path in ASSETS.glob("*.*"):
        if path.suffix != ".c":
            answers[f"{path.name} 0 0"] = path.read_bytes().hex()
    return answers


def output_of(command: list[str | Path], folder: Path, text: str = "") -> str:
    done = subprocess.run(
        command, cwd=folder, input=text, text=True, capture_output=True, check=False
    )
    words = " ".join(map(str, command))
    expect(done.returncode == 0, f"{words} exited with {done.returncode}:\n{done.stderr[-3000:]}")
    return done.stdout


def check_results(
    command: list[str | Path], folder: Path, answers: dict[str, str], has_crc: bool
) -> None:
    name = " ".join(map(str, command))
    lines = output_of(command, folder, "\n".join(answers)).splitlines()
    for (request, answer), line in zip(answers.items(), lines, strict=True):
        wanted = "" if request.startswith("crc32c") and not has_crc else answer
        expect(line == wanted, f"{name}: {request} gave '{line[:80]}', not '{wanted[:80]}'")
    say(f"{name}: {len(lines):,} correct results")


def check_x86(folder: Path, answers: dict[str, str]) -> None:
    output_of([*CLANG, *FILES, "-O2", "-o", "x86"], folder)
    check_results(["./x86", "data"], folder, answers, has_crc=True)
    # This model has no SSE4.2, AVX2 or SHA.
    check_results(
        ["qemu-x86_64", "-cpu", "core2duo", "x86", "data"], folder, answers, has_crc=False
    )


def check_arm(folder: Path, answers: dict[str, str]) -> None:
    output_of([*CLANG, *FILES, *ARM_LINUX, "-O2", "-o", "arm"], folder)
    output_of([*CLANG, *FILES, *ARM_LINUX, "-O0", "-o", "arm-debug"], folder)
    # All of QEMU's models have both features, so the driver hides them.
    runs: list[tuple[list[str], set[str]]] = [
        (["arm", "data"], ARM_CRC | ARM_SHA),
        (["arm", "data", "sha2"], ARM_CRC),
        (["arm", "data", "crc32"], ARM_SHA),
        (["arm-debug", "data"], ARM_CRC | ARM_SHA),
    ]
    for arguments, wanted in runs:
        qemu = ["qemu-aarch64", "-cpu", "cortex-a72", "-d", "in_asm", "-D", "log"]
        check_results([*qemu, *arguments], folder, answers, has_crc=ARM_CRC <= wanted)
        used = set((folder / "log").read_text().split()) & (ARM_CRC | ARM_SHA)
        expect(used == wanted, f"{arguments} executed {sorted(used)}, not {sorted(wanted)}")


def check_macos(folder: Path) -> None:
    system = ["-nostdlibinc", "-isystem", darwin_headers(), "-O1"]
    for target in ("x86_64-apple-macos15", "arm64-apple-macos15"):
        output_of([*CLANG, *FILES, *system, f"--target={target}", "-c"], folder)
        say(f"compiled for {target}")
    source = """
        #include "crc32c.h"
        #include "sha256.h"
        _Bool has_both(void) { return cchecksum_has_crc32c() && cchecksum_has_sha256(); }
    """
    flags = ["--target=arm64-apple-macos15", "-S", "-emit-llvm", "-o-", "-xc", "-"]
    code = output_of([*CLANG, *system, *flags], folder, source)
    expect("ret i1 true" in code, f"Apple silicon does not always use the instructions:\n{code}")


def body(_: object) -> None:
    if platform.machine() != "x86_64":
        raise Skipped("the test cross-compiles from x86-64")
    environment.require_packages(
        ["qemu-user", "libc6-dev-arm64-cross", "libgcc-12-dev-arm64-cross"]
    )
    answers = expected_answers()
    with tempfile.TemporaryDirectory(prefix="kvd-processors-") as name:
        folder = Path(name)
        (folder / "data").write_bytes(DATA)
        check_arm(folder, answers)
        check_x86(folder, answers)
        check_macos(folder)


if __name__ == "__main__":
    run(__doc__, body)
