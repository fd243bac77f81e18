# SPDX-License-Identifier: Apache-2.0
"""Runs workloads and faults against a system, and saves what happened."""

import argparse
import itertools
import json
import os
import random
import shutil
import tempfile
import threading
import time
import traceback
from dataclasses import asdict
from pathlib import Path

from cluster import Cluster, Failure, expect
from namespaces import Network

from . import faults, history
from .client import Client
from .cross_group import CROSS_GROUP_WORKLOADS
from .history import FaultPeriod, Record
from .kvd_system import Kvd
from .redis_system import RedisWithSentinel
from .sharded_nodes import ShardedNodes
from .system import SIZE, System
from .workloads import WORKLOADS, Role, Workload


class Load:
    """The clients of all workloads, each on its own thread."""

    def __init__(
        self,
        system: System,
        options: argparse.Namespace,
        kinds: dict[str, type[Workload]] = WORKLOADS,
    ) -> None:
        self.histories: dict[str, list[Record]] = {name: [] for name in options.workloads}
        self._workloads = {name: kinds[name]() for name in options.workloads}
        self._system = system
        self._options = options
        self._numbers = itertools.count()
        self._stopping = threading.Event()
        self._threads: list[threading.Thread] = []
        self._crashes: list[str] = []

    def start(self) -> None:
        roles = []
        for name, workload in self._workloads.items():
            workload.set_up(self._client(name))
            roles += [(name, role) for role in workload.roles() for _ in range(role.clients)]
        rate = self._options.rate / sum(role.is_paced for _, role in roles)
        for name, role in roles:
            self._spawn(role, self._client(name), rate)
        if self._options.system == "kvd":
            self._spawn(Role(_fill_log, 1), Client(-1, self._system, [], self._options.seed), 3)

    def check_clients(self) -> None:
        expect(not self._crashes, f"a client crashed: {''.join(self._crashes[:1])}")

    def stop(self) -> None:
        self._stopping.set()
        for thread in self._threads:
            thread.join(60)

    def read_final_state(self) -> None:
        for name, workload in self._workloads.items():
            workload.finish(self._client(name))

    def _client(self, name: str) -> Client:
        return Client(next(self._numbers), self._system, self.histories[name], self._options.seed)

    def _spawn(self, role: Role, client: Client, rate: float) -> None:
        thread = threading.Thread(target=self._work, args=(role, client, rate), daemon=True)
        self._threads.append(thread)
        thread.start()

    def _work(self, role: Role, client: Client, rate: float) -> None:
        try:
            while not self._stopping.wait(client.random.expovariate(rate) * role.is_paced):
                role.step(client)
        except Exception:  # noqa: BLE001 (the run fails with this traceback)
            self._crashes.append(traceback.format_exc())
        client.disconnect()


def _fill_log(client: Client) -> None:
    """Makes the log grow, so that members take snapshots and send them to those that lag."""
    with client.operation("fill"):
        client.call("SET", "filler", "x" * 100_000)


def record_run(options: argparse.Namespace, report: Path) -> None:
    """Writes run.json, one history per workload, and the servers' logs into `report`."""
    with Network(SIZE) as network, tempfile.TemporaryDirectory(prefix="kvd-faults-") as name:
        folder = Path(name)
        system: System
        if options.system == "redis":
            system = RedisWithSentinel(network, folder)
        elif options.groups > 1:
            system = ShardedNodes(network, folder, options)
        else:
            system = Kvd(network, Cluster(SIZE, folder), options)
        load = Load(system, options, CROSS_GROUP_WORKLOADS if options.cross_group else WORKLOADS)
        periods: list[FaultPeriod] = []
        failure = final_state = None
        start = time.monotonic_ns()
        try:
            system.start()
            start = time.monotonic_ns()
            load.start()
            time.sleep(2)
            rounds = faults.schedule(options.faults, options.seed, options.groups > 1)
            # The kinds of faults that have not had a round with the current version on all members.
            untried = set(options.faults)
            for number in itertools.count():
                progress = (time.monotonic_ns() - start) / (options.minutes * 60 * history.SECOND)
                if progress >= 1 and not untried:
                    break
                chance = random.Random(f"{options.seed}:round:{number}")
                current = faults.Round(system, network, folder, chance, progress)
                kinds = next(rounds) if options.faults else []
                if not options.upgrade_from or all(node.is_upgraded for node in system.nodes):
                    untried -= {"upgrade", *kinds}
                else:
                    kinds = faults.with_due_upgrade(current, kinds)
                faults.run_round(current, kinds, periods)
                load.check_clients()
            load.stop()
            load.check_clients()
            system.wait_healthy()
            load.read_final_state()
            final_state = system.verify()
        except Failure as error:
            failure = str(error)
        except Exception:  # noqa: BLE001 (the run fails with this traceback)
            failure = traceback.format_exc()
        finally:
            system.stop()
        load.stop()
        for workload, records in load.histories.items():
            history.save(records, report / f"{workload}.jsonl")
        (report / "logs").mkdir(exist_ok=True)
        for log in folder.glob("*.err"):
            shutil.copy(log, report / "logs" / f"{log.stem}.log")
    settings = ("system", "seed", "minutes", "rate", "leases", "groups", "cold", "workloads")
    run = {name: getattr(options, name) for name in settings} | {
        "cross_group": options.cross_group,
        "start": start,
        "end": time.monotonic_ns(),
        "cpu_seconds": sum(os.times()[:4]),
        "failure": failure,
        "final_state": final_state,
        "faults": [asdict(period) for period in periods],
    }
    (report / "run.json").write_text(json.dumps(run, indent=1))
