"""Tests the helpers that give an application's tests a ringd."""

import os
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterator
from typing import Any

import ringd
from ringd.testing import Server

from .cluster import ROOT, WITHIN, until
from .typescript import typescript

PROGRAM = ROOT / "bin/ringd"
START = f"require('{ROOT}/sdk/typescript/dist/testing.js').startServer()"
PYTHON = "import ringd.testing; server = ringd.testing.Server(); print(server.http, flush=True)"
# Each starts a server, prints its address, and ends without stopping it.
FORGETFUL = {"python": [sys.executable, "-c", PYTHON], "node": ["node", "-e", f"{START}.then(({{ http }}) => console.log(http))"]}
WAITING = {
    "python": [sys.executable, "-c", PYTHON + "; input()"],
    "node": ["node", "-e", FORGETFUL["node"][-1] + "; process.stdin.resume()"],
}


def is_closed(address: str) -> bool:
    host, port = address.split(":")
    with socket.socket() as connection:
        return connection.connect_ex((host, int(port))) != 0


class Servers(unittest.TestCase):
    def servers(self, nodes: int) -> Iterator[Any]:
        """Yields a server of each library."""
        with Server(program=PROGRAM, nodes=nodes) as server:
            yield server
        with typescript() as library:
            remote = library.start_server(program=str(PROGRAM), nodes=nodes)
            yield remote
            remote.stop()

    def test_lost_answers_make_an_outcome_unknown(self) -> None:
        for server in self.servers(1):
            db = server.client(timeout=WITHIN)
            db.declare_type("counters", data="counter")
            counter, impatient = (db.bucket("b", type="counters", timeout=timeout).counter("k") for timeout in (WITHIN, 3))
            server.lose_answers(1)
            self.assertEqual(counter.increment(), 1)
            server.lose_answers()
            with self.assertRaises(ringd.MaybeApplied) as raised:
                impatient.increment()
            server.lose_answers(0)
            self.assertEqual(counter.increment(1, idempotency_key=raised.exception.idempotency_key), 2)
            server.lose_answers()
            server.reset()
            db.bucket("b").put("k", 1)

    def test_stopped_member_takes_no_part_until_it_resumes(self) -> None:
        for server in self.servers(2):
            db = server.client(timeout=WITHIN)
            db.declare_type("profiles", strict=True)
            db.bucket("b", type="profiles").put("k", 1)
            server.stop_member(1)
            self.assertRaises((ringd.Unavailable, ringd.MaybeApplied), db.bucket("b", type="profiles", timeout=2).put, "k", 1)
            server.resume_member(1)
            self.assertEqual(db.bucket("b", type="profiles").get("k"), 1)
            self.assertRaisesRegex(ValueError, "no member", server.stop_member, 2)
            server.stop_member(0)
            server.reset()
            db.ping()

    def test_reset_keeps_only_the_addresses(self) -> None:
        with Server(program=PROGRAM, nodes=2) as server:
            addresses = server.http, server.grpc, server.redis
            db = server.client(timeout=WITHIN)
            db.declare_type("profiles", strict=True)
            db.bucket("b").put("k", 1, idempotency_key="once")
            server.reset()
            self.assertEqual((server.http, server.grpc, server.redis), addresses)
            self.assertRaises(ringd.NotFound, db.bucket("b", type="profiles").get, "k")
            self.assertIsNone(db.bucket("b").get("k"))
            db.bucket("b").put("k", 2, idempotency_key="once")
            self.assertEqual(db.bucket("b").get("k"), 2)
        self.assertEqual([is_closed(address) for address in server.http.split(",")], [True, True])

    def test_server_that_a_test_has_stopped_serves_the_next_test(self) -> None:
        with Server(program=PROGRAM) as server:
            server.stop()
            server.reset()
            server.client(timeout=WITHIN).ping()
            server.stop()
        self.assertTrue(is_closed(server.http))

    def test_nothing_is_left_of_a_run_that_ends_or_is_killed(self) -> None:
        for commands in FORGETFUL, WAITING:
            for language, command in commands.items():
                with self.subTest(language, killed=commands is WAITING), tempfile.TemporaryDirectory() as folder:
                    env = {**os.environ, "TMPDIR": folder, "RINGD_PROGRAM": str(PROGRAM), "RINGD_ROLE": "no such role"}
                    pipe = subprocess.PIPE
                    with subprocess.Popen(command, env=env, stdin=pipe, stdout=pipe, text=True, start_new_session=True) as run:
                        assert run.stdout
                        address = run.stdout.readline().strip()
                        if commands is WAITING:
                            self.assertEqual((is_closed(address), len(os.listdir(folder))), (False, 1))
                            os.killpg(run.pid, signal.SIGKILL)
                        run.wait(WITHIN)
                    until(lambda: is_closed(address) and not os.listdir(folder))

    def test_failed_start_names_its_cause(self) -> None:
        for language, command in FORGETFUL.items():
            for program, cause in (ROOT / "missing", "set RINGD_PROGRAM"), (ROOT / "bin/ringctl", "Its log:\n.*dev"):
                with self.subTest(language, program=program.name):
                    env = {**os.environ, "RINGD_PROGRAM": str(program)}
                    done = subprocess.run(command, env=env, capture_output=True, text=True, timeout=WITHIN)
                    self.assertRegex(done.stderr, cause)
