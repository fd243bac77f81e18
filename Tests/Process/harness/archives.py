# SPDX-License-Identifier: Apache-2.0
"""What the tests of continuous backup share: stores, `kvcli archive`, and restored clusters."""

import json
import os
import re
import shutil
import ssl
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Self

import conda_tools
from cloud_mocks import Cloud
from cluster import Member, binary, clean_environment, expect, free_ports, wait_until
from regions import Region
from sharded import TIMEOUT, expect_equal, with_http


def now(seconds_ago: float = 0) -> str:
    moment = datetime.fromtimestamp(time.time() - seconds_ago, UTC)
    return moment.isoformat(timespec="milliseconds").replace("+00:00", "Z")


def fetch(member: Member, path: str) -> str:
    with urllib.request.urlopen(f"http://127.0.0.1:{member.http_port}{path}", timeout=10) as reply:
        return str(reply.read().decode())


def metric(cluster: Region, name: str, choose: Callable[..., float] = max) -> float:
    """By default, the highest value of an archive metric on the running nodes."""
    pattern = re.compile(rf"^kv_archive_{name} (\S+)", re.MULTILINE)
    return choose(float(pattern.findall(fetch(member, "/metrics"))[0]) for member in cluster.alive)


def eventually(what: str, condition: Callable[[], Any]) -> Any:
    return wait_until(what, condition, TIMEOUT, interval=0.25)


class Archive:
    """An archive in a temporary directory."""

    def __init__(self) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="kvd-archive-"))
        self.root = self.folder / "archive"
        self.url = f"file://{self.root}"
        # A kvcli without this command would send it to a server.
        self._variables = clean_environment(KVCLI_ENDPOINTS=f"127.0.0.1:{free_ports(1)[0]}")
        #: The options that kvd and kvcli share.
        self.access: dict[str, object] = {}
        #: The variables that they share.
        self.environment: dict[str, str] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        shutil.rmtree(self.folder, ignore_errors=True)

    def cluster(self, size: int = 1, groups: int = 1, **settings: Any) -> Region:
        cluster = Region(size, groups, **({"archive": self.url} | self.access | settings))
        with_http(cluster)
        for member in cluster.members:
            member.environment |= self.environment
        return cluster

    def command(self, verb: str, *words: object) -> list[str]:
        access = [f"--{name.replace('_', '-')}={value}" for name, value in self.access.items()]
        return [str(binary("kvcli")), "archive", verb, self.url, *access, *map(str, words)]

    def run(self, verb: str, *words: object) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            self.command(verb, *words),
            capture_output=True,
            text=True,
            env=self._variables | self.environment,
            timeout=5 * TIMEOUT,
            check=False,
        )

    def ask(self, verb: str, *words: object) -> Any:
        """The JSON output, or an empty list if nothing was found."""
        done = self.run(verb, *words, "-w", "json")
        if verb == "list" and (done.returncode == 7 or not self.root.exists()):
            return []
        expect(done.returncode == 0, f"archive {verb} {words}: {done.stdout} {done.stderr}")
        return json.loads(done.stdout)

    def expect_failure(self, text: str, verb: str, *words: object) -> None:
        done = self.run(verb, *words)
        output = " ".join((done.stdout + done.stderr).split())
        expect(done.returncode > 0 and text in output, f"{verb} {words}: no '{text}' in: {output}")

    def expect_no_restore(self, text: str, *words: object) -> None:
        target = self.folder / "refused"
        self.expect_failure(text, "restore", *words, "--data-dir", target)
        expect(not target.exists(), "a refused restore has left its directory")

    def ranges(self, *words: object) -> list[dict[str, str]]:
        return [part for history in self.ask("list", *words) for part in history["ranges"]]

    def catch_up(self, cluster: Region) -> str:
        """Waits until the present can be restored, and returns a time after all earlier writes."""
        identifier = cluster.region()["cluster"]
        # The cluster's clock and this one differ by rounding.
        time.sleep(0.05)
        moment = now()

        def is_archived() -> bool:
            cluster.call("DEL", "nothing")
            return self.root.exists() and any(
                r["to"] > moment for r in self.ranges("--cluster", identifier)
            )

        eventually("the archive has caught up", is_archived)
        return moment

    @contextmanager
    def restored(self, *words: object, size: int = 1) -> Iterator[Region]:
        """A running cluster. Its later nodes are restored to the point that the first has printed."""
        with Region(size, groups=1, election_timeout=300) as cluster:
            first = self.ask("restore", *words, "--data-dir", cluster.members[0].data)
            history = ["--cluster", first["clusterId"], "--epoch", first["epoch"]]
            for member in cluster.members[1:]:
                other = self.ask(
                    "restore", *history, *first["point"].split(), "--data-dir", member.data
                )
                expect_equal(other, first, "the restore of another node")
            yield cluster.start()

    def expect_restore(self, wanted: dict[bytes, Any], *words: object, size: int = 1) -> None:
        with self.restored(*words, size=size) as cluster:
            difference = set(cluster.strings().items()) ^ set(wanted.items())
            expect_equal(difference, set(), f"differences after a restore with {words}")


