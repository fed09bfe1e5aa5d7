"""Decides whether a broker's topic audit drops the second copy of a message.

A subscription has an audit if a ``policyEntry`` applies to its topic, unless the entry sets ``enableAudit="false"``.
This includes the subscriptions of network connectors. Confirmed on ActiveMQ 5.17.2.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from momlint.model.network.topics import EVERYTHING, TooMany, Words, covered, meet, shared
from momlint.readers.products.activemq.config import ActiveMqConfig, attribute
from momlint.readers.products.activemq.model import Audit, pattern_of
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.template_variables import unknown_names


def read_audits(config: ActiveMqConfig, broker: XmlElement) -> Iterator[Audit]:
    """Yield the audit setting of each policy entry for topics. An unknown value counts as disabled."""
    defaults = [entry for parent in broker.all("defaultEntry") for entry in parent.children]
    for entry in broker.all("policyEntry"):
        is_enabled = attribute(entry, "enableAudit", "true").lower() in config.true
        names = [attribute(entry, "topic"), *(attribute(topic, "physicalName") for topic in entry.all("topic"))]
        if any(entry is default for default in defaults):
            yield Audit(EVERYTHING, is_enabled, is_default=True)
        elif not unknown_names(" ".join(names)):
            yield from (Audit(pattern_of(name), is_enabled) for part in names for name in part.split(",") if name)
        elif not is_enabled:
            yield Audit(EVERYTHING, is_enabled)


def is_audited(audits: Sequence[Audit], carried: Iterable[Words], wanted: Sequence[Words]) -> bool:
    """Return whether the audit covers every topic that is both `carried` and subscribed to (`wanted`)."""
    try:
        topics = [both for pattern in carried for other in wanted for both in shared(pattern, other)]
        return bool(topics) and all(_covers(audits, pattern) for pattern in topics)
    except TooMany:
        return False


def _covers(audits: Sequence[Audit], pattern: Words) -> bool:
    """Return whether an entry enables the audit for a pattern, and no closer entry disables it."""
    disabled = [audit.pattern for audit in audits if not (audit.is_enabled or audit.is_default)]
    disabled = [other for other in disabled if meet([pattern], [other])]
    return any(
        covered(pattern, [audit.pattern]) and all(_is_closer(audit.pattern, other) for other in disabled)
        for audit in audits
        if audit.is_enabled
    )


def _is_closer(pattern: Words, other: Words) -> bool:
    return pattern != other and covered(pattern, [other])
