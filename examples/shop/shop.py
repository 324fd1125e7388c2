"""A shop that never sells more than it has, and books no purchase twice."""

from collections.abc import Callable
from dataclasses import asdict, dataclass

from ringd import Client

ORDERS_PER_PAGE = 10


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
        self._stock = client.bucket("items", type="shop-stock")  # for each item, how many are left
        self._orders = client.bucket("orders", type="shop-orders")

    def set_up(self) -> None:
        """Creates the bucket types and indexes. Every process may do so when it starts, also beside an older version."""
        self._client.declare_type("shop-stock", strict=True)
        self._client.declare_type("shop-orders", strict=True, feed=True, indexes=["customer", "item,quantity"])
        self._client.wait_for_index("shop-orders", "item,quantity")  # the first version lacked it, so members may build it now

    def in_stock(self, item: str) -> int:
        return self._stock.get(item) or 0

    def restock(self, item: str, quantity: int) -> None:
        self._stock.update(item, lambda left: (left or 0) + quantity)

    def buy(self, order: Order) -> str:
        """Takes the items from the stock, stores the order, and returns its id.

        No transaction spans the two keys. The stock comes first, so that a crash or an
        error may leave items unsold, but never an order without its items.
        """
        if order.quantity < 1:
            raise ValueError(f"can't sell {order.quantity} {order.item}")

        def take(left: int | None) -> int:
            if left is None or left < order.quantity:
                raise SoldOut(order.item)
            return left - order.quantity

        self._stock.update(order.item, take)
        return self._orders.insert(asdict(order))

    def orders_of(self, customer: str, cursor: str | None = None) -> tuple[dict[str, Order], str | None]:
        """Returns a page of orders, the newest first, and the cursor for a link to the next page, if there is one."""
        page = self._orders.query_page("customer", equal=customer, reverse=True, limit=ORDERS_PER_PAGE, cursor=cursor)
        return {found.key: Order(**found.value) for found in page.items if found.value}, page.cursor

    def times_ordered(self, item: str) -> int:
        return self._orders.count_matches("item,quantity", where={"item": item})

    def largest_orders(self, item: str, limit: int) -> list[Order]:
        largest = self._orders.query("item,quantity", where={"item": item}, reverse=True, limit=limit)
        return [Order(**found.value) for found in largest if found.value]

    def pack_orders(self, packer: str, pack: Callable[[str, Order], None], done: Callable[[], bool]) -> None:
        """Calls pack for orders as they come, until done(). All packers share the orders, and one may come twice."""
        with self._orders.group("packers", packer) as reader:
            while not done():
                for change in reader.poll(wait=1):
                    if change.value:
                        pack(change.key, Order(**change.value))
