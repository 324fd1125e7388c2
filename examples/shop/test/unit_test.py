"""Tests the shop's methods with pytest. The fixture ringd_client gives each test an empty cluster."""

import pytest

from ringd import Client
from shop import ORDERS_PER_PAGE, Order, Shop, SoldOut


@pytest.fixture
def shop(ringd_client: Client) -> Shop:
    shop = Shop(ringd_client)
    shop.set_up()
    return shop


def test_sells_no_more_than_it_has(shop: Shop) -> None:
    shop.restock("milk", 3)
    shop.buy(Order("alice", "milk", 2))
    with pytest.raises(SoldOut):
        shop.buy(Order("bob", "milk", 2))
    assert (shop.in_stock("milk"), shop.times_ordered("milk")) == (1, 1)


def test_orders_come_in_pages_and_the_newest_first(shop: Shop) -> None:
    shop.restock("milk", 100)
    shop.buy(Order("bob", "milk", 1))
    ids = [shop.buy(Order("alice", "milk", 1)) for _ in range(ORDERS_PER_PAGE + 2)]
    first, cursor = shop.orders_of("alice")
    second, end = shop.orders_of("alice", cursor)
    assert (len(first), [*first, *second], end) == (ORDERS_PER_PAGE, sorted(ids, reverse=True), None)


def test_largest_orders_of_an_item(shop: Shop) -> None:
    orders = [Order("alice", "milk", 2), Order("bob", "milk", 10), Order("bob", "eggs", 12), Order("carol", "milk", 9)]
    for order in orders:
        shop.restock(order.item, order.quantity)
        shop.buy(order)
    assert shop.largest_orders("milk", 2) == [orders[1], orders[3]]


def test_upgrade_indexes_the_old_orders(ringd_client: Client) -> None:
    def start_first_version() -> None:
        ringd_client.declare_type("shop-orders", strict=True, feed=True, indexes=["customer"])

    start_first_version()
    ringd_client.bucket("orders", type="shop-orders").insert({"customer": "alice", "item": "eggs", "quantity": 1})
    shop = Shop(ringd_client)
    shop.set_up()
    start_first_version()
    assert shop.times_ordered("eggs") == 1
