"""Optimistic transactions: a function's writes commit if nothing that it has read has changed."""

from collections.abc import Callable
from copy import deepcopy
from typing import Any, Generic, NamedTuple

from ._arguments import checked
from ._asyncio import Async
from ._attempts import Attempts, Retry
from ._blocking import Blocking
from ._bucket import BaseBucket
from ._call import Call, Request
from ._encoding import Key, V, bytes_field, decode, expiry_fields, to_base64
from ._entries import Entry
from ._errors import ConditionFailed, Conflict
from ._json import to_json
from ._methods import D
from ._patch import AnyPatch, patch_document
from ._steps import Invoke, Sleep, Steps

LATE_WRITE = "a write came after the transaction's function has ended: await everything that uses the transaction"
READS_CHECKED_EVERY = 0.005  # seconds


class _Address(NamedTuple):
    type: str
    bucket_b64: str
    key_b64: str


def _address(bucket: BaseBucket[Any, Any], key: Key) -> _Address:
    return _Address(bucket._scope.type, to_base64(bucket._scope.name), to_base64(key))


class BaseTransaction(Generic[D]):
    """Reads and writes of strict keys. The writes are only collected, so they are never awaited."""

    def __init__(self, call: Call) -> None:
        self._call = call
        self._reads: dict[_Address, Entry[Any]] = {}
        self._writes: dict[_Address, tuple[str, dict[str, object]]] = {}
        self._reads_in_flight = 0
        self._has_ended = False
        self._has_late_write = False

    @checked
    def put(self, bucket: BaseBucket[D, V], key: Key, value: V, *, ttl: float | None = None, keep_ttl: bool = False) -> None:
        fields = bucket._scope.for_rewriting().value_fields(value)
        address = _address(bucket, key)
        expiry = expiry_fields(ttl, keep_ttl=keep_ttl)
        if keep_ttl and address in self._writes:  # members see only the last write, and would keep the stored expiry
            kind, earlier = self._writes[address]
            expiry = expiry_fields(ttl) if kind == "delete" else earlier
        self._write(address, "put", expiry | fields)

    @checked
    def delete(self, bucket: BaseBucket[D, V], key: Key) -> None:
        self._write(_address(bucket, key), "delete", {})

    @checked
    def patch(self, bucket: BaseBucket[D, V], key: Key, patch: AnyPatch) -> None:
        """Changes a value without reading it. If the patch fails, the transaction raises ConditionFailed."""
        kind, document = patch_document(patch)
        self._write(_address(bucket, key), "patch", {f"{kind}_patch": deepcopy(document)})

    def _write(self, address: _Address, kind: str, fields: dict[str, object]) -> None:
        if self._has_ended:
            self._has_late_write = True
            raise ValueError(LATE_WRITE)
        if address in self._writes and "patch" in (kind, self._writes[address][0]):
            raise ValueError("a patch must be the only write of its key in a transaction")
        self._writes[address] = (kind, fields)

    def _get(self, bucket: BaseBucket[D, V], key: Key) -> Steps[V | None]:
        scope = bucket._scope.for_rewriting()
        address = _address(bucket, key)
        if address in self._writes:
            kind, fields = self._writes[address]
            if kind == "patch":
                raise ValueError("a transaction can't read a key that it has patched")
            return decode(scope.codec, key, bytes_field(fields, "value")) if kind == "put" else None
        if address not in self._reads:
            self._reads_in_flight += 1
            try:
                yield from scope.require_strict(self._call, "a transaction")
                entry = yield from scope.read(self._call, key)
            finally:
                self._reads_in_flight -= 1
            self._reads.setdefault(address, entry)  # of concurrent reads, the first counts
        siblings = self._reads[address].siblings
        return decode(scope.codec, key, siblings[0].data) if siblings else None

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

    def _commit(self) -> Steps[bool]:
        """Returns False if a key has changed since it was read."""
        if not self._writes and len(self._reads) <= 1:
            return True
        body = to_json({
            "conditions": [{**address._asdict(), "version": str(entry.version)} for address, entry in self._reads.items()],
            "operations": [{kind: address._asdict() | fields} for address, (kind, fields) in self._writes.items()],
        })
        attempts = Attempts(Retry.KEYED if self._writes else Retry.READ)
        try:
            yield from self._call.send(Request("POST", "/v1/transactions", body=body), attempts)
        except (ConditionFailed, Conflict) as error:
            if error.field.startswith("operations"):
                raise
            return False
        return True


class Transaction(BaseTransaction[Blocking]):
    @checked
    def get(self, bucket: BaseBucket[Blocking, V], key: Key) -> V | None:
        """Returns the key's value after the transaction's own writes, or None."""
        steps = self._get(bucket, key)
        return bucket._driver.run(steps)


class AsyncTransaction(BaseTransaction[Async]):
    @checked
    async def get(self, bucket: BaseBucket[Async, V], key: Key) -> V | None:
        """Returns the key's value after the transaction's own writes, or None."""
        steps = self._get(bucket, key)
        return await bucket._driver.run(steps)


def transact(call: Call, begin: type[BaseTransaction[Any]], function: Callable[[Any], object]) -> Steps[Any]:
    while True:
        transaction = begin(call)
        try:
            result = yield from transaction._run(function)
        except Exception:
            # The exception counts only if the function has seen a state that really existed.
            transaction._writes.clear()
            if (yield from transaction._commit()):
                raise
        else:
            if (yield from transaction._commit()):
                return result
        if not (yield from call.back_off()):
            raise Conflict("other writes came before the transaction until the timeout")
