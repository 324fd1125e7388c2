"""How keys, values and times are written in URLs and in JSON."""

import base64
import json
import math
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import datetime, timezone
from typing import Any, Generic, TypeAlias, TypeVar
from urllib.parse import quote

from ._errors import DecodeError
from ._json import decode_exactly, encode_exactly, to_json

V = TypeVar("V")

NEEDS_NO_ESCAPE = re.compile(r"[\w-]*", re.ASCII)

Key: TypeAlias = str | bytes
"""Any bytes. Results have keys as str, with bytes that are not UTF-8 escaped as by os.fsdecode."""


@dataclass(frozen=True)
class Codec(Generic[V]):
    """Converts between a bucket's values and the stored bytes."""

    content_type: str
    encode: Callable[[V], bytes]
    decode: Callable[[bytes], V]


def _encode_text(value: str) -> bytes:
    if not isinstance(value, str):
        raise TypeError(f"with the codec TEXT, the value must be a str, not {type(value).__name__}")
    return value.encode()


def _encode_bytes(value: bytes) -> bytes:
    try:
        return memoryview(value).tobytes()
    except TypeError:
        raise TypeError(f"with the codec BYTES, the value must be bytes, not {type(value).__name__}") from None


JSON: Codec[Any] = Codec("application/json", to_json, json.loads)
EXACT_JSON: Codec[Any] = Codec("application/json", encode_exactly, decode_exactly)
TEXT: Codec[str] = Codec("text/plain; charset=utf-8", _encode_text, bytes.decode)
BYTES: Codec[bytes] = Codec("application/octet-stream", _encode_bytes, bytes)


def decode(codec: Codec[V], key: Key, data: bytes) -> V:
    try:
        return codec.decode(data)
    except Exception as cause:
        error = DecodeError(f"can't decode the value of the key {key!r}: {cause}")
        error.key = to_text(key)
        raise error from cause


def to_bytes(key: Key) -> bytes:
    return key.encode(errors="surrogateescape") if isinstance(key, str) else bytes(key)


def to_text(key: Key) -> str:
    return key if isinstance(key, str) else key.decode(errors="surrogateescape")


def to_base64(data: Key) -> str:
    return base64.b64encode(to_bytes(data)).decode()


def bytes_field(document: Mapping[str, Any], name: str) -> bytes:
    """Reads a field that members send either as text, or in base64 with the suffix _b64."""
    if name in document:
        return to_bytes(document[name])
    return base64.b64decode(document.get(name + "_b64", ""))


def text_field(document: Mapping[str, Any], name: str) -> str:
    return to_text(bytes_field(document, name))


def escape(name: Key) -> str:
    """Percent-encodes a name. That includes dots, because a proxy may remove the path segments "." and ".."."""
    if type(name) is str and NEEDS_NO_ESCAPE.fullmatch(name):  # a subclass, such as an Enum, may format itself otherwise
        return name
    return quote(to_bytes(name), safe="").replace(".", "%2E")


def query_string(parameters: Mapping[str, object]) -> str:
    """Encodes the parameters that are not None. A list repeats its parameter."""
    pairs = []
    for name, given in parameters.items():
        for value in given if isinstance(given, list) else [given]:
            if value is not None:
                text = value if isinstance(value, (str, bytes, bytearray)) else to_json(value)
                pairs.append(f"{escape(name)}={escape(text)}")
    return "&".join(pairs)


def duration(seconds: float) -> str:
    return f"{math.ceil(seconds * 1000)}ms"


def expiry_fields(ttl: float | None, expires_at: datetime | None = None, keep_ttl: bool = False) -> dict[str, object]:
    """Returns the parameters or JSON fields that say when a value expires."""
    if ttl is not None and expires_at is not None:
        raise ValueError("give only one of ttl and expires_at")
    fields: dict[str, object] = {}
    if ttl == math.inf:
        fields["expiry"] = "never"
    elif ttl is not None:
        fields["ttl"] = duration(ttl)
    if expires_at is not None:
        fields["expiry"] = expires_at.astimezone(timezone.utc).isoformat()
    if keep_ttl:
        fields["keep_ttl"] = True
    return fields
