"""Relaxes a target of ``takeover`` that lacks the earlier messages, towards the brokers that get them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

from momlint.lint.causes.editing import as_yaml, scalars_in
from momlint.lint.causes.relaxations.form import Rated, Relaxation, Tier
from momlint.model.topology.written_nodes import written_values
from momlint.source.nodes import MappingNode

if TYPE_CHECKING:
    from momlint.findings import Finding
    from momlint.lint.causes.symptoms import Estate

_MAX_TARGETS: Final = 2


def is_empty_standby(finding: Finding) -> bool:
    """Return whether a finding reports that a failover target lacks the messages of a durable topic."""
    return finding.reason == "empty-standby"


def relaxations(estate: Estate, findings: Sequence[Finding]) -> Iterator[Relaxation]:
    """Replace the standby of the first such finding with each broker to which the publisher has a link."""
    finding = next(filter(is_empty_standby, findings), None)
    if finding is None or finding.witness is None or finding.witness.source not in estate.graph.numbers:
        return
    standby = finding.data["standby"]
    source = estate.graph.numbers[finding.witness.source]
    receivers = dict.fromkeys(estate.names[broker] for broker, _ in estate.graph.outward[source])
    cited = {(place.file, place.span.start.line) for place in finding.related}
    cited.add((finding.file, finding.span.start.line))
    for takeover in written_values(estate.loaded, "failures", "takeover"):
        rated = Rated(estate.files, takeover, rating=1.0)
        if not isinstance(takeover.node, MappingNode):
            continue
        for entry in takeover.node.entries:
            if (takeover.file, entry.key.span.start.line) not in cited:
                continue
            others = [name for name in receivers if name not in (standby, entry.key.text)]
            for target in scalars_in(entry.value):
                if target.text == standby:
                    for other in others[:_MAX_TARGETS]:
                        yield rated.replacing(Tier.CONCESSION, target, as_yaml(other))