def make_certificate(folder: Path, host: str) -> Path:
    """Writes `private.key` and a self-signed `public.crt`, and returns the latter."""
    folder.mkdir(parents=True, exist_ok=True)
    command = (
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=store"
        f" -addext subjectAltName=IP:{host} -keyout private.key -out public.crt"
    )
    subprocess.run(command.split(), cwd=folder, check=True, capture_output=True)
    return folder / "public.crt"


class MockArchive(Archive):
    """An archive in a mock of S3. kvd and kvcli see none of the machine's AWS settings."""

    def __init__(self, uses_tls: bool = False, host: str = "127.0.0.1") -> None:
        super().__init__()
        self.root.mkdir()
        self.url = "s3://backups/kvd"
        tls = None
        if uses_tls:
            self.access["archive_ca_cert_file"] = make_certificate(self.folder, host)
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(self.folder / "public.crt", self.folder / "private.key")
        self.cloud = Cloud(tls, host)
        inherited = [n for n in os.environ if n.startswith("AWS_") or n.lower().endswith("_proxy")]
        self.environment = dict.fromkeys(inherited, "") | {
            "HOME": str(self.folder),
            "AWS_ENDPOINT_URL": self.cloud.server.url,
            "AWS_ACCESS_KEY_ID": "environment",
            "AWS_SECRET_ACCESS_KEY": "secret",
        }

    def __exit__(self, *_: object) -> None:
        self.cloud.server.stop()
        super().__exit__()


class MinioArchive(Archive):
    """An archive in a MinIO server, by default on the loopback interface."""

    KEY, SECRET = "archive-test", "archive-test-secret"

    def __init__(self, uses_tls: bool = False, host: str = "127.0.0.1") -> None:
        self._program = conda_tools.tool("minio")
        super().__init__()
        (self.root / "backups").mkdir(parents=True)
        self._host = host
        self._address = f"{host}:{free_ports(1)[0]}"
        self.url = "s3://backups/kvd"
        self.access = {
            "archive_endpoint": f"http://{self._address}",
            "archive_region": "us-east-1",
            "archive_credentials_file": self.folder / "credentials",
        }
        if uses_tls:
            self._enable_tls()
        self.write_credentials(self.SECRET)
        self.start()

    def __exit__(self, *_: object) -> None:
        self.stop()
        super().__exit__()

    def _enable_tls(self) -> None:
        certificate = make_certificate(self.folder / ".minio" / "certs", self._host)
        self.access["archive_endpoint"] = f"https://{self._address}"
        self.access["archive_ca_cert_file"] = certificate

    def write_credentials(self, secret: str) -> None:
        text = f"[default]\naws_access_key_id = {self.KEY}\naws_secret_access_key = {secret}\n"
        (self.folder / "credentials").write_text(text)

    def start(self) -> None:
        variables = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.folder),
            "MINIO_UPDATE": "off",
            "MINIO_BROWSER": "off",
            "MINIO_ROOT_USER": self.KEY,
            "MINIO_ROOT_PASSWORD": self.SECRET,
        }
        server = [self._program, "server", "--quiet", "--address", self._address, str(self.root)]
        self._process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *server], env=variables, stdout=subprocess.DEVNULL
        )
        eventually("MinIO serves", lambda: self.run("list").returncode in (0, 7))

    def stop(self) -> None:
        self._process.kill()
        self._process.wait()
