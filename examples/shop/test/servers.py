"""What the shop runs against: a cluster, nginx, and relays that lose messages. Each has a free port of 127.0.0.1."""

import json
import re
import select
import shutil
import socket
import socketserver
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
NGINX = shutil.which("nginx") or shutil.which("/usr/sbin/nginx")
WITHIN = 120  # seconds; generous, for a busy machine


@contextmanager
def running(*command: str | Path, log: Path) -> Iterator["subprocess.Popen[bytes]"]:
    env: dict[str, str] = {}  # ringd would take flags from it
    with log.open("w") as stderr, subprocess.Popen(command, env=env, stdout=subprocess.PIPE, stderr=stderr) as process:
        try:
            yield process
        finally:
            process.terminate()


@contextmanager
def cluster(folder: Path) -> Iterator[list[int]]:
    """Runs three new members, and yields their HTTP ports."""
    log = folder / "ringd.log"
    with running(ROOT / "bin/ringd", "dev", f"--dir={folder}/dev", "--base-port=0", "--partitions=8", log=log) as dev:
        assert dev.stdout and dev.stdout.readline().startswith(b"ready"), log.read_text()
        yield [int(json.loads(file.read_text())["http"].split(":")[1]) for file in folder.glob("dev/*/endpoints.json")]


@contextmanager
def nginx(folder: Path, members: list[int]) -> Iterator[int]:
    """Runs deploy/proxy/nginx.conf with other ports, and yields the one that it listens on."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    ports = dict(zip(["8080", "7602", "7612", "7622"], [port, *members], strict=True))
    site = re.sub(r"(?<=127\.0\.0\.1:)\d+", lambda old: str(ports[old[0]]), (ROOT / "deploy/proxy/nginx.conf").read_text())
    temp = "".join(f"{kind}_temp_path {folder}/temp;" for kind in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
    config, log = folder / "nginx.conf", folder / "nginx.log"
    config.write_text(f"daemon off; master_process off; pid {folder}/pid; events {{}} http {{ access_log off; {temp}\n{site}}}")
    assert NGINX
    with running(NGINX, "-e", "stderr", "-c", config, log=log) as process:
        deadline = time.monotonic() + WITHIN
        while not (folder / "pid").exists():  # nginx writes it once it listens
            assert process.poll() is None and time.monotonic() < deadline, log.read_text()
            time.sleep(0.01)
        yield port


@contextmanager
def relay(to: int, loses: Callable[[str, int | None], bool]) -> Iterator[int]:
    """Forwards connections to a port, and yields its own.

    It asks loses about each request, such as "GET /path", and again with the status of the answer.
    If that returns True, it breaks the connection instead of passing the message on.
    """

    class Forward(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            client, request = self.request, ""
            with suppress(ConnectionError), socket.create_connection(("127.0.0.1", to)) as server:
                for end in client, server:
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, True)
                while True:
                    source = select.select([client, server], [], [])[0][0]
                    if not (data := source.recv(1 << 16)):
                        return
                    if line := re.match(rb"([A-Z]+ /\S*) HTTP/", data):
                        if loses(request := line[1].decode(), None):
                            return
                    elif (line := re.match(rb"HTTP/1.1 (\d+)", data)) and loses(request, int(line[1])):
                        return
                    (server if source is client else client).sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Forward) as listener:
        listener.daemon_threads = True
        threading.Thread(target=listener.serve_forever, args=[0.02]).start()
        try:
            yield listener.server_address[1]
        finally:
            listener.shutdown()
