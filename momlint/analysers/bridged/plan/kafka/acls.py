"""Plans the ACLs of each Kafka cluster. Its servers and the operator are super users, and need none.

For a flow from ``east`` to ``west`` with ``topics: ["orders.*"]``:

- ``link-east-to-west`` reads the prefix ``orders.`` at ``east``, and writes the prefix ``east.`` at ``west``. It is the
  only login that may use the flow's internal topics and its group.
- ``app-east`` may do everything at ``east``, except changing a planned topic or using an internal one.

An ACL has a name or a prefix, and a denial wins. A filter such as ``*.eu`` therefore gets every topic, with a denial of
each planned topic that the flow does not carry.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, Literal, NamedTuple

from momlint.analysers.bridged.model.mirrored_names import MirroredNames
from momlint.analysers.bridged.plan.kafka.records import PlannedCluster, PlannedFlow
from momlint.analysers.bridged.plan.logins import Login, application_login, link_login
from momlint.base.regex import expression_in
from momlint.base.regex.globs import enclosing_glob, expanded
from momlint.base.regex.syntax import parse
from momlint.model.facts.special_topics import HEARTBEATS

_ALL: Final = ("All",)
_READ: Final = ("Read", "DescribeConfigs")
#: MirrorMaker creates a mirror, and gives it the partitions and the settings of its source.
_WRITE: Final = ("Write", "Create", "Alter", "AlterConfigs")
_SHARE: Final = ("Read", "Write", "Create", "DescribeConfigs")
_CHANGE: Final = ("Delete", "Alter", "AlterConfigs")
_INTERNAL_TOPICS: Final = ("__consumer_offsets", "__transaction_state", "__share_group_state")
_NAME: Final = re.compile(r"[A-Za-z0-9._-]+")


class Resource(NamedTuple):
    """The topics, groups or transactional ids with a name or a prefix. The name ``*`` stands for all of them."""

    kind: Literal["topic", "group", "transactional-id"]
    name: str
    is_prefix: bool = False

    def includes(self, other: Resource) -> bool:
        """Return whether it has all the names of another."""
        if self.is_prefix or self.name == "*":
            return self.kind == other.kind and other.name.startswith(self.name.removesuffix("*"))
        return self == other


class Acl(NamedTuple):
    """Allows or denies a login some operations. `reason` is a sentence for a comment."""

    login: Login
    allows: bool
    operations: tuple[str, ...]
    resource: Resource
    reason: str

    @property
    def line(self) -> str:
        """Return its line in the plan of a job."""
        kind, name, is_prefix = self.resource
        effect, pattern = "allow" if self.allows else "deny", "prefixed" if is_prefix else "literal"
        return f"{effect} {self.login.name} {','.join(self.operations)} {kind} {pattern} {name}"


def flow_login(flow: PlannedFlow) -> Login:
    """Return the login of a flow's workers, at both of its ends."""
    return link_login(f"{flow.source.name}-to-{flow.target.name}")


def planned_acls(
    clusters: Iterable[PlannedCluster], flows: Iterable[PlannedFlow], mirrors: MirroredNames
) -> dict[str, list[Acl]]:
    """Return the ACLs of each cluster, by its name."""
    outgoing: dict[str, list[PlannedFlow]] = defaultdict(list)
    incoming: dict[str, list[PlannedFlow]] = defaultdict(list)
    for flow in flows:
        outgoing[flow.source.name].append(flow)
        incoming[flow.target.name].append(flow)
    return {own.name: [*_acls_of(own, outgoing[own.name], incoming[own.name], mirrors)] for own in clusters}


def _acls_of(
    cluster: PlannedCluster, outgoing: Sequence[PlannedFlow], incoming: Sequence[PlannedFlow], mirrors: MirroredNames
) -> Iterator[Acl]:
    application = application_login(cluster.name)
    of_flows = [acl for flow in outgoing for acl in _at_source(flow, mirrors)]
    of_flows += (acl for flow in incoming for acl in _at_target(flow, mirrors))
    #: The one login that may use each internal topic or group. Those of Kafka itself have none.
    owners: dict[Resource, Login | None] = {Resource("topic", name): None for name in _INTERNAL_TOPICS}
    owners |= {_offset_syncs(flow): flow_login(flow) for flow in outgoing}
    owners |= {resource: flow_login(flow) for flow in incoming for resource in _worker_state(flow)}
    wide = [acl for acl in of_flows if acl.allows and acl.resource.kind == "topic" and not _is_name(acl.resource)]
    for resource, owner in owners.items():
        reason = "Only Kafka uses its internal topics." if owner is None else "Only a flow uses its own state."
        others = {application, *(acl.login for acl in wide if acl.resource.includes(resource) and acl.login != owner)}
        for login in sorted(others):
            yield from _acls(login, _ALL, [resource], reason, allows=False)
        if owner is not None:
            yield from _acls(owner, _ALL, [resource], reason)
    planned = [resource for name in cluster.topics for resource in _enclosing(name)]
    planned += (resource for flow in incoming for resource in _reports(flow))
    reason = "Applications cannot delete or change a planned topic."
    yield from _acls(application, _CHANGE, _without_included(planned), reason, allows=False)
    yield from of_flows
    everything = [Resource("topic", "*"), Resource("group", "*"), Resource("transactional-id", "*")]
    yield from _acls(application, _ALL, everything, "Applications may do everything that is not denied.")


