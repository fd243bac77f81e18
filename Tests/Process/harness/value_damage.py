# SPDX-License-Identifier: Apache-2.0
"""The checks of cold_values.py that damage value files."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import tiering

# isort: split
import wire
from cluster import Cluster, Member, binary, expect, wait_until
from mixed_data_client import DataSet

TIMEOUT = 30
#: The string that is damaged. It is among the first writes, which the log no longer holds.
NUMBER = 6


@contextmanager
def cold_cluster(limit: int, data: DataSet | None, size: int = 3) -> Iterator[Cluster]:
    """Members that cache no values and keep a short log, with a snapshot of the data."""
    with Cluster(size) as cluster:
        for member in cluster.members:
            tiering.configure(member, limit, cache=0)
            member.environment["KVD_SNAPSHOT_LOG"] = "1mi"
        cluster.start()
        if data:
            data.load(lambda: cluster.leader().connect(TIMEOUT))
            for member in cluster.members:
                tiering.take_snapshot(member)
        yield cluster


def verify(data: DataSet, member: Member) -> None:
    data.verify(lambda: member.connect(TIMEOUT))


class Damage:
    """One string of a data set, and where a member's value files hold it."""

    def __init__(self, data: DataSet, member: Member) -> None:
        self.key, self.value = data.strings.key(NUMBER), data.strings.value(NUMBER)
        self._data = data
        self._member = member
        #: The middle of each copy. Compaction may have left more than one.
        self.positions: dict[Path, int] = {}
        for path in member.data.glob("values/*.values"):
            with suppress(FileNotFoundError):
                if (start := path.read_bytes().rfind(self.value)) >= 0:
                    self.positions[path] = start + len(self.value) // 2
        expect(self.positions, f"no value file of member {member.id} holds {self.key}")

    def flip(self) -> None:
        """Flips two bits, which a member cannot correct by itself."""
        for path, position in self.positions.items():
            expect(path.exists(), f"member {self._member.id} has deleted {path.name}")
            with path.open("r+b") as file:
                byte = os.pread(file.fileno(), 1, position)[0]
                os.pwrite(file.fileno(), bytes([byte ^ 3]), position)

    def is_readable(self) -> bool:
        """Reads the value once. An error is allowed, but a nil or a wrong value is not."""
        try:
            with self._member.connect(5) as connection:
                value = connection.call("GET", self.key)
        except (wire.ReplyError, wire.Disconnected):
            return False
        expect(value == self.value, f"a damaged value was answered as {str(value)[:80]}")
        return True

    def report(self) -> str | None:
        """The last line of the member's log that names the damaged file."""
        lines = reversed(self._member.log.read_text(errors="replace").splitlines())
        return next((it for it in lines if any(path.name in it for path in self.positions)), None)

    def expect_repair(self, cluster: Cluster) -> None:
        """The member reports the damage, and has all data again, also after a restart."""
        member = self._member

        def is_repaired() -> bool:
            expect(member.is_alive, f"member {member.id} has ended: {member.tail(1)}")
            return self.is_readable()

        wait_until("the damaged value is readable", is_repaired, TIMEOUT, interval=0.02)
        wait_until("the log names the damaged file", self.report, 5)
        cluster.wait_caught_up(TIMEOUT)
        verify(self._data, member)
        cluster.wait_equal(TIMEOUT)
        member.kill()
        cluster.start(TIMEOUT).wait_caught_up(TIMEOUT)
        wait_until("the value is readable after a restart", is_repaired, TIMEOUT, interval=0.02)
        verify(self._data, member)


def small_data() -> DataSet:
    return DataSet(12_000_000)


def damaged_follower(limit: int) -> None:
    """A follower repairs damage that a read finds."""
    with cold_cluster(limit, data := small_data()) as cluster:
        damage = Damage(data, cluster.followers()[0])
        damage.flip()
        damage.expect_repair(cluster)


def damaged_leader(limit: int) -> None:
    """The leader repairs damage that a read finds."""
    with cold_cluster(limit, data := small_data()) as cluster:
        damage = Damage(data, cluster.leader())
        damage.flip()
        damage.expect_repair(cluster)


def damage_found_by_write(limit: int) -> None:
    """A follower repairs damage that it finds while it applies a write."""
    with cold_cluster(limit, data := small_data()) as cluster:
        damage = Damage(data, cluster.followers()[0])
        damage.flip()
        with cluster.leader().connect(TIMEOUT) as connection:
            for byte in (b"?", damage.value[:1]):
                connection.call("SETRANGE", damage.key, 0, byte)
        damage.expect_repair(cluster)


