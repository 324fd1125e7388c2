"""What a query of an index matches."""

import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace

from ._call import Request
from ._encoding import V, to_text
from ._errors import InvalidRequest
from ._scope import Scope
from ._steps import Steps

BOUNDS = ("from", "after", "to", "before")
JSON_NUMBER = re.compile(r"-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][-+]?[0-9]+)?")


def query_parameters(
    index: str, where: Mapping[str, object] | None, equal: object, prefix: object, gte: object, gt: object, lte: object,
    lt: object, as_text: bool | None, key_prefix: object,
) -> dict[str, object]:
    bounds = dict(zip(BOUNDS, (gte, gt, lte, lt)))
    leading = {f"where.{field}": value for field, value in (where or {}).items()}
    return {"index": index, **leading, "equal": equal, "prefix": prefix, **bounds, "as_text": as_text, "key_prefix": key_prefix}


def with_comparison(scope: Scope[V], request: Request) -> Steps[Request]:
    """Makes a query compare its bounds as texts if one is a text, unless the caller has set as_text.

    A text such as "18" may be a number that the caller forgot to convert, and would then miss its matches. So the query
    is refused if the index has numbers between such bounds.
    """
    bounds = [request.query[name] for name in BOUNDS]
    texts = [to_text(bound) for bound in bounds if isinstance(bound, (str, bytes))]
    if not texts or request.query["as_text"] is not None:
        return request
    if all(map(JSON_NUMBER.fullmatch, texts)) and (yield from _matches_numbers(scope, request)):
        raise InvalidRequest(
            f'the bound "{texts[0]}" is a text, but the index has numbers in that range: '
            "pass a number to compare numbers, or as_text=True to compare texts"
        )
    return replace(request, query={**request.query, "as_text": True})


def _matches_numbers(scope: Scope[V], request: Request) -> Steps[bool]:
    probe = replace(request, path=f"{scope.path}/query", query={**request.query, "values": None})
    with suppress(InvalidRequest):  # the bounds may be in order only as texts. The query itself reports other mistakes
        page = yield from scope.page(probe, "items", bool, 1, None)
        return bool(page.items)
    return False
