"""Optimistic transactions: a function's writes commit if nothing that it has read has changed."""

from collections.abc import Callable, Iterable, Mapping
from copy import deepcopy
from hashlib import sha256
from typing import Any, Generic, NamedTuple, cast

from ._arguments import OMITTED, checked
from ._asyncio import Async
from ._attempts import Attempts, Retry
from ._blocking import Blocking
from ._bucket import BaseBucket
from ._call import Call, Request
from ._encoding import JSON, Codec, Key, V, bytes_field, decode, expiry_fields, query_string, to_base64, to_text
from ._entries import Entry, metadata_of
from ._errors import ConditionFailed, Conflict, InvalidRequest, MaybeApplied, RingdError
from ._json import to_json
from ._methods import D
from ._patch import AnyPatch, patch_document
from ._scope import Quorums, Scope
from ._steps import Invoke, Sleep, Steps

LATE_WRITE = "a write came after the transaction's function has ended: await everything that uses the transaction"
READS_CHECKED_EVERY = 0.005  # seconds
ONCE_BUCKET = "ringd-transactions"  # has the idempotency keys of committed transactions, as in the Go client
ONCE_TTL = 24 * 3600
REUSED = "idempotency_key: another transaction has committed with it, and has used other keys"


class _Address(NamedTuple):
    type: str
    bucket_b64: str
    key_b64: str


def _hash(address: _Address) -> str:
    """Stands for a key in the value of an idempotency key, which users without grants on that key may read."""
    return sha256(f"{address.bucket_b64} {address.key_b64}".encode()).hexdigest()[:16]


def _address(bucket: BaseBucket[Any, Any], key: Key) -> _Address:
    return _Address(bucket._scope.type, to_base64(bucket._scope.name), to_base64(key))


class Patched(Generic[V]):
    """The result of a patch in a transaction."""

    def __init__(self, codec: Codec[V], key: Key) -> None:
        self._codec = codec
        self._key = key
        self._data: bytes | None = None

    @property
    def value(self) -> V | None:
        """What the patch has made. It is None until the transaction has committed, and rarely after a lost answer."""
        return None if self._data is None else decode(self._codec, self._key, self._data)