def damage_found_by_backup(limit: int) -> None:
    """A backup never contains a damaged value, and the member repairs the value."""
    with cold_cluster(limit, data := small_data()) as cluster, Cluster(1) as restored:
        member, file = cluster.followers()[0], cluster.folder / "backup.kvd"
        damage = Damage(data, member)
        damage.flip()

        def is_saved() -> bool:
            endpoint = f"127.0.0.1:{member.client_port}"
            code, text, _ = tiering.attempt(
                "kvcli", "--endpoints", endpoint, "snapshot", "save", file
            )
            expect(code == 0 or not file.exists(), f"a failed backup left a file: {text}")
            return code == 0

        wait_until("a backup succeeds", is_saved, TIMEOUT, interval=0.2)
        wait_until("the backup makes the member report the damage", damage.report, 5)
        words = ("snapshot", "restore", file, "--data-dir", restored.members[0].data)
        code, text, _ = tiering.attempt("kvcli", *words)
        expect(code == 0, f"the restore exited with {code}: {text}")
        verify(data, restored.start(TIMEOUT).leader())
        damage.expect_repair(cluster)


def truncated_file(limit: int) -> None:
    """A follower repairs a value file that is truncated while it runs."""
    with cold_cluster(limit, data := small_data()) as cluster:
        damage = Damage(data, cluster.followers()[0])
        for path, position in damage.positions.items():
            os.truncate(path, position)
        damage.expect_repair(cluster)


def missing_file(limit: int) -> None:
    """A follower repairs a value file that is missing when it starts."""
    with cold_cluster(limit, data := small_data()) as cluster:
        member = cluster.followers()[0]
        member.terminate()
        damage = Damage(data, member)
        for path in damage.positions:
            path.unlink()
        member.start()
        damage.expect_repair(cluster)


def recovery_leaves_out_damage(limit: int) -> None:
    """kvd recover names the key of a damaged value, and keeps all other data."""
    with cold_cluster(limit, data := small_data(), size=1) as cluster:
        member = cluster.members[0]
        damage = Damage(data, member)
        damage.flip()
        expect(not damage.is_readable(), "the log still holds the value")
        member.kill()
        command = [binary("kvd"), "recover", "--data-dir", member.data, "--yes"]
        output = subprocess.run(command, capture_output=True, text=True, timeout=60, check=True)
        lost = [line for line in output.stdout.splitlines() if line.startswith("Lost: ")]
        expected = f'Lost: database 0, key "{damage.key.decode()}"'
        expect(lost == [expected], f"kvd recover printed {lost}")
        with cluster.start(TIMEOUT).leader().connect(TIMEOUT) as connection:
            expect(connection.call("SET", damage.key, damage.value, "NX"), "the key still exists")
        verify(data, member)


def recovery_of_a_survivor(limit: int) -> None:
    """kvd recover keeps the intact keys of a member that has noticed damage and awaits repair."""
    with cold_cluster(limit, data := small_data()) as cluster:
        member, *others = cluster.members
        for other in others:
            other.kill()
        damage = Damage(data, member)
        damage.flip()
        with member.connect(TIMEOUT) as connection, suppress(wire.ReplyError, wire.Disconnected):
            connection.call("READONLY")
            connection.call("GET", damage.key)
        wait_until("the log names the damaged file", damage.report, TIMEOUT)
        member.kill()
        command = [binary("kvd"), "recover", "--data-dir", member.data, "--yes"]
        output = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        lost = [line for line in output.stdout.splitlines() if line.startswith("Lost: ")]
        expected = f'Lost: database 0, key "{damage.key.decode()}"'
        expect(lost == [expected], f"kvd recover printed {lost}: {output.stderr}")
        with Cluster(1) as restored:
            restored.members[0].data = member.data
            with restored.start(TIMEOUT).leader().connect(TIMEOUT) as connection:
                expect(connection.call("SET", damage.key, damage.value, "NX"), "the key exists")
            verify(data, restored.members[0])


CHECKS = [
    damaged_follower,
    damaged_leader,
    damage_found_by_write,
    damage_found_by_backup,
    truncated_file,
    missing_file,
    recovery_leaves_out_damage,
    recovery_of_a_survivor,
]
