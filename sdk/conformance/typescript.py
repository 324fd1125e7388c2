"""Calls the TypeScript library, which bridge.mjs runs in Node. That file describes the messages."""

import itertools
import json
import re
import subprocess
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import ringd

DURATIONS = {"ttl", "timeout", "attempt_timeout", "wait"}  # seconds in Python, and milliseconds in TypeScript
HELPERS = [
    "stringify", "promised", "transferCarelessly", "rankWithOnePatch", "putView", "readAtOnce", "abortSoon", "retryNaively",
    "putUnfitValue",
]
UNDEFINED = {"$undefined": True}


def camel_case(name: str) -> str:
    return re.sub(r"_(.)", lambda letter: letter[1].upper(), name)


def milliseconds(seconds: object) -> object:
    if isinstance(seconds, list):
        return list(map(milliseconds, seconds))
    return seconds * 1000 if isinstance(seconds, (int, float)) and not isinstance(seconds, bool) else seconds


def options_of(given: dict[str, Any]) -> dict[str, Any]:
    options = {camel_case(option): value for option, value in given.items() if option not in DURATIONS}
    options |= {camel_case(option) + "Ms": milliseconds(given[option]) for option in DURATIONS & set(given)}
    if isinstance(options.get("onlyIf"), dict):
        options["onlyIf"] = options_of(options["onlyIf"])
    return {option: UNDEFINED if value is None else value for option, value in options.items()}


class Record(dict[str, Any]):
    """A plain object. It stands for a dict or a dataclass."""

    def __getattr__(self, name: str) -> Any:
        return self.get(camel_case(name))


class Remote:
    """An instance of a class in Node."""

    def __init__(self, node: "Node", handle: int, methods: list[str]) -> None:
        self._node = node
        self._handle = handle
        self._methods = methods

    def __getattr__(self, name: str) -> Any:
        def method(*args: Any, **given: Any) -> Any:
            if name == "expire" and len(args) == 2:
                args = (args[0], milliseconds(args[1]))
            options = options_of(given)
            return self._node.ask(self, camel_case(name), [*args, options] if options else list(args))

        return method if camel_case(name) in self._methods else self._node.ask(self, camel_case(name), None)

    def __iter__(self) -> "Remote":
        return self

    def __next__(self) -> Any:
        step = self._node.ask(self, "next", [])
        if step.done:
            raise StopIteration
        return step.value


class Node:
    def __init__(self, process: "subprocess.Popen[str]") -> None:
        assert process.stdin and process.stdout
        self._input = process.stdin
        self._output = process.stdout
        self._writing = threading.Lock()
        self._ids = itertools.count()
        self._answers: dict[int, Future[Any]] = {}
        self._functions: dict[int, Callable[..., Any]] = {}
        self._raised: dict[int, Exception] = {}

    def ask(self, target: Remote, name: str, args: list[Any] | None) -> Any:
        question = next(self._ids)
        answer = self._answers.setdefault(question, Future())
        self._send(id=question, target=target, name=name, args=args)
        return answer.result()

    def listen(self) -> None:
        try:
            for line in self._output:
                message = json.loads(line, object_hook=self._decode)
                if "callback" in message:
                    threading.Thread(target=self._call_back, args=[message], daemon=True).start()
                elif "thrown" in message:
                    self._answers.pop(message.id).set_exception(message.thrown)
                else:
                    self._answers.pop(message.id).set_result(message.result)
        finally:
            for answer in self._answers.values():
                answer.set_exception(EOFError("Node has ended"))

    def _call_back(self, message: Record) -> None:
        try:
            self._send(id=message.id, result=self._functions[message.callback](*message.args))
        except Exception as error:
            self._raised[message.id] = error
            self._send(id=message.id, thrown={"$raised": message.id})

    def _send(self, **message: Any) -> None:
        with self._writing:
            print(json.dumps(self._encode(message)), file=self._input, flush=True)

    def _encode(self, value: Any) -> Any:
        if isinstance(value, dict):
            return {name: self._encode(field) for name, field in value.items()}
        if isinstance(value, (list, tuple)):
            return [self._encode(item) for item in value]
        if isinstance(value, set):
            return {"$set": list(value)}
        if isinstance(value, Remote):
            return {"$object": value._handle}
        if isinstance(value, bytes):
            return {"$bytes": value.hex()}
        if isinstance(value, datetime):
            return {"$date": value.timestamp() * 1000}
        if isinstance(value, (int, float)) and not abs(value) < 2**53:
            return {"$large": str(value)}
        if callable(value):
            self._functions[id(value)] = value
            return {"$function": id(value), "name": value.__name__}
        return value

    def _decode(self, fields: dict[str, Any]) -> Any:
        if "$object" in fields:
            return Remote(self, fields["$object"], fields["methods"])
        if "$bytes" in fields:
            return bytes.fromhex(fields["$bytes"])
        if "$date" in fields:
            return datetime.fromtimestamp(fields["$date"] / 1000, timezone.utc)
        if "$large" in fields:
            return int(fields["$large"])
        if "$raised" in fields:
            return self._raised[fields["$raised"]]
        if "$error" in fields:
            name = fields["$error"]
            error = getattr(ringd, name, ValueError if name == "TypeError" else RuntimeError)(fields["message"])
            vars(error).update(fields, idempotency_key=fields.get("idempotencyKey"))
            return error
        return Record(fields)


@contextmanager
def typescript() -> Iterator[Any]:
    command = ["node", str(Path(__file__).with_name("bridge.mjs"))]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8") as process:
        node = Node(process)
        listener = threading.Thread(target=node.listen, daemon=True)
        listener.start()
        try:
            yield Remote(node, 0, ["Client", "Patch", "startServer", *HELPERS])
        finally:
            process.kill()
            listener.join()
