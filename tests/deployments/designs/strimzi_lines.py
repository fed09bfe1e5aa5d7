"""Judges the deletions in Strimzi's resources that give no finding, by the kind of their line.

The kind of a line is its resource and the path of its first field, as in `KafkaTopic spec.replicas`. The reasons are
model-labelled, from the resource definitions and the source of Strimzi 1.4, and from Kafka's source. Many of these
lines have a finding in other designs: those in which the proof needs them.
"""

import re
from functools import lru_cache

import yaml

FINDING = "finding"
#: The design's promises hold without the line.
HARMLESS = "harmless"
#: The verdict lists the setting, or assumes what the line ensured.
CONDITION = "a condition of the verdict"
UNJUDGED = "unjudged"

_ACL = r"KafkaUser spec\.authorization\.acls\[\]: - "
_MIRROR = r"KafkaMirrorMaker2 spec\.mirrors\[\]\."

#: Each pattern matches the start of `KIND: LINE`. The first match counts.
_JUDGEMENTS = {
    HARMLESS: {
        r"Kustomization (apiVersion|kind):": "Kustomize has defaults for both",
        r"Kustomization namespace:": "all resources of the site go to the current namespace",
        r"other: - \{op: replace, path: /spec/storage/size": "the overlay repeats the size of the base",
        r"Kafka(MirrorMaker2)? spec(\.kafka)?\.version:": "the operator runs its latest Kafka",
        r"Kafka spec\.(cluster|clients)Ca:": "the certificates last a year, and no promise covers their renewal",
        r"Kafka spec\.kafka\.rack:": "the proof holds for any placement of the replicas",
        r"Kafka spec\.kafka\.listeners\[\]:": "the other listener has the same login, and a design names no port",
        r"Kafka \S+\.delete\.topic\.enable:": "it only guards against a later change, which `--base` reports",
        r"Kafka \S+\.auto\.create\.topics\.enable: \S+ true": "it is Kafka's default",
        r"Kafka \S+\.(default\.replication\.factor|min\.insync\.replicas): \S+ 1$": "it is Kafka's default",
        r"Kafka \S+\.num\.partitions:": "no required topic is created from it at a publisher's cluster",
        r"KafkaNodePool metadata\.annotations:": "the operator takes the lowest free node id",
        r"KafkaTopic spec\.(partitions|replicas):": "the topic takes the brokers' default, which the proof reads",
        r"KafkaTopic spec\.config\.": "the topic takes the brokers' default, which the proof reads",
        r"KafkaTopic spec\.topicName:": "the mirror or the brokers create the topic, with numbers that the proof reads",
        rf'{_MIRROR}topicsPattern: \S+ "\.\*"': "it is MirrorMaker's default",
        rf"{_MIRROR}\S+\.sync\.topic\.acls\.enabled:": "the mirror's user may not read ACLs, so it copies none",
        rf"{_MIRROR}\S+\.sync\.topic\.configs\.enabled:": "the proof reads the settings that the mirror then copies",
        rf"{_MIRROR}\S+\.(offset-syncs|checkpoints)\.topic\.": "no promise covers the translation of offsets",
        r"KafkaMirrorMaker2 \S+\.storage\.replication\.factor: \S+ 3$": "it is the default of Kafka Connect",
        r"KafkaMirrorMaker2 \S+\.scheduled\.rebalance\.": "a flow resumes five minutes later, and loses no record",
        rf"{_ACL}\{{type: deny": "it denies more than a design promises; the mirror's filter keeps a `never`",
        rf"{_ACL}.*type: transactionalId": "no promise covers transactions",
        rf'{_ACL}.*type: group, name: "\*"}}, operations: \[All\]': "no entry has a subscriber at this cluster",
        rf"{_ACL}.*(\[Describe\]|checkpoints\.internal|mm2-offset-syncs)": "only the translation of offsets needs it",
        rf"{_ACL}.*name: heartbeats": "Strimzi runs no connector for heartbeats",
    },
    CONDITION: {
        r"Kafka \S+\.auto\.create\.topics\.enable:": "the topics must exist before their clients",
        r"Kafka \S+\.(share\.coordinator|transaction)\.state\.": "only share groups or transactions need it",
        rf"{_MIRROR}sourceConnector\.config\.(replication\.factor|refresh\.)": "it is listed if the proof needs it",
        rf"{_MIRROR}\w+\.autoRestart:": "a link is assumed to run; without this, a person restarts a failed task",
        r"KafkaMirrorMaker2 \S+\.trustedCertificates: .*-login": "a link is assumed to connect to an external cluster",
        r"KafkaMirrorMaker2 \S+\.matchLabels:": "the workers are assumed to be in several places",
    },
}


def judgement_of(text, line):
    """Return the judgement of the deletion of a file's line, by its number."""
    described = f"{line_kinds(text).get(line, 'other')}: {text.splitlines()[line - 1].strip()}"
    for judgement, reasons in _JUDGEMENTS.items():
        if any(re.match(pattern, described) for pattern in reasons):
            return judgement
    # A cluster that neither declares nor creates a topic is on no route.
    is_idle = "auto.create.topics.enable: false" in text and "kind: KafkaTopic" not in text
    return HARMLESS if is_idle else UNJUDGED


@lru_cache(maxsize=8)
def line_kinds(text):
    """Return the kind of each line of a file, by its number: the resource and the path of the line's first field."""
    kinds = {}
    for root in yaml.compose_all(text, yaml.CSafeLoader):
        resource = next(value.value for key, value in root.value if key.value == "kind")
        for line, path in _paths(root, ""):
            kinds.setdefault(line + 1, f"{resource} {path}")
    return kinds


def _paths(node, path):
    """Yield the index of the line and the path of each key and item, in the order of the text."""
    if isinstance(node, yaml.MappingNode):
        for key, value in node.value:
            below = f"{path}.{key.value}".lstrip(".")
            yield key.start_mark.line, below
            yield from _paths(value, below)
    elif isinstance(node, yaml.SequenceNode):
        for item in node.value:
            yield item.start_mark.line, f"{path}[]"
            yield from _paths(item, f"{path}[]")
