"""A proxy may close a TLS connection right after a large answer."""

import socket
import ssl
import tempfile
import threading
import unittest
from contextlib import closing, suppress
from pathlib import Path

from .cluster import WITHIN, Cluster
from .libraries import LIBRARIES

VALUE = "x" * 1_000_000


def answer_and_close(listener: socket.socket, tls: ssl.SSLContext, gets: list[bytes]) -> None:
    """Serves until the listener is shut down, and records each request for a key."""
    with suppress(OSError):
        while True:
            plain, _ = listener.accept()
            with suppress(OSError), tls.wrap_socket(plain, server_side=True) as connection:
                request = connection.recv(1 << 16)
                body = "{}"
                if b"/keys/" in request:
                    gets.append(request)
                    body = f'"{VALUE}"'
                head = f'HTTP/1.1 200 OK\r\nETag: "x"\r\nConnection: close\r\nContent-Length: {len(body)}\r\n'
                connection.sendall(f"{head}\r\n{body}".encode())
                connection.setblocking(False)
                connection.unwrap()


class TlsClose(unittest.TestCase):
    def test_answer_is_read_to_its_end(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for command in "ca", "member m0 127.0.0.1 --out=tls":
            Cluster(folder).ringctl("cert", *command.split())
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(folder / "tls/tls.crt", folder / "tls/tls.key")
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        gets: list[bytes] = []
        server = threading.Thread(target=answer_and_close, args=[listener, tls, gets])
        server.start()
        self.addCleanup(server.join)
        self.addCleanup(listener.shutdown, socket.SHUT_RDWR)

        address = f"https://127.0.0.1:{listener.getsockname()[1]}"
        options = {"ca_file": str(folder / "tls/ca.crt"), "timeout": WITHIN, "attempt_timeout": WITHIN}
        for name, start in LIBRARIES.items():
            with self.subTest(name), start() as library, closing(library.Client([address], **options)) as db:
                gets.clear()
                for _ in range(5):
                    self.assertTrue(db.bucket("b").get("k") == VALUE)
                self.assertEqual(len(gets), 5)
