"""Runs the load balancers of deploy/proxy."""

import os
import shutil
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from .cluster import ROOT, until

FILES = {"nginx": "nginx.conf", "haproxy": "haproxy.cfg"}


@contextmanager
def running_balancer(name: str, members: list[str]) -> Iterator[str]:
    """Returns the address of a load balancer for three members."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        host, port = free.getsockname()
    config = (ROOT / "deploy/proxy" / FILES[name]).read_text().replace("127.0.0.1:8080", f"{host}:{port}")
    for shipped, member in zip((7602, 7612, 7622), members, strict=True):
        config = config.replace(f"127.0.0.1:{shipped}", member)
    with tempfile.TemporaryDirectory(prefix="ringd-sdk-") as folder:
        file = Path(folder, FILES[name])
        arguments = ["-db", "-q", "-f", str(file)]
        if name == "nginx":
            paths = "".join(f"{kind}_temp_path temp;" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
            main = "daemon off; master_process off; pid pid; error_log stderr crit; events {}"
            config = f"{main} http {{ access_log off; {paths}\n{config} }}"
            arguments = ["-e", "stderr", "-p", folder, "-c", str(file)]
        file.write_text(config)
        program = shutil.which(name, path=os.environ["PATH"] + ":/usr/sbin") or name
        with subprocess.Popen([program, *arguments]) as process:
            try:
                until(lambda: socket.create_connection((host, port)), OSError).close()
                yield f"{host}:{port}"
            finally:
                process.kill()
