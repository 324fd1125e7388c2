"""As much of ringd's HTTP API as the shop needs. Copy this file, and add what you need."""

import http.client
import json
import random
import time
import uuid
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote, urlencode

TIMEOUT = 15  # seconds for one attempt; a member gives up after 5


class Refused(Exception):
    """ringd has refused a request, and would refuse it again."""


class OutcomeUnknown(Exception):
    """No attempt got a clear answer. A write may have been applied, or may still be."""


@dataclass(frozen=True)
class Answer:
    status: int
    etag: str | None
    body: bytes

    def json(self) -> Any:
        """Returns the body of a success, if it has one. Raises Refused for any other answer."""
        if self.status >= 300:
            raise Refused(f"{self.status} {self.body.decode(errors='replace').strip()}")
        return json.loads(self.body) if self.body else None


class Client:
    """One connection to a member or a load balancer. Each thread needs its own."""

    def __init__(self, address: str, patience: float = 60) -> None:
        self._connection = http.client.HTTPConnection(address, timeout=TIMEOUT)
        self._patience = patience

    def send(self, method: str, path: str, value: object = None, headers: dict[str, str] | None = None) -> Answer:
        """Sends a request until it gets a clear answer, for `patience` seconds. It must be safe to repeat."""
        body = None if value is None else json.dumps(value).encode()
        headers = {"Content-Type": "application/json", **(headers or {})}
        deadline = time.monotonic() + self._patience
        pause = 0.01
        while True:
            try:
                self._connection.request(method, path, body, headers)
                response = self._connection.getresponse()
                answer = Answer(response.status, response.getheader("ETag"), response.read())
            except (OSError, http.client.HTTPException) as error:
                self._connection.close()  # the next attempt connects again
                problem = repr(error)
            else:
                if answer.status < 500 and answer.status != 429:
                    return answer
                problem = f"{answer.status} {answer.body.decode(errors='replace').strip()}"
                pause = max(pause, int(response.getheader("Retry-After", "0")))
            if time.monotonic() + pause > deadline:
                raise OutcomeUnknown(f"{method} {path}: {problem}")
            time.sleep(pause)
            pause = min(2 * pause, 2)

    def create_type(self, name: str, **options: object) -> None:
        """Creates a bucket type, unless it exists with these options."""
        self.send("PUT", f"/v1/types/{escape(name)}", options).json()


class Bucket:
    """A bucket of JSON values. Its type must be strict, so that no key has siblings."""

    def __init__(self, client: Client, bucket_type: str, name: str) -> None:
        self._client = client
        self._path = f"/v1/types/{escape(bucket_type)}/buckets/{escape(name)}"

    def get(self, key: str) -> tuple[Any, str]:
        """Returns the key's value or None, and the ETag that stands for it."""
        answer = self._client.send("GET", f"{self._path}/keys/{escape(key)}")
        if answer.status == 404 and answer.etag:  # without an ETag, it is the bucket type that is missing
            return None, answer.etag
        value = answer.json()
        assert answer.etag
        return value, answer.etag

    def update(self, key: str, change: Callable[[Any], object]) -> None:
        """Replaces the key's value with change(value), by compare-and-set. It may call change several times."""
        pause = 0.01
        while True:
            value, etag = self.get(key)
            answer = self._write("PUT", f"/keys/{escape(key)}", change(value), {"If-Match": etag})
            if answer.status not in (409, 412):
                answer.json()
                return
            # Another write came first, and no attempt of this one was applied.
            time.sleep(random.uniform(0, pause))
            pause = min(2 * pause, 0.5)

    def insert(self, value: object) -> str:
        """Stores a value under a new key, and returns the key."""
        return str(self._write("POST", "/keys", value, {}).json()["key"])

    def _write(self, method: str, path: str, value: object, conditions: dict[str, str]) -> Answer:
        # All attempts carry the same key, so ringd applies the write once, and gives each the same answer.
        # Without the key, a compare-and-set whose answer was lost would get 412, and update would apply it again.
        once = {"Idempotency-Key": str(uuid.uuid4())}
        return self._client.send(method, self._path + path, value, conditions | once)

    def query(self, index: str, equal: str) -> Iterator[tuple[str, Any]]:
        """Yields the keys and values whose indexed field is equal to a text."""
        parameters = {"index": index, "equal": equal, "values": "true", "json": "true"}
        while True:
            page = self._client.send("GET", f"{self._path}/query?{urlencode(parameters)}").json()
            for item in page["items"]:
                yield item["key"], item["siblings"][0]["json"]
            if "cursor" not in page:
                return
            parameters["cursor"] = page["cursor"]

    def follow(self, group: str, reader: str, handle: Callable[[str, Any], None], done: Callable[[], bool]) -> None:
        """Calls handle with this reader's share of the written keys and values, at least once each, until done()."""
        path, name = f"{self._path}/groups/{escape(group)}", escape(reader)
        handled = None
        while not done():
            batch = self._client.send("POST", f"{path}/poll?reader={name}&wait=1s&json=true", handled).json()
            for change in batch["changes"]:
                if change["kind"] == "written":
                    handle(change["key"], change["siblings"][0]["json"])
            handled = {"receipt": batch["receipt"]}  # the next request tells the group
        self._client.send("POST", f"{path}/leave?reader={name}", handled).json()


def escape(name: str) -> str:
    return quote(name, safe="")
