"""Reports a required topic that no login may publish or receive at its broker (MOM803).

An entry of ``topics`` that names only a broker does not say who its clients are, so any login may serve. The files of
a design have separate logins for the links and for the operator, and no application uses those.

Another repository may add a login to some brokers, as with a ``KafkaUser``. The files show all logins if ``render``
wrote them, or if they belong to a whole design and have the login of an application. Without a design, the finding is a
warning. If the files have no application's login at all, or one that was not read, the proof assumes the right.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import cache
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.checking.results import FileResult, TopologyFindings, add_problem, add_proof
from momlint.findings import Affected, Problem, Proof
from momlint.model.bridged.network import net_of
from momlint.model.network.protocols import translated
from momlint.plan.design import OPERATOR
from momlint.prove.bridged.stores.routes import RouteFinder
from momlint.readers.checks.certainty import graded

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.model.facts.clients import Direction
    from momlint.model.network.broker import Broker
    from momlint.model.network.network import Network
    from momlint.model.network.rights import ClientRights
    from momlint.model.opened import Opened
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topic, Topology
    from momlint.model.topology.takeover import Role

#: A product names the user of a certificate after its common name, or after its whole subject.
_OPERATORS: Final = frozenset((OPERATOR.name, f"CN={OPERATOR.name}"))
_ANY_LOGIN: Final = "*"


class _ClosedTopic(NamedTuple):
    """A topic that no known login may use. It has no `problem` if the files evidently lack some logins."""

    topic: Topic
    direction: Direction
    problem: Problem | None


def add_closed_topics(
    result: FileResult, part: TopologyFindings, loaded: LoadedTopology, opened: Opened, options: Options
) -> None:
    """Add a finding for each access list that refuses required topics, and for each direction."""
    assert loaded.topology is not None
    is_design = loaded.design is not None and loaded.design.is_whole
    refused: dict[tuple[object, ...], tuple[Problem, dict[str, None]]] = {}
    is_written = opened.deployment is not None and opened.deployment.written_folder is not None
    network = opened.joined[loaded.index].network
    for topic, direction, problem in _refusals(loaded.topology, network, is_design=is_design, is_written=is_written):
        if problem is None:
            add_proof(result.proof, Proof(assumed={"other-logins": 0}))
            continue
        _, topics = refused.setdefault((problem.file, problem.span, direction), (problem, {}))
        topics[topic.name] = None
    for problem, topics in refused.values():
        located = FileResult()
        add_problem(located, problem, loaded.source.file, options)
        concerns = frozenset(requirement.id for requirement in part.requirements if requirement.topic in topics)
        part.findings += (replace(each, affected=Affected((*topics,)), concerns=concerns) for each in located.findings)


def _refusals(topology: Topology, network: Network, *, is_design: bool, is_written: bool) -> Iterator[_ClosedTopic]:
    peers = network.peers
    known = (broker for broker in network.brokers.values() if broker.family.client_rights)
    nodes = {peers.name(broker.id, node.key): (broker, node.key) for broker in known for node in broker.nodes}
    if not nodes:
        return

    @cache
    def reader(name: str) -> Callable[[Broker, str], ClientRights | None]:
        rights_of: Callable[[Broker, str], ClientRights | None] = load(name)(network)
        return rights_of

    @cache
    def rights_at(name: str) -> ClientRights | None:
        broker, key = nodes[name]
        rights = reader(broker.family.client_rights)(broker, key)
        if rights is None:
            return None
        if rights.doubt and is_written:
            rights = rights._replace(doubt="")
        elif not is_design or _OPERATORS.isdisjoint(rights.logins):
            return rights._replace(without_groups=())  # Only the subscribers of written files are known to use groups.
        others = (login for login in rights.logins if login not in _OPERATORS and login not in rights.of_links)
        return rights._replace(logins=[*others])

    for topic, number, direction, filter_ in _uses(topology):
        name = topology.brokers[number].id
        if name not in nodes or (rights := rights_at(name)) is None:
            continue
        broker = nodes[name][0]
        own_filter = translated(peers.prefix(broker) + filter_, peers.syntax, broker.family.syntax)
        if (lacking := _lacking(rights, direction, own_filter)) is None:
            continue
        applications = [login for login in rights.logins if login not in rights.of_links and login != _ANY_LOGIN]
        if rights.has_unread_logins or (rights.doubt and not applications):
            yield _ClosedTopic(topic, direction, None)
            continue
        meant = rights.meant_grant(applications, own_filter) if rights.meant_grant else None
        file, span = meant or (rights.file or broker.file_of(rights.at), rights.at.span)
        why = phrase("no-login-may", action="publish" if direction == "writes" else "receive", broker=name)
        problem = Problem(
            "MOM803",
            span,
            phrase("publisher-refused", key=topic.filter, why=why),
            f"allow {lacking} to the login of the applications at `{name}`",
            file=file,
            label="grants no application the topic",
            data={"broker": name},
        )
        yield _ClosedTopic(
            topic, direction, graded(problem, rights.doubt) if rights.doubt and not is_design else problem
        )


def _lacking(rights: ClientRights, direction: Direction, filter_: str) -> str | None:
    """Return the right that the logins lack, or None if one of them may use some topic of a filter."""
    if not rights.allows_some(direction, filter_):
        return f"`{filter_}`"
    if direction == "reads" and rights.without_groups:
        with_groups = [login for login in rights.logins if login not in rights.without_groups]
        if not rights._replace(logins=with_groups).allows_some(direction, filter_):
            return "`Read` on a consumer group"
    return None


def _uses(topology: Topology) -> Iterator[tuple[Topic, int, Direction, str]]:
    """Yield each end of a required delivery that is named only by its broker, with the filter that it uses."""
    with_standbys = _standby_finder(topology)
    for topic in topology.topics:
        if topic.publishers and (topic.subscribers or topic.queues):
            for broker in with_standbys(topic, topic.named_publishers, "publishers"):
                yield topic, broker, "writes", topic.filter
            for broker in with_standbys(topic, topic.named_subscribers, "subscribers"):
                yield topic, broker, "reads", topic.arrives_as or topic.filter


def _standby_finder(topology: Topology) -> Callable[[Topic, Sequence[int], Role], Sequence[int]]:
    """Return a function that adds the brokers to which a declared failure moves the clients of some others."""
    if not topology.takeover:
        return lambda topic, homes, role: homes
    finder = RouteFinder(net_of(topology))
    return lambda topic, homes, role: (*homes, *finder.standbys(homes, role, finder.tolerate_of(topic)))
