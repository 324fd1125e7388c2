"""The results of reads and writes."""

from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Generic, Literal
from urllib.parse import parse_qsl

from ._encoding import Codec, V, bytes_field, decode
from ._errors import SiblingsError
from ._steps import Response, T


@dataclass
class Sibling:
    """One stored value of a key."""

    data: bytes
    content_type: str
    metadata: dict[str, str]
    expires_at: datetime | None
    version: int


@dataclass
class Entry(Generic[V]):
    """A key as it was read."""

    key: str
    context: str
    """Pass it to a write, as context or if_match."""
    siblings: list[Sibling]
    """Empty if the key has no value. Concurrent writes leave several."""
    _codec: Codec[V] = field(repr=False)
    _merge: Callable[[list[V]], V] | None = field(repr=False)

    @property
    def version(self) -> int:
        """The version of a strict key's value, and otherwise 0."""
        return self.siblings[0].version if self.siblings else 0

    @property
    def values(self) -> list[V]:
        return [decode(self._codec, self.key, sibling.data) for sibling in self.siblings]

    @property
    def value(self) -> V | None:
        """The key's value, or None. Siblings go through the bucket's merge function."""
        if not self.siblings:
            return None
        if len(self.siblings) > 1 and self._merge:
            return self._merge(self.values)
        first = self.siblings[0].data
        if any(sibling.data != first for sibling in self.siblings):
            raise SiblingsError(f"the key has {len(self.siblings)} values: give its bucket a merge function, or use read")
        return decode(self._codec, self.key, first)


@dataclass
class Change(Entry[V]):
    """A key as a feed reports it. After the kind "changed", read the key yourself."""

    kind: Literal["written", "deleted", "expired", "changed"]
    _version: int = field(default=0, repr=False)

    @property
    def version(self) -> int:
        """The version of a strict key, for every kind of change. It grows across deletions. Other keys have 0."""
        return self._version or super().version


@dataclass(frozen=True)
class Written:
    """A key's context after a write, and its version if it is strict."""

    context: str
    version: int


@dataclass(frozen=True)
class Page(Generic[T]):
    """A part of a listing, a range, a query or a set."""

    items: list[T]
    cursor: str | None
    """Pass it to the same call for the next page. It is safe in a URL. Only the last page has none, and may be empty."""


def context_of(response: Response) -> str:
    return response.headers.get("etag", "").removeprefix("W/").strip('"')


def version_of(response: Response) -> int:
    return int(response.headers.get("ringd-version", 0))


def metadata_of(header: str) -> dict[str, str]:
    return dict(parse_qsl(header, keep_blank_values=True)) if header else {}


def siblings_of_response(response: Response) -> list[Sibling]:
    if response.status == 404:
        return []
    if response.status == 300:
        return siblings_of(response.json())
    headers = response.headers
    metadata = metadata_of(headers.get("ringd-metadata", ""))
    expires_at = _time_of(headers.get("ringd-expiry"))
    return [Sibling(response.body, headers.get("content-type", ""), metadata, expires_at, version_of(response))]


def siblings_of(document: dict[str, Any]) -> list[Sibling]:
    return [
        Sibling(
            bytes_field(sibling, "value"),
            sibling.get("content_type", ""),
            sibling.get("metadata", {}),
            _time_of(sibling.get("expiry")),
            int(sibling.get("version", 0)),
        )
        for sibling in document.get("siblings", [])
        if not sibling.get("deleted")
    ]


def _time_of(text: str | None) -> datetime | None:
    return datetime.fromisoformat(text) if text else None
