"""A client's TLS files, which may change while it runs."""

import os
import ssl
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, TypeAlias
from urllib.parse import unquote

File: TypeAlias = str | os.PathLike[str]


class TlsFiles:
    def __init__(self, ca_file: File | None, cert_file: File | None, key_file: File | None) -> None:
        self._files = [Path(file).absolute() if file else None for file in (ca_file, cert_file, key_file)]
        self._contents: list[bytes] | None = None
        if ca_file or cert_file:
            self._load()

    def context(self, checks_host: bool) -> ssl.SSLContext:
        """Returns the context for a new connection. While the files are unusable, as during a copy, that is the last one."""
        with suppress(OSError):
            self._load()
        return self._contexts[checks_host]

    def _load(self) -> None:
        contents = [file.read_bytes() for file in self._files if file]
        if contents == self._contents:
            return
        self._contexts = {checks_host: self._new_context(checks_host) for checks_host in (True, False)}
        self._contents = contents

    def _new_context(self, checks_host: bool) -> ssl.SSLContext:
        ca_file, cert_file, key_file = self._files
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = checks_host
        context.set_alpn_protocols(["http/1.1"])
        if ca_file:
            context.load_verify_locations(ca_file)
        else:
            context.load_default_certs()
        if cert_file:
            context.load_cert_chain(cert_file, key_file)
        return context


def names_member(certificate: Mapping[str, Any], name: str) -> bool:
    wanted = f"ringd://member/{name}"
    uris = [unquote(text) for kind, text in certificate.get("subjectAltName", ()) if kind == "URI"]
    patterns = [uri for uri in uris if uri.startswith("ringd://member/")]
    return any(wanted.startswith(pattern[:-1]) if pattern.endswith("*") else wanted == pattern for pattern in patterns)
