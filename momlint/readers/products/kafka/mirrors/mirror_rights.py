"""Works out the ACLs that a replication connector needs, and compares them with the ACLs of its users.

The setting ``source.cluster.rights`` or ``target.cluster.rights`` holds a user's ``acls`` as a Strimzi ``KafkaUser``
lists them. It is present only if these are all the rights of that user. It also has the worker's ``group`` and storage
``topics``, if the worker logs in as that user.
"""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.base.regex import expression_in
from momlint.model.network.locations import At
from momlint.model.network.model import Filter, Route
from momlint.model.network.rights import Login, RequiredRight
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.kafka.mirrors.globs import covers, enclosing_glob
from momlint.readers.products.kafka.model.acls import READ, WRITE, acls_in, grants_of, need_of
from momlint.source.gaps import Effect
from momlint.source.values import Table


def with_acls(broker: BrokerBuilder, route: Route, config: Table) -> Route | None:
    """Record the logins of a connector, and return its route under their ACLs. Return None if it carries nothing."""
    filters, is_refused = route.filters, False
    for end, peer, operation in (("source", route.local.key, READ), ("target", route.remote.key, WRITE)):
        rights = config.table(f"{end}.cluster.rights")
        if (user := rights.scalar("user")) is None:
            continue
        at = broker.at(user.sourced())
        acls = acls_in(rights)
        grants = (*grants_of(acls, "group", READ), *grants_of(acls, "topic", READ), *grants_of(acls, "topic", WRITE))
        # One login covers the worker's group and storage topics, and the other the replicated topics.
        worker = Login(at, peer, needs=(*_worker_needs(rights),), grants=grants, covers=covers, meet=_overlap)
        needs = {entry: need_of(operation, "topic", _names(entry, end)) for entry in route.filters if not entry.denied}
        topics = worker._replace(needs=(*needs.values(),))
        missing = topics.missing
        topics = topics._replace(is_fatal=len(missing) == len(needs))
        broker.logins += worker, topics
        is_refused |= bool(worker.missing)
        # A filter without its right carries nothing. A partial right may block some of its topics.
        filters = tuple(_denied(entry) if needs.get(entry) in missing else entry for entry in filters)
        if any(worker.extent(need) == "some" for need in (*worker.needs, *topics.needs)):
            route = _may_block(broker, route, at)
    return None if is_refused or all(entry.denied for entry in filters) else route._replace(filters=filters)


def _may_block(broker: BrokerBuilder, route: Route, at: At) -> Route:
    help_ = "list in `topicsPattern` only the topics that the ACLs allow"
    broker.incomplete(at, phrase("acl-may-block"), help_, effect=Effect.BLOCK)
    return route.may_block()


def _denied(entry: Filter) -> Filter:
    return Filter(entry.pattern, "", "", entry.at, denied=True)


def _names(entry: Filter, end: str) -> str:
    """Return a glob for the topics of a filter at one end."""
    expression = expression_in(entry.pattern)
    glob = enclosing_glob(expression) if expression else entry.pattern
    return entry.add + glob if end == "target" else glob


def _worker_needs(rights: Table) -> Iterator[RequiredRight]:
    """Yield what a worker needs in order to start. Only a topic that does not exist also needs ``Create``."""
    for group in rights.scalars("group"):
        yield need_of(READ, "group", group.value)
    for topic in rights.scalars("topics"):
        yield from (need_of(operation, "topic", topic.value) for operation in (READ, WRITE))


def _overlap(pattern: str, glob: str) -> str | None:
    """Return `pattern`, a literal or prefixed ACL, if it matches some name that `glob` matches."""
    if not pattern.endswith("*"):
        return pattern if covers(glob, pattern) else None
    head, star, _ = glob.partition("*")
    fits = all(sign in ("?", other) for sign, other in zip(head, pattern[:-1], strict=False))
    return pattern if fits and (star or len(head) >= len(pattern) - 1) else None
