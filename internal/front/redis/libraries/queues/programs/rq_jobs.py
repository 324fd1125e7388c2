"""RQ's producer and worker: see ../doc.go."""

import contextlib
import sys
import threading
import time

from redis import Redis, RedisError
from rq import Queue, Retry, SimpleWorker

import lanes

role, url, name = sys.argv[1:4]
queue = Queue(name, connection=Redis.from_url(url))


def recover_often() -> None:
    """By itself, a worker looks for abandoned jobs only every 15 minutes."""
    while True:
        time.sleep(1)
        with contextlib.suppress(RedisError):
            if queue.connection.set(f"{name}:recovering", 1, nx=True, ex=1):
                queue.started_job_registry.cleanup()


if role == "work":
    threading.Thread(target=recover_often, daemon=True).start()
    worker = SimpleWorker([queue], connection=queue.connection)
    worker.get_heartbeat_ttl = lambda _: 3  # seconds until a job counts as abandoned; otherwise at least 60
    worker.work(logging_level="WARNING")
    sys.exit("the worker has given up")
else:
    lanes.produce(lambda job: queue.enqueue(lanes.print_job, job, job_id=job, retry=Retry(100)), RedisError)
