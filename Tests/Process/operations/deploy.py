# SPDX-License-Identifier: Apache-2.0
"""What `deploy` has: members that its script starts, watched by a real Prometheus with its rules.

A member whose disk is wiped takes its place again. When two of three are gone, the alarm goes off. Every metric that a rule
or the dashboard asks for exists, every option that a file sets is one of kvd's, and systemd understands the unit.
"""

# [test]
# topic = "operations"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 25
# cores = 0.5
# settings = ["io-threads"]
# no_sharded_setting = "the scripts in deploy start its members"

import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
import urllib.request
from pathlib import Path

import _harness  # noqa: F401
import environment
import wire
from cluster import binary, clean_environment, expect, free_ports, wait_until
from script import run, say
from prometheus import DEPLOY, ask, firing, watch

environment.require_tools("promtool", "systemd-analyze")


class Place:
    """One of three fixed addresses, and the process that `start-member` makes there."""

    def __init__(self, number, ports, folder):
        self.number = number
        self.peers, self.clients, self.pages = ports
        self.data = folder / f"data-{number}"
        self.log = folder / f"log-{number}"
        self.process = None

    def start(self, places):
        addresses = [f"127.0.0.1:{place.peers}" for place in places]
        others = [f"127.0.0.1:{place.clients}" for place in places if place is not self]
        variables = clean_environment(
            MEMBERS=",".join(addresses), PLACE=str(self.number), CLIENTS=",".join(others),
            KVD_DATA_DIR=str(self.data), KVD_PEER_ADDRESS=addresses[self.number - 1],
            KVD_CLIENT_ADDRESS=f"127.0.0.1:{self.clients}", KVD_HTTP_ADDRESS=f"127.0.0.1:{self.pages}",
            KVD_ADVERTISE_HTTP_ADDRESS=f"localhost:{self.pages}",
            PATH=f"{Path(binary('kvd')).parent}:{os.environ['PATH']}")
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", DEPLOY / "start-member"], env=variables, stdout=log, stderr=log)

    def is_ready(self):
        expect(self.process.poll() is None, f"member at place {self.number} ended: {self.log.read_text()[-500:]}")
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.pages}/readyz", timeout=1) as answer:
                return answer.status == 200
        except OSError:
            return False

    def end(self, how=signal.SIGKILL):
        if self.process and self.process.poll() is None:
            self.process.send_signal(how)
            self.process.wait()

    def metrics(self):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.pages}/metrics", timeout=5) as answer:
            return answer.read().decode()


def check_files(places, folder):
    """What can be said without running anything."""
    # The leader tells more than others.
    metrics = max((place.metrics() for place in places), key=len)
    for command in (["check", "config", "--lint=all", "prometheus.yml"], ["test", "rules", "alerts_test.yml"]):
        done = subprocess.run(["promtool", *command], cwd=DEPLOY, capture_output=True, text=True)
        expect(done.returncode == 0, f"promtool {' '.join(command)}: {done.stdout}{done.stderr}")
    done = subprocess.run(["promtool", "check", "metrics"], input=metrics, capture_output=True, text=True)
    complaints = done.stdout + done.stderr
    expect(done.returncode == 0 and not complaints, f"promtool check metrics: {complaints}")

    known = set(re.findall(r"^# TYPE (\S+)", metrics, re.MULTILINE)) | {"up"}
    # Only a halted member has this one. alerts.py makes the alert on it fire.
    known.add("raft_halt_info")
    # sharded_web.py checks that a sharded cluster has these.
    sharding = (environment.REPOSITORY / "docs/reference/metrics.md").read_text().partition("\n## Sharding")[2]
    known |= set(re.findall(r"^\| `(\w+)", sharding, re.MULTILINE))
    dashboard = json.loads((DEPLOY / "grafana/kvd.json").read_text())
    queries = [target["expr"] for panel in dashboard["panels"] for target in panel["targets"]]
    queries += re.findall(r"expr: (.*(?:\n {10}.*)*)", (DEPLOY / "alerts.yml").read_text())
    asked = set(re.findall(r"\b(?:raft|kv|process)_[a-z_]+\b|\bup\b", " ".join(queries)))
    unknown = {name for name in asked if name.removesuffix("_bucket") not in known}
    expect(not unknown, f"no such metrics: {sorted(unknown)}")

    help_text = subprocess.run([binary("kvd"), "--help"], capture_output=True, text=True).stdout
    files = [path for path in DEPLOY.iterdir() if path.is_file()]
    options = {name for path in files for name in re.findall(r"\bKVD_([A-Z_]+)\b", path.read_text())}
    missing = [name for name in options if f"--{name.lower().replace('_', '-')}" not in help_text]
    expect(not missing, f"no such options of kvd: {missing}")

    unit = folder / "kvd.service"
    unit.write_text((DEPLOY / "kvd.service").read_text().replace("/usr/local/bin/kvd", binary("kvd")))
    done = subprocess.run(["systemd-analyze", "verify", "--man=no", unit], capture_output=True, text=True)
    complaints = [line for line in done.stderr.splitlines() if "kvd.service" in line]
    expect(not complaints, f"systemd-analyze: {complaints}")
    say(f"{len(asked)} metrics are asked for, {len(options)} options set; all exist")


def body(_):
    folder = Path(tempfile.mkdtemp(prefix="kvd-deploy-"))
    ports = free_ports(9)
    places = [Place(number, ports[3 * number - 3:3 * number], folder) for number in (1, 2, 3)]
    prometheus = None
    try:
        for place in places:
            place.start(places)
        for place in places:
            wait_until(f"member at place {place.number} ready", place.is_ready, 20)
        check_files(places, folder)
        with urllib.request.urlopen(f"http://127.0.0.1:{places[0].pages}/v1/cluster", timeout=5) as answer:
            told = [member["http"] for member in json.load(answer)["members"]]
        expect(told == [f"localhost:{place.pages}" for place in places], f"browsers are sent to {told}")

        with wire.Wire(places[0].clients) as connection:
            connection.call("SET", "key", "value")
        places[2].end()
        shutil.rmtree(places[2].data)
        start = time.monotonic()
        places[2].start(places)
        wait_until("a member without its disk ready", places[2].is_ready, 30)
        with wire.Wire(places[2].clients) as connection:
            expect(connection.call("GET", "key") == b"value", "it has another state")
        say(f"a member whose disk was wiped is back after {time.monotonic() - start:.1f} s")

        prometheus, api = watch([place.pages for place in places], folder)
        wait_until("three members are watched", lambda: len(
            ask(f"{api}/query?query=raft_has_leader==1").get("result", [])) == 3, 30)
        expect(not firing(api), f"alarm for nothing: {firing(api)}")
        for place in places[1:]:
            place.end()
        start = time.monotonic()
        wait_until("an alarm, as there is no leader", lambda: "KvdHasNoLeader" in firing(api), 60)
        say(f"without a majority the alarm goes off after {time.monotonic() - start:.0f} s")
    finally:
        for place in places:
            place.end()
        if prometheus:
            prometheus.kill()
            prometheus.wait()
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    run(__doc__.split("\n")[0], body, limit=300)
