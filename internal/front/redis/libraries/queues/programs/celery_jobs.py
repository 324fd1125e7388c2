"""Celery's producer and worker: see ../doc.go."""

import os
import sys
from typing import Any

from celery import Celery, signals
from kombu.exceptions import OperationalError
from redis import RedisError

import lanes

role, url, queue = sys.argv[1:4]
app = Celery(broker=url)
app.conf.update(
    task_default_queue=queue,
    task_acks_late=True,
    broker_transport_options={"visibility_timeout": 2, "unacked_mutex_expire": 2},
)
task = app.task(name="print")(lanes.print_job)


def restore_often(sender: Any, **_: Any) -> None:
    """By itself, a worker looks for jobs beyond their visibility timeout only every 100 seconds."""

    def restore() -> None:
        if sender.task_consumer:
            sender.task_consumer.channel.qos.restore_visible(num=100, interval=1)

    sender.timer.call_repeatedly(1, restore)


if role == "work":
    signals.worker_ready.connect(restore_often)
    app.worker_main(["--quiet", "worker", "--pool=solo", f"--hostname={os.getpid()}"])
else:
    lanes.produce(lambda name: task.apply_async([name], task_id=name), (OperationalError, RedisError))
