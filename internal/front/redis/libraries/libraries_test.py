"""Python's redis and Django's cache, as Debian packages them, against the members of run.sh."""

import os
import unittest

import redis
from django.conf import settings
from django.core.cache import caches

HOST, DB, WITHIN = "127.0.0.1", 2, 60
PORTS = [int(port) for port in os.environ["REDIS_PORTS"].split()]
SENTINELS = [(HOST, int(port)) for port in os.environ["SENTINEL_PORTS"].split()]

settings.configure(
    SECRET_KEY="only for this test",
    CACHES={
        name: {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"redis://{HOST}:{port}/{DB}"}
        for name, port in zip(["default", "other"], PORTS)
    },
)
first, second, third = (redis.Redis(HOST, port, DB, socket_timeout=WITHIN) for port in PORTS)


class Redis(unittest.TestCase):
    def test_describes_itself(self) -> None:
        self.assertEqual(first.info()["role"], "master")
        self.assertEqual(first.client_info()["db"], DB)

    def test_transaction(self) -> None:
        self.assertEqual(first.pipeline().incr("a", 5).decr("b", 5).execute(), [5, -5])
        with first.pipeline() as pipe:
            pipe.watch("a")
            second.incr("a")
            pipe.multi()
            self.assertRaises(redis.WatchError, pipe.set("b", 0).execute)
        self.assertEqual(third.mget("a", "b"), [b"6", b"-5"])

    def test_lock(self) -> None:
        with first.lock("lock", timeout=WITHIN) as lock:
            self.assertTrue(lock.extend(WITHIN))
            self.assertFalse(second.lock("lock").acquire(blocking=False))
        self.assertTrue(second.lock("lock").acquire(blocking=False))

    def test_messages(self) -> None:
        with first.pubsub() as subscriber:
            subscriber.psubscribe("room-[0-9]")
            heard = subscriber.listen()  # type: ignore[no-untyped-call]
            self.assertEqual(next(heard)["type"], "psubscribe")
            self.assertEqual(second.publish("room-7", b"\x00\xff"), 1)
            self.assertEqual(next(heard)["data"], b"\x00\xff")

    def test_sentinel(self) -> None:
        sentinel = redis.Sentinel(SENTINELS, min_other_sentinels=2, db=DB)
        self.assertEqual(sentinel.master_for("mymaster").incr("found"), 1)
        self.assertEqual(sentinel.slave_for("ringd").get("found"), b"1")


class Django(unittest.TestCase):
    def test_cache(self) -> None:
        cache, other = caches["default"], caches["other"]
        cache.set_many({"page:1": {"title": "Ä"}, "page:2": [2], "hits": 1}, timeout=600)
        self.assertEqual(other.get_many(["page:1", "page:3"]), {"page:1": {"title": "Ä"}})
        self.assertFalse(other.add("hits", 0))
        self.assertEqual(other.incr("hits", 2), 3)
        self.assertTrue(0 < cache.ttl("hits") <= 600)
        self.assertTrue(cache.persist("hits"))
        self.assertEqual(cache.delete_pattern("page:*"), 2)
        cache.clear()
        self.assertIsNone(other.get("hits"))

    def test_sessions(self) -> None:
        from django.contrib.sessions.backends.cache import SessionStore

        session = SessionStore()
        session["user"] = "ada"
        session.save()
        key = session.session_key
        self.assertEqual(SessionStore(key)["user"], "ada")
        session.flush()
        self.assertNotIn("user", SessionStore(key))


unittest.main(warnings="ignore")  # Django uses deprecated parts of Python
