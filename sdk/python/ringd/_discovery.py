"""Learns the cluster's members in the background. sdk/DESIGN.md has the reasons."""

import math
import random
import weakref
from contextlib import suppress
from typing import Any

from ._cluster import Cluster, Member
from ._errors import NoAnswer
from ._steps import Response, Send, Sleep, Steps

# In seconds.
FIRST_LOOK_AFTER = 1  # a short program never pays for it
LOOK_EVERY = 5

ASKS_MAX = 3  # members, in one look
NAMES_CLUSTER_SINCE = 12  # the wire version of release 0.9


def watch(reference: weakref.ref[Cluster]) -> Steps[None]:
    """Ends when the client is closed or freed."""
    yield Sleep(FIRST_LOOK_AFTER)
    with suppress(RuntimeError):
        while cluster := reference():
            with suppress(ValueError, KeyError, TypeError):  # what has answered is no member
                yield from _look(cluster)
            del cluster
            yield Sleep(LOOK_EVERY * random.uniform(0.8, 1.2))


def _look(cluster: Cluster) -> Steps[None]:
    if cluster.is_login_refused:  # each further refusal would be a line in the audit log
        return
    tried: set[Member] = set()
    while len(tried) < ASKS_MAX and (member := cluster.pick(tried)) not in tried:
        tried.add(member)
        response = yield from _ask(cluster, member, "GET", "/v1/status", cluster.headers)
        if response and response.status == 401:
            cluster.is_login_refused = True
            return
        if response and response.status == 200:
            yield from _follow(cluster, member, response.json())
            return


def _follow(cluster: Cluster, source: Member, status: dict[str, Any]) -> Steps[None]:
    listed = {row["http_address"]: row for row in status["members"] if row["http_address"] and row["state"] != "gone"}
    if not cluster.id and source.address_among(listed):  # otherwise a proxy, NAT or a port forward is in between
        cluster.set_id(status["cluster_id"])
    if cluster.id != status["cluster_id"]:
        return
    for member in cluster.given:
        if member.vacated:
            yield from _greet(cluster, member)  # its host name may lead to another member by now
        if address := member.address_among(listed):
            member.vacated = ""
            member.must_name_cluster = listed[address]["wire_version"] >= NAMES_CLUSTER_SINCE
        else:
            member.vacated = member.address_among(cluster.learned) or member.vacated
    members = [member for member in cluster.given if not member.vacated]
    covered = {member.address_among(listed) for member in members}
    scheme = "https" if source.has_tls else "http"
    cluster.learned = {address: cluster.learned.get(address) or Member(f"{scheme}://{address}") for address in listed}
    for address, member in cluster.learned.items():
        row = listed[address]
        member.name = row["name"]
        member.cluster_id = cluster.id
        if address in covered or row["role"] == "gateway":
            continue
        if member in cluster.members or (row["liveness"] == "ALIVE" and (yield from _greet(cluster, member))):
            members.append(member)
    if members and cluster.id == status["cluster_id"]:  # the client may have started over meanwhile
        cluster.members = members


def _greet(cluster: Cluster, member: Member) -> Steps[bool]:
    """Reports whether a connection to the member passes its checks."""
    return (yield from _ask(cluster, member, "HEAD", "/healthz", {})) is not None


def _ask(cluster: Cluster, member: Member, method: str, path: str, headers: dict[str, str]) -> Steps[Response | None]:
    """An answer does not end the avoidance of a member: a call may have failed there since it was sent."""
    try:
        response: Response = yield Send(member, method, path, headers, b"", cluster.attempt_timeout, math.inf, skips_pool=True)
    except NoAnswer:
        member.avoid()
        return None
    return response
