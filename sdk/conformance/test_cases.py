"""Runs the conformance cases with each library, and tests what only one of them has."""

import asyncio
import os
import socket
import unittest
from collections.abc import Callable
from typing import Any, assert_type
from unittest import mock

import ringd

from . import case, failures, operations
from .cluster import WITHIN, running_cluster, until
from .libraries import python_asyncio
from .network import freeze
from .typescript import typescript


def setUpModule() -> None:
    case.Case.cluster = unittest.enterModuleContext(running_cluster(3))
    with ringd.Client(case.Case.cluster.addresses, timeout=WITHIN) as db:
        for name, options in case.TYPES.items():
            db.declare_type(name, **options)


class Python(operations.Operations, failures.Failures):
    library = ringd

    def test_one_connection_without_nagles_delay_serves_all_calls(self) -> None:
        host, port = self.cluster.addresses[0].split(":")
        connection = socket.create_connection((host, int(port)))
        bucket = self.connect(self.cluster.addresses[:1]).bucket(self.name)
        with mock.patch("socket.create_connection", side_effect=[connection]):
            bucket.get("k")
            bucket.put("k", 1)
        self.assertTrue(connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY))

    def test_coroutine_function_is_refused(self) -> None:
        async def work(_: object) -> None:
            pass

        self.assertRaisesRegex(TypeError, "AsyncClient", self.db.transaction, work)

    def test_both_sides_of_a_fork_get_their_own_answers(self) -> None:
        with ringd.Client(self.cluster.addresses[0], timeout=WITHIN) as db:
            bucket = db.bucket(self.name, codec=ringd.TEXT)
            bucket.put_many({"parent": "parent", "child": "child"})
            child = os.fork()
            side = "parent" if child else "child"
            answers = set()
            try:
                answers = {assert_type(bucket.get(side), str | None) for _ in range(200)}
            finally:
                if not child:
                    os._exit(answers != {"child"})
            self.assertEqual((answers, os.waitpid(child, 0)[1]), ({"parent"}, 0))


class Asyncio(operations.Operations, failures.Failures):
    @classmethod
    def setUpClass(cls) -> None:
        cls.library = cls.enterClassContext(python_asyncio())

    def test_cancelled_call_frees_its_connection(self) -> None:
        async def cancel_and_go_on() -> None:
            async with ringd.AsyncClient(self.network.addresses[0], pool_size=1, timeout=WITHIN) as db:
                bucket = db.bucket(self.name, codec=ringd.TEXT)
                self.network.plan("GET", freeze)
                stuck = asyncio.create_task(bucket.get("k"))
                await asyncio.to_thread(lambda: until(lambda: self.network.seen("GET")))
                stuck.cancel()
                await bucket.put("k", "v")
                self.assertEqual([assert_type(entry.value, str | None) async for entry in bucket.range()], ["v"])

        asyncio.run(cancel_and_go_on())


class TypeScript(operations.Operations, failures.Failures):
    @classmethod
    def setUpClass(cls) -> None:
        cls.library = cls.enterClassContext(typescript())

    def holding(self, lock: Any, work: Callable[[Any], Any]) -> Any:
        return lock.run(work)

    def test_signal_ends_a_loop_that_waits(self) -> None:
        bucket = self.bucket("watched")
        for changes in bucket.changes, bucket.group("g", "r").changes:
            self.assertRaisesRegex(RuntimeError, "aborted", list, changes(signal=self.library.abort_soon()))
