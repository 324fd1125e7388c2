"""A real ringd for an application's tests. With pytest, use the fixtures ringd_client and ringd_server instead.

    with ringd.testing.Server() as server:
        server.client().bucket("users").put("alice", {})
"""

import json
import math
import os
import re
import shutil
import signal
import subprocess
import tempfile
import threading
from contextlib import suppress
from typing import Any, Self

from ._client import AsyncClient, Client

__all__ = ["Server"]

_LOG_BYTES_MAX = 4000  # in the error of a start that has failed


class Server:
    """An empty cluster on free ports. It ends, and removes its data, at stop or when this process ends in any way.

    The attributes http, grpc and redis have the members' addresses, with commas between them.
    """

    def __init__(self, *, nodes: int = 1, program: str | os.PathLike[str] | None = None) -> None:
        """Returns once the cluster serves. The default program is $RINGD_PROGRAM, or else ringd in the PATH."""
        name = program or os.environ.get("RINGD_PROGRAM") or "ringd"
        path = shutil.which(name)
        if not path:
            raise FileNotFoundError(f"there is no program {name}: put ringd in the PATH, or set RINGD_PROGRAM to its file")
        flags = ["--temporary", "--json", "--base-port=0", "--partitions=8", f"--nodes={nodes}"]
        self._command = [os.path.abspath(path), "dev", *flags]
        self._clients: list[Client] = []
        self._losses_left: float = 0
        self._losing = threading.Lock()
        self._start()

    def client(self, **options: Any) -> Client:
        """Returns a new client, which stop closes."""
        client = Client(self.http, **options)
        client._cluster.loses_answer = self._loses_answer
        self._clients.append(client)
        return client

    def async_client(self, **options: Any) -> AsyncClient:
        """Returns a new client, which the caller closes in its event loop."""
        client = AsyncClient(self.http, **options)
        client._cluster.loses_answer = self._loses_answer
        return client

    def lose_answers(self, count: float = math.inf) -> None:
        """Makes this server's clients lose the answers to so many attempts of writes. Members still carry those out."""
        self._losses_left = count

    def stop_member(self, index: int) -> None:
        """Freezes a member, as if its host had failed. The first has the index 0."""
        os.kill(self._process_of(index), signal.SIGSTOP)

    def resume_member(self, index: int) -> None:
        os.kill(self._process_of(index), signal.SIGCONT)

    def reset(self) -> None:
        """Replaces the cluster with a new one, at the same addresses unless it was stopped. Bucket types are gone too."""
        self._losses_left = 0
        if self._log.closed:
            self._start()
            return
        assert self._process.stdin
        with suppress(BrokenPipeError):  # the log says why
            self._process.stdin.write(b"\n")
        self._await_ready()

    def stop(self) -> None:
        while self._clients:
            self._clients.pop().close()
        if self._log.closed:
            return
        with self._log, self._process:
            self._process.terminate()  # a fork of this process may keep the input open

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def _loses_answer(self) -> bool:
        with self._losing:
            self._losses_left -= 1
            return self._losses_left >= 0

    def _process_of(self, index: int) -> int:
        processes = re.findall(rf"^n{index:d} \| runs as process (\d+)$", self._read_log().decode(errors="replace"), re.MULTILINE)
        if not processes:
            raise ValueError(f"no member has the index {index}")
        return int(processes[-1])

    def _read_log(self) -> bytes:
        """Leaves the file's position alone, at which ringd writes."""
        return os.pread(self._log.fileno(), os.fstat(self._log.fileno()).st_size, 0)

    def _start(self) -> None:
        # The members would take their settings from RINGD_ variables, and might join a real cluster.
        env = {name: value for name, value in os.environ.items() if name == "RINGD_MEMORY" or not name.startswith("RINGD_")}
        self._log = tempfile.TemporaryFile()  # closed by stop
        pipe = subprocess.PIPE
        # In a session of its own, ringd survives a signal to the tests' process group. It ends when its input does.
        self._process = subprocess.Popen(
            self._command, env=env, stdin=pipe, stdout=pipe, stderr=self._log, bufsize=0, start_new_session=True
        )
        self._await_ready()

    def _await_ready(self) -> None:
        assert self._process.stdout
        line = next((line for line in self._process.stdout if line.startswith(b"{")), None)
        if line is None:
            log = self._read_log()[-_LOG_BYTES_MAX:].decode(errors="replace")
            self.stop()
            raise RuntimeError(f"ringd dev has ended. It has to be of release 0.8 or later. Its log:\n{log}")
        members = json.loads(line)["members"]
        self.http = ",".join(member["http"] for member in members)
        self.grpc = ",".join(member["grpc"] for member in members)
        self.redis = ",".join(member["redis"] for member in members)
