"""Real members on free ports of 127.0.0.1. "make client-test RUN=build" builds the programs."""

import json
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")

ROOT = Path(__file__).resolve().parents[2]
WITHIN = 120  # seconds; generous, for a busy machine
PASSWORD = "pässword: for tests"


def until(attempt: Callable[[], T], *tolerated: type[Exception]) -> T:
    """Waits until attempt returns something true."""
    deadline = time.monotonic() + WITHIN
    while time.monotonic() < deadline:
        with suppress(*tolerated):
            if result := attempt():
                return result
        time.sleep(0.05)
    raise TimeoutError(f"waited in vain: {attempt()}")


class Member:
    def __init__(self, folder: Path, name: str, flags: list[str]) -> None:
        self._folder = folder
        self._name = name
        self._flags = [f"--name={name}", f"--data-dir={name}", "--memory=512MiB", *flags]
        self.ports = {"grpc": "127.0.0.1:0"}

    def start(self) -> None:
        """Starts the member, at the ports that it had before."""
        endpoints = self._folder / self._name / "endpoints.json"
        flag_of = {"grpc": "listen", "http": "http", "gossip": "gossip"}
        ports = [f"--{flag_of[kind]}={address}" for kind, address in self.ports.items() if kind in flag_of]
        with (self._folder / f"{self._name}.log").open("a") as log:
            command = [str(ROOT / ".testbin/sdk-member"), *self._flags, *ports]
            env: dict[str, str] = {}  # ringd would take flags from it
            self.process = subprocess.Popen(command, cwd=self._folder, env=env, stdout=log, stderr=log)
        self.ports = until(lambda: dict(json.loads(endpoints.read_text())), OSError, ValueError)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class Cluster:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.members: list[Member] = []
        self.login: dict[str, str] = {}

    @property
    def addresses(self) -> list[str]:
        return [member.ports["http"] for member in self.members]

    def ringctl(self, *arguments: str) -> str:
        command = [str(ROOT / "bin/ringctl"), *arguments]
        done = subprocess.run(command, cwd=self.folder, env=self.login, capture_output=True, text=True, timeout=WITHIN)
        if done.returncode:
            raise RuntimeError(done.stderr)
        return done.stdout

    def wait_until_healthy(self) -> None:
        for member in self.members:
            until(lambda: self.ringctl("status", "--wait=10s", f"--addr={member.ports['grpc']}"), RuntimeError)


@contextmanager
def running_cluster(size: int, secure: bool = False) -> Iterator[Cluster]:
    """A secure cluster has TLS with tls/ca.crt, and accounts. The file "password" has PASSWORD."""
    with tempfile.TemporaryDirectory(prefix="ringd-sdk-") as folder:
        cluster = Cluster(Path(folder))
        flags = []
        if secure:
            cluster.ringctl("cert", "ca")
            cluster.ringctl("cert", "member", "m*", "127.0.0.1", "--out=tls")
            (cluster.folder / "password").touch(0o600)
            (cluster.folder / "password").write_text(PASSWORD)
            flags = ["--tls-dir=tls", "--admin-password-file=password"]
            cluster.login = {"RINGCTL_TLS_CA": "tls/ca.crt", "RINGCTL_USER": "admin", "RINGCTL_PASSWORD": PASSWORD}
        try:
            role = ["--bootstrap", "--partitions=16", f"--replicas={min(size, 3)}"]
            for i in range(size):
                cluster.members.append(Member(cluster.folder, f"m{i}", flags + role))
                cluster.members[i].start()
                seed = cluster.login.setdefault("RINGCTL_ADDR", cluster.members[0].ports["grpc"])
                role = [f"--join={seed}"]
                until(lambda: f'"m{i}"' in cluster.ringctl("members", "-o", "json"), RuntimeError)
            until(lambda: cluster.ringctl("commit", "--yes"), RuntimeError)
            cluster.wait_until_healthy()
            yield cluster
        finally:
            for member in cluster.members:
                member.kill()
