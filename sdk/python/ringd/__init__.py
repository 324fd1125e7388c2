"""The client of ringd, a replicated key-value store. Start with Client or AsyncClient.

    with ringd.Client(["db1:7602", "db2:7602"]) as db:
        db.declare_type("profiles", strict=True)
        users = db.bucket("users", type="profiles")
        users.put("alice", {"city": "Oslo"})
"""

from ._bucket import AsyncBucket, Bucket
from ._client import AsyncClient, Client
from ._encoding import BYTES, JSON, TEXT, Codec, Key
from ._entries import Change, Entry, Page, Sibling, Written
from ._errors import (
    BatchError,
    ConditionFailed,
    Conflict,
    DecodeError,
    Denied,
    InvalidRequest,
    LockLost,
    MaybeApplied,
    NotFound,
    RingdError,
    ServiceError,
    SiblingsError,
    Unavailable,
)
from ._data_types import MapValue
from ._lock import AsyncLock, Lock
from ._patch import Patch
from ._scope import Quorums
from ._streams import TopicEvent
from ._transaction import AsyncTransaction, Patched, Transaction
from ._update import DELETE, Deletion

__all__ = [
    "AsyncBucket", "AsyncClient", "AsyncLock", "AsyncTransaction", "BYTES", "BatchError", "Bucket", "Change", "Client", "Codec",
    "ConditionFailed", "Conflict", "DELETE", "DecodeError", "Deletion", "Denied", "Entry", "InvalidRequest", "JSON", "Key",
    "Lock", "LockLost", "MapValue", "MaybeApplied", "NotFound", "Page", "Patch", "Patched", "Quorums", "RingdError",
    "ServiceError", "Sibling", "SiblingsError", "TEXT", "TopicEvent", "Transaction", "Unavailable", "Written",
]
