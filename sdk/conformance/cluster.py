"""Real members on free loopback ports. "make client-test RUN=build" builds the programs."""

import itertools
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
    def __init__(self, folder: Path, name: str, flags: list[str], host: str) -> None:
        self._folder = folder
        self.name = name
        self._flags = [f"--name={name}", f"--data-dir={name}", "--memory=512MiB", *flags]
        self.ports = {"grpc": f"{host}:0"}

    def start(self) -> None:
        """Starts the member, at the ports that it had before."""
        endpoints = self._folder / self.name / "endpoints.json"
        flag_of = {"grpc": "listen", "http": "http", "gossip": "gossip"}
        ports = [f"--{flag_of[kind]}={address}" for kind, address in self.ports.items() if kind in flag_of]
        with (self._folder / f"{self.name}.log").open("a") as log:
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
        self.flags: list[str] = []  # of every member
        self._numbers = itertools.count()

    @property
    def addresses(self) -> list[str]:
        return [member.ports["http"] for member in self.members]

    def ringctl(self, *arguments: str) -> str:
        command = [str(ROOT / "bin/ringctl"), *arguments]
        done = subprocess.run(command, cwd=self.folder, env=self.login, capture_output=True, text=True, timeout=WITHIN)
        if done.returncode:
            raise RuntimeError(done.stderr)
        return done.stdout

    def add_member(self, *flags: str, host: str = "127.0.0.1") -> Member:
        """Starts a member, which joins the others if there are any. It owns nothing until a commit."""
        seeds = [f"--join={member.ports['grpc']}" for member in self.members[:1]]
        member = Member(self.folder, f"m{next(self._numbers)}", [*self.flags, *seeds, *flags], host)
        self.members.append(member)
        member.start()
        self.login.setdefault("RINGCTL_ADDR", member.ports["grpc"])
        until(lambda: f'"{member.name}"' in self.ringctl("members", "-o", "json"), RuntimeError)
        return member

    def replace(self, old: Member, new: Member) -> None:
        """Returns once the old member has left and ended."""
        until(lambda: self.ringctl("replace", old.name, new.name), RuntimeError)
        until(lambda: self.ringctl("commit", "--yes"), RuntimeError)
        until(lambda: old.process.poll() is not None)
        self.members.remove(old)
        self.login["RINGCTL_ADDR"] = self.members[0].ports["grpc"]

    def wait_until_healthy(self) -> None:
        for member in self.members:
            until(lambda: self.ringctl("status", "--wait=10s", f"--addr={member.ports['grpc']}"), RuntimeError)


@contextmanager
def running_cluster(size: int, secure: bool = False) -> Iterator[Cluster]:
    """A secure cluster has TLS with tls/ca.crt, and accounts. The file "password" has PASSWORD."""
    with tempfile.TemporaryDirectory(prefix="ringd-sdk-") as folder:
        cluster = Cluster(Path(folder))
        if secure:
            cluster.ringctl("cert", "ca")
            cluster.ringctl("cert", "member", "m*", "127.0.0.1", "localhost", "--out=tls")
            (cluster.folder / "password").touch(0o600)
            (cluster.folder / "password").write_text(PASSWORD)
            cluster.flags = ["--tls-dir=tls", "--admin-password-file=password"]
            cluster.login = {"RINGCTL_TLS_CA": "tls/ca.crt", "RINGCTL_USER": "admin", "RINGCTL_PASSWORD": PASSWORD}
        try:
            cluster.add_member("--bootstrap", "--partitions=16", f"--replicas={min(size, 3)}")
            for _ in range(1, size):
                cluster.add_member()
            until(lambda: cluster.ringctl("commit", "--yes"), RuntimeError)
            cluster.wait_until_healthy()
            yield cluster
        finally:
            for member in cluster.members:
                member.kill()