class BaseTransaction(Generic[D]):
    """Reads and writes of strict keys. The writes are only collected, so they are never awaited."""

    def __init__(self, call: Call, idempotency_key: str | None) -> None:
        self._call = call
        self._idempotency_key = None if idempotency_key is None else to_text(idempotency_key)
        self._first_type = ""  # of the first key that the function has used
        self._patched: dict[_Address, Patched[Any]] = {}
        self._reads: dict[_Address, Entry[Any]] = {}
        self._writes: dict[_Address, tuple[str, dict[str, object]]] = {}
        self._reads_in_flight = 0
        self._has_ended = False
        self._has_late_write = False

    @checked
    def put(
        self, bucket: BaseBucket[D, V], key: Key, value: V, *, ttl: float | None = None, keep_ttl: bool = OMITTED,
        metadata: Mapping[str, str] | None = None,
    ) -> None:
        """Replaces the value. As in update, one that the transaction has read keeps its metadata and expiry by default."""
        fields = bucket._scope.for_rewriting().value_fields(value)
        address = _address(bucket, key)
        found = self._reads[address].siblings if address in self._reads else []
        if keep_ttl is OMITTED:
            keep_ttl = bool(found) and ttl is None
        expiry = expiry_fields(ttl, keep_ttl=keep_ttl)
        kept_metadata: object = found[0].metadata if found else {}
        if address in self._writes:  # members see only the last write, and would keep the stored expiry
            kind, earlier = self._writes[address]
            kept_metadata = earlier.get("metadata", {}) if found else {}
            if keep_ttl and kind == "delete":
                expiry = expiry_fields(ttl)
            elif keep_ttl:
                expiry = {name: earlier[name] for name in ("ttl", "expiry", "keep_ttl") if name in earlier}
        fields["metadata"] = kept_metadata if metadata is None else metadata_of(query_string(metadata))
        self._write(address, "put", expiry | fields)

    @checked
    def delete(self, bucket: BaseBucket[D, V], key: Key) -> None:
        self._write(_address(bucket, key), "delete", {})

    @checked
    def patch(self, bucket: BaseBucket[D, V], key: Key, patch: AnyPatch) -> None:
        """Changes a value without reading it. If the patch fails, the transaction raises ConditionFailed or InvalidRequest."""
        kind, document = patch_document(patch)
        self._write(_address(bucket, key), "patch", {f"{kind}_patch": deepcopy(document)})

    @checked
    def patch_and_get(self, bucket: BaseBucket[D, V], key: Key, patch: AnyPatch) -> Patched[V]:
        """Is like patch. Its result has the new value once the transaction has committed."""
        self.patch(bucket, key, patch)
        result = Patched(bucket._scope.codec, key)
        self._patched[_address(bucket, key)] = result
        return result

    def _write(self, address: _Address, kind: str, fields: dict[str, object]) -> None:
        self._first_type = self._first_type or address.type
        if self._has_ended:
            self._has_late_write = True
            raise ValueError(LATE_WRITE)
        if address in self._writes and "patch" in (kind, self._writes[address][0]):
            raise ValueError("a patch must be the only write of its key in a transaction")
        self._writes[address] = (kind, fields)

    def _get_many(self, bucket: BaseBucket[D, V], keys: list[Key]) -> Steps[list[V | None]]:
        scope = bucket._scope.for_rewriting()
        self._first_type = self._first_type or scope.type
        addresses = [_address(bucket, key) for key in keys]
        written = {address: self._written(address) for address in addresses if address in self._writes}
        unread = {address: key for address, key in zip(addresses, keys) if address not in written and address not in self._reads}
        if unread:
            for address, entry in zip(unread, (yield from self._read(scope, list(unread.values())))):
                self._reads.setdefault(address, entry)  # of concurrent reads, the first counts
        values: list[V | None] = []
        for address, key in zip(addresses, keys):
            data = written[address] if address in written else next((s.data for s in self._reads[address].siblings), None)
            values.append(None if data is None else decode(scope.codec, key, data))
        return values

    def _written(self, address: _Address) -> bytes | None:
        kind, fields = self._writes[address]
        if kind == "patch":
            raise ValueError("a transaction can't read a key that it has patched")
        return bytes_field(fields, "value") if kind == "put" else None

    def _read(self, scope: Scope[V], keys: list[Key]) -> Steps[list[Entry[V]]]:
        self._reads_in_flight += 1
        try:
            yield from scope.require_strict(self._call, "a transaction")
            if len(keys) == 1:
                return [(yield from scope.read(self._call, keys[0]))]
            call = Call(scope.cluster, self._call.timeout)  # a batch restarts its call, which must not prolong the transaction
            results = yield from scope.read_many(call, keys, scope.read_query)
        finally:
            self._reads_in_flight -= 1
        for result in results:
            if isinstance(result, RingdError):
                raise result
        return cast(list[Entry[V]], results)

    def _run(self, function: Callable[[Any], object]) -> Steps[Any]:
        """Calls the function. Fails if a task that it has left running still writes, because the writes are then incomplete."""
        try:
            result = yield Invoke(function, self)
        finally:
            self._has_ended = True
        yield Sleep(0)  # such a task may not have started yet
        while self._reads_in_flight:
            yield Sleep(READS_CHECKED_EVERY)
        if self._has_late_write:
            raise ValueError(LATE_WRITE)
        return result

    def _claim_idempotency_key(self) -> Steps[bool]:
        """Adds the idempotency key, if any, to the commit. Returns False if an earlier call has committed with it."""
        if self._idempotency_key is None or not self._first_type:
            return True
        scope = Scope(self._call.cluster, self._first_type, ONCE_BUCKET, JSON, None, Quorums(), None)
        address = _Address(scope.type, to_base64(scope.name), to_base64(self._idempotency_key))
        entry = yield from scope.read(self._call, self._idempotency_key)
        if entry.siblings:
            if not self._repeats(entry.siblings[0].data):
                error = InvalidRequest(REUSED)
                error.field = "idempotency_key"
                raise error
            return False
        if self._writes:
            hashes = " ".join(map(_hash, self._writes)) + ";" + " ".join(map(_hash, self._reads))
            self._writes[address] = ("put", scope.value_fields(hashes) | expiry_fields(ONCE_TTL))
        self._reads[address] = entry
        return True

    def _repeats(self, committed: bytes) -> bool:
        """Reports whether this call uses a key that the committed one has written, and none that it has not used."""
        written = committed.partition(b";")[0]
        hashes = [_hash(address).encode() for address in (*self._reads, *self._writes)]
        return any(used in written for used in hashes) and all(used in committed for used in hashes)

    def _commit(self) -> Steps[bool]:
        """Returns False if a key has changed since it was read."""
        if not self._writes and len(self._reads) <= 1:
            return True
        writes = [{kind: address._asdict() | fields} for address, (kind, fields) in self._writes.items()]
        body = to_json({
            "conditions": [{**address._asdict(), "version": str(entry.version)} for address, entry in self._reads.items()],
            "operations": [*writes, *({"get": address._asdict()} for address in self._patched)],
        })
        attempts = Attempts(Retry.KEYED if self._writes else Retry.READ)
        try:
            response = yield from self._call.send(Request("POST", "/v1/transactions", body=body), attempts)
        except MaybeApplied as error:
            error.idempotency_key = self._idempotency_key  # that of the request would not keep another call from committing
            raise
        except (ConditionFailed, Conflict) as error:
            if error.field.startswith("operations"):
                raise
            return False
        for patched, result in zip(self._patched.values(), response.json()["results"][len(writes):]):
            patched._data = bytes_field(result, "value") if result["found"] else None
        return True