def _at_source(flow: PlannedFlow, mirrors: MirroredNames) -> Iterator[Acl]:
    login, readable = flow_login(flow), _carried(flow, mirrors)
    withheld = [each.written for each in flow.denied]
    withheld += (name for name in flow.source.topics if not _may_carry(flow, name, mirrors))
    denied = [
        resource
        for text in withheld
        for resource in _enclosed(text)
        if any(own.includes(resource) for own in readable) and not resource.includes(_offset_syncs(flow))
    ]
    yield from _acls(login, _ALL, _without_included(denied), "A flow cannot read what it does not carry.", allows=False)
    yield from _acls(login, _READ, readable, "A flow reads the topics that it carries.")
    yield from _acls(login, ("Describe",), [Resource("group", "*")], "A flow translates the offsets of consumers.")


def _at_target(flow: PlannedFlow, mirrors: MirroredNames) -> Iterator[Acl]:
    # Even the identity policy gives mirrored heartbeats the prefix.
    written = [Resource("topic", f"{flow.source.name}.", is_prefix=True)]
    if flow.keeps_names:
        written += _carried(flow, mirrors)
    yield from _acls(flow_login(flow), _WRITE, _without_included(written), "A flow creates and fills its mirrors.")
    yield from _acls(flow_login(flow), _SHARE, _reports(flow), "A flow reports its heartbeats and checkpoints.")


def _acls(
    login: Login, operations: tuple[str, ...], resources: Iterable[Resource], reason: str, *, allows: bool = True
) -> Iterator[Acl]:
    return (Acl(login, allows, operations, resource, reason) for resource in resources)


def _carried(flow: PlannedFlow, mirrors: MirroredNames) -> list[Resource]:
    """Return resources with all the topics that a flow carries. MirrorMaker copies heartbeats past its filters."""
    texts = [each.written for each in flow.allowed] or ["*"]
    heartbeats = (name for name in flow.source.topics if name.endswith(HEARTBEATS))
    texts += (name for name in heartbeats if _may_carry(flow, name, mirrors))
    return _without_included(resource for text in texts for resource in _enclosing(text))


def _may_carry(flow: PlannedFlow, name: str, mirrors: MirroredNames) -> bool:
    return any(mirrors.may_carry(link, name) for link in flow.link_numbers)


def _offset_syncs(flow: PlannedFlow) -> Resource:
    return Resource("topic", flow.offset_syncs_topic)


def _worker_state(flow: PlannedFlow) -> list[Resource]:
    topics = [Resource("topic", name) for name in flow.worker_topics]
    return [
        *topics,
        Resource("topic", flow.config_topics_prefix, is_prefix=True),
        Resource("group", f"{flow.source.name}-mm2"),
    ]


def _reports(flow: PlannedFlow) -> list[Resource]:
    return [Resource("topic", HEARTBEATS), Resource("topic", flow.checkpoints_topic)]


def _globs(text: str) -> list[str] | None:
    """Return globs with exactly the topics of a filter, or None if there are none."""
    expression = expression_in(text)
    return [text] if expression is None else expanded(parse(expression))


def _enclosing(text: str) -> Iterator[Resource]:
    """Yield resources that have all the topics of a filter, and perhaps others."""
    for glob in _globs(text) or [enclosing_glob(expression_in(text) or "")]:
        prefix = re.split(r"[*?]", glob)[0]
        if not prefix:
            yield Resource("topic", "*")
        elif _NAME.fullmatch(prefix):
            yield Resource("topic", prefix, is_prefix=prefix != glob)


def _enclosed(text: str) -> Iterator[Resource]:
    """Yield resources that have only topics of a filter."""
    for glob in _globs(text) or ():
        if _NAME.fullmatch(name := glob.removesuffix("*")):
            yield Resource("topic", name, is_prefix=name != glob)


def _is_name(resource: Resource) -> bool:
    return not resource.is_prefix and resource.name != "*"


def _without_included(resources: Iterable[Resource]) -> list[Resource]:
    distinct = [*dict.fromkeys(resources)]
    wide = [resource for resource in distinct if not _is_name(resource)]
    return [own for own in distinct if not any(other != own and other.includes(own) for other in wide)]
