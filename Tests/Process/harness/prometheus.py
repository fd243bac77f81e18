# SPDX-License-Identifier: Apache-2.0
"""Starts and queries a Prometheus with the alerts in deploy/."""

import json
import subprocess
import urllib.request

import environment
from cluster import free_ports

environment.require_tools("promtool", "systemd-analyze")

DEPLOY = environment.REPOSITORY / "deploy"


def watch(ports, folder, rules=DEPLOY / "alerts.yml"):
    """Has Prometheus look at the HTTP ports of three members; the process, and the address of its API."""
    port, = free_ports(1)
    text = (DEPLOY / "prometheus.yml").read_text()
    text = text.replace("5s", "1s").replace("alerts.yml", str(rules))
    for number, pages in enumerate(ports):
        text = text.replace(f"kvd-{number}:{8080 + number}", f"127.0.0.1:{pages}")
    (folder / "prometheus.yml").write_text(text)
    process = subprocess.Popen(
        ["setpriv", "--pdeathsig", "KILL", "prometheus", f"--config.file={folder}/prometheus.yml",
         f"--storage.tsdb.path={folder}/tsdb", f"--web.listen-address=127.0.0.1:{port}"],
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    return process, f"http://127.0.0.1:{port}/api/v1"


def ask(url):
    try:
        with urllib.request.urlopen(url, timeout=5) as answer:
            return json.load(answer)["data"]
    except OSError:
        return {}


def firing(api):
    alerts = ask(f"{api}/alerts").get("alerts", [])
    return {alert["labels"]["alertname"] for alert in alerts if alert["state"] == "firing"}