class Transaction(BaseTransaction[Blocking]):
    @checked
    def get(self, bucket: BaseBucket[Blocking, V], key: Key) -> V | None:
        """Returns the key's value after the transaction's own writes, or None."""
        return self.get_many(bucket, [key])[0]

    @checked
    def get_many(self, bucket: BaseBucket[Blocking, V], keys: Iterable[Key]) -> list[V | None]:
        """Is like get for each key, and reads them together."""
        return bucket._driver.run(self._get_many(bucket, list(keys)))


class AsyncTransaction(BaseTransaction[Async]):
    @checked
    async def get(self, bucket: BaseBucket[Async, V], key: Key) -> V | None:
        """Returns the key's value after the transaction's own writes, or None."""
        return (await self.get_many(bucket, [key]))[0]

    @checked
    async def get_many(self, bucket: BaseBucket[Async, V], keys: Iterable[Key]) -> list[V | None]:
        """Is like get for each key, and reads them together."""
        return await bucket._driver.run(self._get_many(bucket, list(keys)))


def transact(
    call: Call, begin: type[BaseTransaction[Any]], function: Callable[[Any], object], idempotency_key: str | None
) -> Steps[Any]:
    while True:
        transaction = begin(call, idempotency_key)
        try:
            result = yield from transaction._run(function)
        except Exception:
            # The exception counts only if the function has seen a state that really existed.
            transaction._writes.clear()
            transaction._patched.clear()
            if not (yield from transaction._claim_idempotency_key()):
                return None  # the cause may be what the earlier call has written
            if (yield from transaction._commit()):
                raise
        else:
            if not (yield from transaction._claim_idempotency_key()):
                return None
            if (yield from transaction._commit()):
                return result
        if not (yield from call.back_off()):
            raise Conflict("other writes came before the transaction until the timeout")
