"""JSON that rounds no number. The module json can't write given digits, so they pass through it as marked strings."""

import json
import marshal
import re
import uuid
from decimal import Decimal
from typing import Any

MARK = uuid.uuid4().hex
MARKED = re.compile(f'"{MARK}([^"]+)"')


class _StoredFloat(float):
    """A float that remembers the digits from which it was read. Arithmetic returns ordinary floats."""

    digits = ""  # it has none if other code has made it, as statistics.mean does

    def __repr__(self) -> str:
        return self.digits or super().__repr__()


def to_json(value: object) -> bytes:
    text = _ENCODER.encode(value)
    return (MARKED.sub(r"\1", text) if MARK in text else text).encode()


def decode_exactly(data: bytes) -> Any:
    """Decodes a value so that encode_exactly writes its numbers as they were."""
    return json.loads(data, parse_float=_parse_float)


def encode_exactly(value: Any) -> bytes:
    try:
        marshal.dumps(value)  # it refuses subclasses, and so rules out a _StoredFloat much faster than a loop could
    except ValueError:
        value = _mark_stored_floats(value)
    return to_json(value)


def _parse_float(digits: str) -> float:
    plain = float(digits)
    if repr(plain) == digits:
        return plain
    number = _StoredFloat(digits)
    number.digits = digits
    return number


def _mark_decimal(value: object) -> str:
    if not isinstance(value, Decimal):
        raise TypeError(f"JSON can't hold a value of the type {type(value).__name__}")
    if not value.is_finite():
        raise ValueError(f"JSON can't hold {value}")
    return f"{MARK}{value}"


_ENCODER = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False, allow_nan=False, default=_mark_decimal)


def _mark_stored_floats(value: object) -> object:
    if isinstance(value, dict):
        return {name: _mark_stored_floats(field) for name, field in value.items()}
    if isinstance(value, (list, tuple)):
        return [_mark_stored_floats(item) for item in value]
    return MARK + value.digits if isinstance(value, _StoredFloat) and value.digits else value
