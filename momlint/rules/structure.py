"""Reports the faults that need no routing model. The routed and the bridged analyser both run these rules.

    MOM201   a topic has no subscriber
    MOM202   a topic has no publisher
    MOM203   a broker has no links
    MOM204   groups of linked brokers are disconnected from each other

`checks_of` lists the function of each rule. It takes a topology and yields drafts.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final

from momlint.base.components import connected
from momlint.base.phrasing import counted, listed, phrase
from momlint.findings import Draft, RelatedDraft
from momlint.findings.catalogue import Check, rule_names
from momlint.model.facts.syntaxes import WRITTEN_SYNTAXES, KeySyntax, has_wildcards
from momlint.model.topology.resolved import Topology

if TYPE_CHECKING:
    from momlint.model.custom_rules.records import CustomRule
    from momlint.model.topology.load import LoadedTopology


FAMILY: Final = "topology"
#: These are no faults of a bridged topology. Its brokers serve their own clients without links (MOM203 and MOM204),
#: and ``publications`` and ``subscriptions`` can supply the ends that an entry of ``topics`` lacks (MOM201 and MOM202).
ONLY_ROUTED: Final = frozenset({"MOM201", "MOM202", "MOM203", "MOM204"})


def checks_of(topology: Topology) -> Iterator[tuple[str, Check]]:
    """Yield the code and the ``find`` function of each rule that applies to a topology."""
    for name in rule_names():
        if name.family == FAMILY and not (topology.protocol == "relay" and name.code in ONLY_ROUTED):
            yield name.code, CHECKS[name.code]


def empty_promises(
    loaded: LoadedTopology, policies: Sequence[CustomRule], enabled: Sequence[CustomRule]
) -> Iterator[Draft]:
    """Yield the findings about the requirements that check nothing, or less than their author means.

    These rules about the input run before any analyser. `enabled` has the `policies` that apply to the file.
    """
    topology = loaded.topology
    assert topology is not None
    if any(source.file not in loaded.kinds for source, _ in loaded.documents):
        from momlint.model.topology.empty_requirements import find_empty_values

        yield from find_empty_values(loaded)
    if topology.topics or topology.tolerate or topology.takeover:
        from momlint.model.topology.empty_requirements import find_empty_requirements
        from momlint.prove.exemptions import BrokerLosses

        has_configuration = loaded.configuration is not None
        yield from find_empty_requirements(
            topology,
            loaded.origins,
            BrokerLosses(topology).may_lose,
            partial(_judges_a_topic, loaded, enabled),
            has_configuration=has_configuration,
        )
    if topology.specs:
        from momlint.rules.premises import find_impossible_premises

        yield from find_impossible_premises(topology)
    if loaded.origins.wanted_labels or loaded.origins.members or topology.groups or policies:
        from momlint.rules.labels import find_misspelt_labels

        yield from find_misspelt_labels(loaded, policies, enabled)


def _judges_a_topic(loaded: LoadedTopology, policies: Sequence[CustomRule]) -> bool:
    """Return whether a ``topics-match`` rule selects a topic of a topology."""
    topic_policies = [policy for policy in policies if not policy.is_about_routes]
    if not topic_policies:
        return False
    from momlint.rules.topic_policies.check import selected_topics

    return any(selected_topics(loaded, topic_policies))


def find_isolated_broker(topology: Topology) -> Iterator[Draft]:
    """Yield one finding per broker without links, unless it is the only broker."""
    if len(topology.brokers) == 1 or "links" in topology.incomplete:
        return
    linked = {end for link in topology.links if link.tail != link.head for end in (link.tail, link.head)}
    for number, broker in enumerate(topology.brokers):
        if number not in linked:
            yield Draft(
                "MOM203",
                broker.declaration,
                phrase("isolated-broker", broker=broker.id),
                label="no message reaches it or leaves it",
                help="add a link to it, or remove it from `brokers`",
                data={"broker": broker.id},
                about=[frozenset({("broker", number)})],
            )


def find_partitioned_overlay(topology: Topology) -> Iterator[Draft]:
    """Yield one finding per connected component other than the largest, located at its first broker."""
    if "links" in topology.incomplete:
        return
    brokers = topology.brokers
    ends = ((link.tail, link.head) for link in topology.links)
    parts = [members for members in connected(range(len(brokers)), ends) if len(members) > 1]
    if len(parts) < 2:
        return
    main = max(parts, key=lambda members: (len(members), -members[0]))
    for members in parts:
        if members is main:
            continue
        names = tuple(brokers[member].id for member in members)
        yield Draft(
            "MOM204",
            brokers[members[0]].declaration,
            phrase("partitioned", names=listed(names), brokers=counted(len(main), "broker")),
            label=f"this part has {counted(len(members), 'broker')}",
            help="add a link between the parts, or describe them as two topologies",
            data={"brokers": names, "largest": len(main)},
            related=[RelatedDraft(brokers[main[0]].declaration, "a broker in the largest connected part")],
        )


def find_topic_without_publisher(topology: Topology) -> Iterator[Draft]:
    """Yield one finding per topic without publishers, unless it refers to an unknown broker (MOM104)."""
    for topic in topology.topics:
        if not (topic.publishers or topic.incomplete):
            yield Draft(
                "MOM202",
                topic.place.key,
                phrase("no-publisher", topic=topic.name),
                label="its subscribers never receive anything",
                help=_publisher_advice(topic.filter, topology.key_syntax),
                data={"topic": topic.name},
            )


def _publisher_advice(key: str, syntax: KeySyntax) -> str:
    advice = "list the brokers that publish under `publishers`, or remove the topic"
    if has_wildcards(key, syntax):
        return f"this filter covers no topic with a publisher; correct it, {advice}"
    if other := next((other for other in WRITTEN_SYNTAXES if has_wildcards(key, other)), None):
        return f"if the key is a filter, set its syntax, such as `routing: {{syntax: {other}}}`; otherwise {advice}"
    return advice


def find_topic_without_subscriber(topology: Topology) -> Iterator[Draft]:
    """Yield one finding per topic without subscribers, unless it refers to an unknown broker (MOM104)."""
    for topic in topology.topics:
        if not (topic.subscribers or topic.incomplete or topic.wildcard_subscribers):
            yield Draft(
                "MOM201",
                topic.place.key,
                phrase("no-subscriber", topic=topic.name),
                label="messages on this topic are never received",
                help="list the brokers that subscribe under `subscribers`, or remove the topic",
                data={"topic": topic.name},
            )


#: The function that finds the violations of each rule.
CHECKS: Final[Mapping[str, Check]] = {
    "MOM201": find_topic_without_subscriber,
    "MOM202": find_topic_without_publisher,
    "MOM203": find_isolated_broker,
    "MOM204": find_partitioned_overlay,
}
