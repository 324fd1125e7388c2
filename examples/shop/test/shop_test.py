"""Runs story.py through nginx while messages get lost, and judges it by what a member has stored."""

import http.client
import json
import os
import re
import subprocess
import sys
import tempfile
import threading
import unittest
from collections import Counter
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any

import servers

CUSTOMERS, MILK, EGGS = ["alice", "bob", "carol", "dan"], 2000, 9
# 260 rounds change the key "milk" more often than the 1,000 requests that a key can remember.
ROUNDS = int(os.environ.get("SHOP_ROUNDS", "40"))

CREATE = "PUT /v1/types/shop-stock"
TAKE_MILK = "PUT /v1/types/shop-stock/buckets/items/keys/milk"
ORDER = "POST /v1/types/shop-orders/buckets/orders/keys"
QUERY = "GET /v1/types/shop-orders/buckets/orders/query"
POLL = "POST /v1/types/shop-orders/buckets/orders/groups/packers/poll"


class Losses:
    """For each method and path, loses the first of every n requests, and of every n answers that report a success."""

    def __init__(self, n: int) -> None:
        self.n = n
        self.conflicts = 0
        self.lock = threading.Lock()
        self.seen: Counter[tuple[str, str]] = Counter()
        self.lost: Counter[tuple[str, str]] = Counter()

    def __call__(self, request: str, status: int | None) -> bool:
        if status and status >= 300:
            self.conflicts += status == 412
            return False
        kind = ("answer" if status else "request", request.partition("?")[0])
        with self.lock:
            loses = self.seen[kind] % self.n == 0
            self.seen[kind] += 1
            self.lost[kind] += loses
        return loses


@unittest.skipUnless(servers.NGINX, "nginx is not installed")
class Story(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ringd-shop-")))
        self.members = self.enterContext(servers.cluster(self.folder))

    def tell(self, port: int, loses: Callable[[str, int | None], bool], *flags: str) -> str:
        """Runs the story through a relay to a port, and returns what it has printed."""
        with servers.relay(port, loses) as front:
            command = [sys.executable, "-B", str(servers.ROOT / "examples/shop/story.py"), *flags]
            env = {"STORE_HTTP": f"127.0.0.1:{front}", "PYTHONPATH": str(servers.ROOT / "sdk/python")}
            return subprocess.check_output(command, env=env, text=True, timeout=servers.WITHIN)

    def read(self, path: str) -> Any:
        with closing(http.client.HTTPConnection("127.0.0.1", self.members[0], timeout=servers.WITHIN)) as member:
            member.request("GET", path)
            answer = member.getresponse()
            body = answer.read()
        self.assertEqual(answer.status, 200, body)
        return json.loads(body)

    def stock(self, item: str) -> Any:
        return self.read(f"/v1/types/shop-stock/buckets/items/keys/{item}")

    def orders(self) -> dict[str, Any]:
        orders, cursor = {}, ""
        while True:
            page = self.read(f"/v1/types/shop-orders/buckets/orders/range?values=true{cursor}")
            orders.update({item["key"]: json.loads(item["siblings"][0]["value"]) for item in page["items"]})
            if "cursor" not in page:
                return orders
            cursor = f"&cursor={page['cursor']}"

    def test_stock_is_exact_although_messages_get_lost(self) -> None:
        # A loss before nginx breaks the shop's connection. One behind it makes nginx answer 502, and avoid that member.
        before, behind = Losses(20), Losses(20)
        last = self.enterContext(servers.relay(self.members[2], behind))
        port = self.enterContext(servers.nginx(self.folder, [*self.members[:2], last]))
        printed = self.tell(port, before, f"--rounds={ROUNDS}")

        milk_sold = len(CUSTOMERS) * ROUNDS
        self.assertEqual((self.stock("milk"), self.stock("eggs")), (MILK - milk_sold, EGGS % 2))
        orders = self.orders()
        sold = Counter((order["item"], order["quantity"]) for order in orders.values())
        self.assertEqual(sold, {("milk", 1): milk_sold, ("eggs", 2): EGGS // 2})
        for customer in CUSTOMERS:
            count = sum(order["customer"] == customer for order in orders.values())
            self.assertIn(f"orders of {customer}: {count}\n", printed)
        self.assertEqual(set(re.findall(r" packs (\w+):", printed)), set(orders))

        for request in CREATE, TAKE_MILK, ORDER, QUERY, POLL:
            for message in "request", "answer":
                least = milk_sold // before.n if request in (TAKE_MILK, ORDER) else 1
                self.assertGreaterEqual(before.lost[message, request], least, f"lost {message}s of {request}")
        self.assertGreater(behind.lost.total(), 0)
        self.assertGreater(before.conflicts, 0, "the customers did not race")

    def test_purchase_whose_outcome_stays_unknown_is_not_repeated(self) -> None:
        delivered = False

        def loses(request: str, status: int | None) -> bool:
            nonlocal delivered
            if (request.partition("?")[0], status) != (TAKE_MILK, 204):
                return False
            lost, delivered = delivered, True
            return lost

        printed = self.tell(self.enterContext(servers.nginx(self.folder, self.members)), loses, "--patience=10")
        for customer in CUSTOMERS:
            self.assertIn(f"the last purchase of {customer} needs a check", printed)
        self.assertEqual((self.stock("milk"), self.orders()), (MILK - len(CUSTOMERS), {}))


if __name__ == "__main__":
    unittest.main()
