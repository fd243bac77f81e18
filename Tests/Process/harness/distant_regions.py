# SPDX-License-Identifier: Apache-2.0
"""Two clusters in network namespaces, with a long link between them, and TLS from separate CAs.

The link delays Ethernet frames in a process of its own, so it needs no netem, and TCP sees the real round trip.
The script reaches both sides without a delay.
"""

import fcntl
import os
import select
import ssl
import struct
import subprocess
import sys
import time
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

import environment
import wire
from cluster import Cluster, Member
from namespaces import Network
from regions import Region
from rejoins import add_shipping_user, shipping_settings
from script import Skipped

environment.require_tools("openssl")

TUNSETIFF = 0x400454CA
TAP_WITHOUT_HEADER = 0x1002


def _run(command: str, folder: Path | None = None) -> None:
    subprocess.run(command.split(), cwd=folder, check=True, capture_output=True)


def _tap(bridge: str) -> int:
    try:
        device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    except OSError as error:
        raise Skipped(f"cannot create a TAP device: {error}") from None
    fcntl.ioctl(
        device, TUNSETIFF, struct.pack("16sH22x", f"to-{bridge}".encode(), TAP_WITHOUT_HEADER)
    )
    _run(f"ip link set to-{bridge} master {bridge} txqueuelen 20000 up")
    return device


def _delay_frames(one: int, other: int, seconds: float) -> None:
    frames: deque[tuple[float, int, bytes]] = deque()
    while True:
        wait = max(0, frames[0][0] - time.monotonic()) if frames else None
        for source in select.select([one, other], [], [], wait)[0]:
            due, target = time.monotonic() + seconds, other if source == one else one
            with suppress(BlockingIOError):
                for _ in range(64):
                    frames.append((due, target, os.read(source, 1 << 14)))
        while frames and frames[0][0] <= time.monotonic():
            os.write(*frames.popleft()[1:])


class LongLink:
    """What `long_link` yields."""

    def __init__(self, network: Network, near: Cluster, far: Cluster) -> None:
        self._network = network
        self._pairs = [pair for a in near.members for b in far.members for pair in ((a, b), (b, a))]

    def cut(self) -> None:
        """Drops all packets silently."""
        self._network.disturb(self._pairs, "drop")

    def heal(self) -> None:
        self._network.heal()

    def measure_round_trip(self) -> float:
        """The seconds that a TCP handshake takes between two running members."""
        source, target = self._pairs[0]
        code = (
            "import socket, time; start = time.monotonic(); "
            f"socket.create_connection({(target.host, target.client_port)}, 5); print(time.monotonic() - start)"
        )
        return float(subprocess.check_output([*source.command[:2], sys.executable, "-c", code]))


@contextmanager
def long_link(near: Region, far: Region, round_trip: float = 0.08) -> Iterator[LongLink]:
    """Gives the members of two clusters their hosts. Enter it before they or any threads start."""
    members = near.members + far.members
    with Network(len(members)) as network:
        network.take_in(near)
        network.take_in(far, first=len(near.members))
        _run("ip link add far up type bridge")
        _run("ip address add 10.0.0.253/32 dev far")
        for member in far.members:
            _run(f"ip link set place{members.index(member)} master far")
            _run(f"ip route add {member.host}/32 dev far src 10.0.0.253")
        for region in (near, far):
            for member in region.members:
                region.configure(member)
        taps = (_tap("hub"), _tap("far"))
        command = [sys.executable, __file__, *map(str, taps), str(round_trip / 2)]
        with subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], pass_fds=taps) as relay:
            for tap in taps:
                os.close(tap)
            try:
                yield LongLink(network, near, far)
            finally:
                relay.kill()


class SecureRegion(Region):
    """A cluster with its own CA and secret, and the password that both regions share."""

    def secure(self, other: "SecureRegion", password: str) -> None:
        request = "openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
        names = ",".join(f"IP:{member.host}" for member in self.members)
        _run(
            f"{request} -x509 -subj /CN=ca -addext keyUsage=keyCertSign -keyout ca.key -out ca.crt",
            self.folder,
        )
        _run(
            f"{request} -CA ca.crt -CAkey ca.key -subj /CN=a -addext subjectAltName={names} "
            "-addext basicConstraints=CA:FALSE -keyout a.key -out a.crt",
            self.folder,
        )
        (self.folder / "password").write_text(password)
        (self.folder / "secret").write_text(os.urandom(16).hex())
        files = {"TLS_CERT": "a.crt", "TLS_KEY": "a.key", "TLS_CA_CERT": "ca.crt"}
        files |= {"PASSWORD": "password", "CLUSTER_SECRET": "secret"}
        for member in self.members:
            del member.environment["KVD_INSECURE"]
            member.environment |= {
                f"KVD_{name}_FILE": str(self.folder / file) for name, file in files.items()
            }
            member.environment["KVD_STANDBY_CA_CERT_FILE"] = str(other.folder / "ca.crt")
            member.connect = partial(self._connect, member.host, member.client_port)  # type: ignore[method-assign]

    def login(self, prefix: str = "--") -> list[object]:
        return [
            f"{prefix}cacert",
            self.folder / "ca.crt",
            f"{prefix}password-file",
            self.folder / "password",
        ]

    def kvcli(self, *arguments: object, code: int = 0) -> str:
        return super().kvcli(*self.login(), *arguments, code=code)

    def proxy(self, member: Member | None = None, timeout: float = 15) -> wire.Wire:
        member = member or self.alive[0]
        return self._connect(member.host, self.proxy_port(member), timeout)

    def _connect(self, host: str, port: int, timeout: float = 5) -> wire.Wire:
        connection = wire.Wire(port, timeout, host)
        connection.reader.close()
        context = ssl.create_default_context(cafile=self.folder / "ca.crt")
        try:
            connection.socket = context.wrap_socket(connection.socket, server_hostname=host)
        except OSError as error:
            raise wire.Disconnected(str(error)) from error
        connection.reader = connection.socket.makefile("rb")
        connection.call("AUTH", (self.folder / "password").read_text())
        return connection


@contextmanager
def distant_pair(
    groups: int, sizes: tuple[int, int] = (3, 3)
) -> Iterator[tuple[SecureRegion, SecureRegion, LongLink]]:
    """A primary and its standby, set up as docs/operating/regions.md says."""
    with (
        SecureRegion(sizes[0], groups) as primary,
        SecureRegion(sizes[1], 1) as standby,
        long_link(primary, standby) as link,
    ):
        password = os.urandom(16).hex()
        primary.secure(standby, password)
        standby.secure(primary, password)
        shipping_settings(primary, standby)
        add_shipping_user(primary.start())
        standby.start().wait_for(primary)
        yield primary, standby, link


if __name__ == "__main__":
    _delay_frames(int(sys.argv[1]), int(sys.argv[2]), float(sys.argv[3]))
