"""Like main.go, with redis-py."""

import sys

import redis

addresses = [address.split(":") for address in sys.argv[1:]]
master = redis.Sentinel([(host, int(port)) for host, port in addresses]).master_for("ringd")
for _ in sys.stdin:
    try:
        master.incr("survivor")
        print(f"process_id:{master.info('server')['process_id']}", flush=True)
    except redis.RedisError:
        print(flush=True)
