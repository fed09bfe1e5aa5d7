"""Reports a mirror whose user may write its topics at the target, but may not create or enlarge them (MOM830).

MirrorMaker writes each record to the partition that has the same number as in the source. So it creates each mirrored
topic, which needs ``Create``, and adds the partitions that the source gains, which needs ``Alter``. Without them, its
task waits for the missing partition, although the connector is still running.

The files can do both jobs instead, by declaring the mirrored topic with enough partitions.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Data, Problem, Related
from momlint.model.network.model import Filter, Route
from momlint.readers.checks.certainty import graded
from momlint.readers.products.kafka.mirrors.flows import acl_overlap, glob_covers, glob_of
from momlint.readers.products.kafka.model.acls import ALTER, CREATE, WRITE, Acl, AclIndex, is_unknown, need_of
from momlint.readers.products.kafka.model.servers import ServerSetting


class DeclaredPartitions(NamedTuple):
    """The partitions of each topic that the files declare at a cluster."""

    cluster: str
    counts: Mapping[str, ServerSetting]


def topics_matching(glob: str, topics: Mapping[str, object]) -> list[str]:
    """Return the names that match a glob."""
    if "*" not in glob and "?" not in glob:
        return [glob] if glob in topics else []
    return [name for name in topics if glob_covers(glob, name)]


class TargetRights:
    """The `acls` of a route's user at its target. `doubt` says why the user may have further rights."""

    def __init__(
        self, route: Route, acls: Sequence[Acl], source: DeclaredPartitions, target: DeclaredPartitions, doubt: str
    ) -> None:
        self._route, self._acls, self._doubt = route, acls, doubt
        self._source, self._target = source, target
        self._index = AclIndex(acls)

    def problems(self) -> Iterator[Problem]:
        """Yield at most one problem for each missing operation. A topic without ``Write`` has another finding."""
        listed = (entry for entry in self._route.filters if not entry.denied and not entry.is_built_in)
        written = [entry for entry in listed if self._granting(entry, WRITE)]
        uncreatable = [entry for entry in written if self._lacks_creator(entry)]
        if uncreatable:
            yield self._uncreatable(uncreatable)
        fixed = [entry for entry in written if not self._granting(entry, ALTER) and not self._lacks_creator(entry)]
        if fixed:
            yield self._too_small(fixed) or self._fixed(fixed)

    def _granting(self, entry: Filter, operation: str) -> Acl | None:
        """Return an ACL that may allow an operation on some topic of a filter, unless another denies it on all."""
        glob = _mirrors_of(entry)
        acls: Iterable[Acl] = self._acls if "*" in glob or "?" in glob else self._index.matching("topic", glob)
        granting = None
        for acl in acls:
            if acl.kind not in ("topic", None) or not acl.includes(operation):
                continue
            if not acl.allows and acl.is_certain and acl.glob and glob_covers(acl.glob, glob):
                return None
            if acl.allows and (acl.glob is None or acl_overlap(acl.glob, glob)):
                granting = granting or acl
        return granting

    def _lacks_creator(self, entry: Filter) -> bool:
        are_topics_elsewhere = not (self._source.counts or self._target.counts)
        if are_topics_elsewhere or self._may_create_any or self._granting(entry, CREATE):
            return False
        return not topics_matching(_mirrors_of(entry), self._target.counts)

    @cached_property
    def _may_create_any(self) -> bool:
        """Return whether the user has ``Create`` on the cluster, or the files declare a topic of an unknown name."""
        on_cluster = self._index.matching("cluster", "kafka-cluster")
        return any(acl.allows and acl.includes(CREATE) for acl in on_cluster) or any(
            map(is_unknown, self._target.counts)
        )

    def _uncreatable(self, entries: Sequence[Filter]) -> Problem:
        name = _mirrors_of(entries[0])
        message = phrase("mirror-cannot-create", broker=self._target.cluster, name=name)
        advice = f"{_advice(CREATE, entries)}, or declare the topic"
        return graded(self._problem(entries[0], message, advice, {}), "something outside these files creates it")

    def _fixed(self, entries: Sequence[Filter]) -> Problem:
        """Return the warning. Its data lets ``check --base`` find the topics that a change enlarges."""
        message = phrase("mirror-cannot-add-partitions", broker=self._target.cluster, name=_mirrors_of(entries[0]))
        advice = f"{_advice(ALTER, entries)}, or always add the partitions at `{self._target.cluster}` first"
        topics = tuple(glob_of(entry.pattern) for entry in entries)
        data: Data = {"source": self._source.cluster, "topics": topics, "prefix": entries[0].add}
        return self._problem(entries[0], message, advice, data)

    def _too_small(self, entries: Sequence[Filter]) -> Problem | None:
        """Return the error for the first topic that already has more partitions than its declared mirror."""
        for entry in entries:
            for topic in topics_matching(glob_of(entry.pattern), self._source.counts):
                name = entry.add + topic
                wanted, found = self._source.counts[topic], self._target.counts.get(name)
                if found is None or found.number is None or (wanted.number or 0) <= found.number:
                    continue
                if not self._is_carried(topic):
                    continue
                broker = self._target.cluster
                message = phrase("mirror-lacks-partitions", broker=broker, name=name)
                advice = f"give `{name}` {wanted.number} partitions, or {_advice(ALTER, [entry])}"
                related = Related(*wanted.location, "the source's partitions"), Related(*found.location, "the mirror's")
                return graded(self._problem(entry, message, advice, {}, related), self._doubt)
        return None

    def _is_carried(self, topic: str) -> bool:
        """Return whether the first filter that may match a topic certainly passes it."""
        first = next(entry for entry in self._route.filters if glob_covers(glob_of(entry.pattern), topic))
        return not first.denied and glob_covers(first.pattern, topic)

    def _problem(
        self, entry: Filter, message: str, advice: str, data: Data, related: tuple[Related, ...] = ()
    ) -> Problem:
        """Return a problem at the ACL that lets the user write the topics of a filter."""
        acl = self._granting(entry, WRITE)
        assert acl is not None
        file, span = acl.location
        return Problem(
            "MOM830",
            span,
            message,
            advice,
            related=related,
            file=file,
            label="lacks an operation",
            data={"broker": self._target.cluster, **data},
        )


def _mirrors_of(entry: Filter) -> str:
    """Return a glob for the names that the topics of a filter have at the target."""
    return entry.add + glob_of(entry.pattern)


def _advice(operation: str, entries: Sequence[Filter]) -> str:
    advice = need_of(operation, "topic", _mirrors_of(entries[0])).advice
    return advice if len(entries) == 1 else f"{advice} and on the mirror's other topics"
