"""Makes an error of the warning about a mirror that may not add partitions, if a change adds some to its source.

The Kafka reader reports that error itself if the files declare the partitions of the mirrored topic.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from momlint.checking.results import FileResult
from momlint.deployments.changes.regressions.revisions import Contents, Revisions
from momlint.findings import Finding, Severity
from momlint.readers.products.kafka.membership import is_server
from momlint.readers.products.kafka.mirrors.target_rights import topics_matching
from momlint.readers.products.kafka.model.partitions import partitions_of
from momlint.readers.products.kafka.model.servers import KafkaServer


def raise_stalled_mirrors(revisions: Revisions, results: Sequence[FileResult]) -> None:
    """Raise the severity of such findings in the `results` of the work tree."""
    units = {(unit.name, unit.files): unit for unit in revisions.new.units}
    for result in results:
        unit = units.get((result.name, result.inputs))
        if unit is None or (predecessor := revisions.predecessor(unit)) is None:
            continue
        for position, finding in enumerate(result.findings):
            if finding.reason != "mirror-cannot-add-partitions":
                continue
            if topic := _enlarged_topic(finding, revisions.old.contents(predecessor), revisions.new.contents(unit)):
                help_ = f"this change adds partitions to `{topic}`; {finding.help}"
                result.findings[position] = replace(finding, severity=Severity.ERROR, help=help_)


def _enlarged_topic(finding: Finding, old: Contents, new: Contents) -> str | None:
    """Return a topic of the finding's mirror that gains partitions, and whose copy does not."""
    source, globs = str(finding.data["source"]), finding.data["topics"]
    assert isinstance(globs, tuple)
    before, after = _partitions(old, source), _partitions(new, source)
    copies = _partitions(new, str(finding.data["broker"]))
    for topic in (topic for glob in globs for topic in topics_matching(glob, after)):
        if before.get(topic, after[topic]) < after[topic] and f"{finding.data['prefix']}{topic}" not in copies:
            return topic
    return None


def _partitions(contents: Contents, cluster: str) -> Mapping[str, int]:
    """Return the known numbers of partitions at a cluster, by topic."""
    servers = []
    for part in contents.opened.joined.values():
        own = (broker for broker in part.network.brokers.values() if part.network.peers.name(broker.id) == cluster)
        servers += [broker.settings_as(KafkaServer) for broker in own if is_server(broker)]
    return {topic: count.number for topic, count in partitions_of(servers).items() if count.number is not None}
