# SPDX-License-Identifier: Apache-2.0
"""Installs and runs the programs in compatibility/applications."""

import os
import signal
import subprocess
from pathlib import Path

import environment

from cluster import clean_environment

FLOWS = environment.HERE.parent / "compatibility/applications"
#: What they need: packages of PyPI, or of Debian.
PACKAGES = {
    "python": """
        aiocache[redis]==0.12.3 APScheduler==3.11.3 bullmq==3.4.4 celery[redis]==5.7.0 celery-redbeat==2.4.2 channels==4.3.2
        channels-redis==4.3.0 Django==5.2.20 django-redis==7.0.0 dramatiq[redis]==2.2.1 Flask==3.1.3 Flask-Limiter==4.1.1
        Flask-Session[redis]==0.8.0 huey==3.5.5 limits==5.8.0 pottery==3.0.1 pyrate-limiter==4.6.0 python-redis-lock==4.0.1
        python-socketio==5.20.0 redis==8.2.1 redlock-py==1.0.8 rq==3.1.0 saq==0.26.4 streaq==7.2.0 taskiq==0.13.0
        taskiq-redis==1.2.4""",
    "arq": "arq==0.28.0",
    "prefect": "prefect==3.9.8 prefect-redis==0.3.2 pydocket==0.36.1 orjson==3.13.0",
    "ruby": "ruby ruby-sidekiq ruby-redis-rack",
    "php": """
        php-cli php-redis php-illuminate-cache php-illuminate-queue php-illuminate-redis php-symfony-lock
        php-symfony-redis-messenger php-symfony-cache php-predis""",
    "node": "nodejs node-redis",
    "debian-python": "python3-celery python3-django-redis python3-redis python3-rq",
}
DEBIAN_INTERPRETERS = {"ruby": "ruby", "php": "php", "node": "node", "debian-python": "/usr/bin/python3"}
#: Each by name: the program in the folder, and its argument.
USES = {name: command for name, *command in map(str.split, """
aiocache             aiocache_basic.py
apscheduler          apscheduler_basic.py
arq                  arq_basic.py
bullmq               bullmq_basic.py
celery_basic         celery_basic.py
celery_canvas        celery_canvas.py
celery_redbeat       celery_redbeat.py
channels_core        channels_basic.py core
channels_pubsub      channels_basic.py pubsub
django_core_redis    django_basic.py core
django_redis         django_basic.py redis
django_redis_full    django_basic.py full
dramatiq             dramatiq_basic.py
flask_limiter        flask_limiter_basic.py
flask_session        flask_session_basic.py
huey                 huey_basic.py
kombu                kombu_basic.py
laravel_queue_cache  laravel_basic.php
limits               limits_basic.py
php_session          php_session.php
pottery              pottery_basic.py
prefect              prefect_basic.py
pyrate_limiter       pyrate_limiter_basic.py
python_redis_lock    python_redis_lock.py
rack_session         rack_session.rb
redispy_lock         redispy_lock.py
redispy_txn          redispy_txn.py
redlock_py           redlock_py.py
rq                   rq_basic.py
saq                  saq_basic.py
sidekiq              sidekiq_basic.rb
socketio             socketio_basic.py
streaq               streaq_basic.py
symfony_lock         symfony_lock.php
symfony_messenger    symfony_messenger.php
taskiq_list          taskiq_basic.py list
taskiq_pubsub        taskiq_basic.py pubsub
taskiq_stream        taskiq_basic.py stream
""".strip().split("\n"))}


def interpreter(name):
    """What runs a program, and has what that needs."""
    kind = Path(USES[name][0]).suffix if name in USES else ".py"
    return install(name if name in PACKAGES else {".py": "python", ".rb": "ruby", ".php": "php"}[kind])


def install(runtime):
    """Installs an entry of PACKAGES, and returns its interpreter."""
    if runtime not in DEBIAN_INTERPRETERS:
        return environment.python(PACKAGES[runtime].split())
    environment.require_packages(PACKAGES[runtime].split())
    return DEBIAN_INTERPRETERS[runtime]


class Program:
    """A program in a folder of its own; used in a `with` statement, at whose end it is over, and all that it has started."""

    def __init__(self, name, folder, command=None, **variables):
        """`command` is an interpreter, a program and its arguments. By default, they follow from the name."""
        executable, program, *argument = command or [interpreter(name), *USES.get(name, [f"{name}.py"])]
        self.output = folder / "output"
        folder.mkdir()
        with open(self.output, "wb") as output:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", executable, FLOWS / program, *argument],
                cwd=folder, start_new_session=True, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                env=clean_environment(PYTHONPATH=str(FLOWS), PYTHONDONTWRITEBYTECODE="1", **variables))

    def wait(self, limit):
        """Whether it has ended well, and the end of what it has said."""
        try:
            code = self.process.wait(limit)
        except subprocess.TimeoutExpired:
            code = f"not done within {limit} s"
        text = self.output.read_text(errors="replace").strip()[-1500:]
        return code == 0, text if code == 0 else f"{code}: {text}"

    def __enter__(self):
        return self

    def __exit__(self, *_):
        try:
            os.killpg(self.process.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
        self.process.wait()
