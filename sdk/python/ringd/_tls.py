"""A client's TLS files, which may change while it runs."""

import os
import ssl
from contextlib import suppress
from pathlib import Path
from typing import TypeAlias

File: TypeAlias = str | os.PathLike[str]


class TlsFiles:
    def __init__(self, ca_file: File | None, cert_file: File | None, key_file: File | None) -> None:
        self._files = [Path(file).absolute() if file else None for file in (ca_file, cert_file, key_file)]
        self._contents: list[bytes] | None = None
        if ca_file or cert_file:
            self._load()

    def context(self) -> ssl.SSLContext:
        """Returns the context for a new connection. While the files are unusable, as during a copy, that is the last one."""
        with suppress(OSError):
            self._load()
        return self._context

    def _load(self) -> None:
        contents = [file.read_bytes() for file in self._files if file]
        if contents == self._contents:
            return
        ca_file, cert_file, key_file = self._files
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.set_alpn_protocols(["http/1.1"])
        if ca_file:
            context.load_verify_locations(ca_file)
        else:
            context.load_default_certs()
        if cert_file:
            context.load_cert_chain(cert_file, key_file)
        self._context = context
        self._contents = contents
