"""A shop that never sells more than it has, and books no purchase twice."""

from collections.abc import Callable
from dataclasses import asdict, dataclass

from ringd import Bucket, Client


@dataclass(frozen=True)
class Order:
    customer: str
    item: str
    quantity: int


class SoldOut(Exception):
    """The stock is too small for an order. Nothing was changed."""


class Shop:
    def __init__(self, client: Client) -> None:
        self._client = client
        self._stock = Bucket(client, "shop-stock", "items")  # for each item, how many are left
        self._orders = Bucket(client, "shop-orders", "orders")

    def set_up(self) -> None:
        """Creates the bucket types and the index. Every process may do so when it starts."""
        self._client.create_type("shop-stock", strict=True)
        self._client.create_type("shop-orders", strict=True, feed=True, indexes=["customer"])

    def in_stock(self, item: str) -> int:
        left, _ = self._stock.get(item)
        return left or 0

    def restock(self, item: str, quantity: int) -> None:
        self._stock.update(item, lambda left: (left or 0) + quantity)

    def buy(self, order: Order) -> str:
        """Takes the items from the stock, stores the order, and returns its id.

        No transaction spans the two keys. The stock comes first, so that a crash or an
        OutcomeUnknown may leave items unsold, but never an order without its items.
        """
        if order.quantity < 1:
            raise ValueError(f"can't sell {order.quantity} {order.item}")

        def take(left: int | None) -> int:
            if left is None or left < order.quantity:
                raise SoldOut(order.item)
            return left - order.quantity

        self._stock.update(order.item, take)
        return self._orders.insert(asdict(order))

    def orders_of(self, customer: str) -> dict[str, Order]:
        return {order_id: Order(**fields) for order_id, fields in self._orders.query("customer", customer)}

    def pack_orders(self, packer: str, pack: Callable[[str, Order], None], done: Callable[[], bool]) -> None:
        """Calls pack for orders as they come, until done(). All packers share the orders, and one may come twice."""
        self._orders.follow("packers", packer, lambda order_id, fields: pack(order_id, Order(**fields)), done)
