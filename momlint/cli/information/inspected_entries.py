"""Sums up each written entry of a topology file, for ``momlint inspect``."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from momlint.base.columns import aligned
from momlint.base.phrasing import counted, joined, listed
from momlint.findings import Place
from momlint.model.topology import LoadedTopology, Topic
from momlint.model.topology.written_entries import WrittenEntry, server_entries, topic_label, written_entries
from momlint.report.counts import PRODUCT_WORDS
from momlint.rules.guarantees import counted_links

_VALUES_SHOWN = 6
#: Up to this many brokers with the fewest links are named.
_OUTLIERS_SHOWN = 3


class EntrySummary:
    """The entries of one topology."""

    def __init__(self, loaded: LoadedTopology) -> None:
        assert loaded.topology is not None
        self._loaded, self._topology = loaded, loaded.topology
        self._entries, self._servers = server_entries(loaded)
        self._links = counted_links(self._topology)
        members = (member for cluster in self._topology.clusters for member in cluster.members)
        self._controllers = {member.name for member in members if member.holds_nothing}
        #: The first entry that has a server of each broker. A cluster is one broker, which has the links.
        self._entry_of: dict[int, WrittenEntry] = {}
        for entry in self._entries:
            for broker in self._brokers_of(entry):
                self._entry_of.setdefault(broker, entry)

    @property
    def server_count(self) -> str:
        """Count all servers, in the words of ``check``."""
        return self._counted(range(len(self._servers)))

    @property
    def link_count(self) -> str:
        """Count all links as ``check`` does."""
        return counted(len(self._links), "link")

    def lines(self) -> Iterator[str]:
        """Yield a table each for the brokers, the links and the topics."""
        yield from self._broker_lines()
        yield from self._link_lines()
        if self._topology.topics:
            yield from self._topic_lines()

    def _broker_lines(self) -> Iterator[str]:
        yield f"  {self.server_count}"
        degrees = self._degrees(self._links)
        rows = []
        for entry in self._entries:
            size = self._counted(entry.members)
            rows.append((entry.label, self._location(entry.place), size, self._links_each(entry, degrees)))
        for entry, heading in zip(self._entries, aligned(rows), strict=True):
            yield f"    {heading}"
            if variables := entry.variables():
                yield "      " + "; ".join(f"{name}: {_values(values)}" for name, values in variables.items())

    def _counted(self, servers: Iterable[int]) -> str:
        """Count some servers by their nouns, as in "6 brokers and 3 controllers"."""
        product_noun = PRODUCT_WORDS.get(self._topology.product or "", ("", "broker"))[1]
        nouns: Counter[str] = Counter()
        for server in servers:
            name, broker = self._servers[server]
            if self._topology.brokers[broker].external:
                nouns["external broker"] += 1
            else:
                nouns["controller" if name in self._controllers else product_noun] += 1
        return joined([counted(number, noun) for noun, number in nouns.items()]) or counted(0, product_noun)

    def _brokers_of(self, entry: WrittenEntry) -> list[int]:
        return [*dict.fromkeys(self._servers[server][1] for server in entry.members)]

    def _link_lines(self) -> Iterator[str]:
        yield f"  {self.link_count}"
        entries = written_entries(self._loaded).links
        links = [[link for link in entry.members if link in self._links] for entry in entries]
        rows = []
        for entry, members in zip(entries, links, strict=True):
            rows.append((entry.label, self._location(entry.place), counted(len(members), "link")))
        for members, heading in zip(links, aligned(rows), strict=True):
            yield f"    {heading}"
            if len(members) > 1:
                degrees = self._degrees(members)
                ends = {self._entry_of[broker].place: self._entry_of[broker] for broker in degrees}
                clauses = [f"{end.label}: {self._links_each(end, degrees)}" for end in ends.values()]
                if len(clauses) > _VALUES_SHOWN:
                    clauses[_VALUES_SHOWN:] = [f"and {len(clauses) - _VALUES_SHOWN:,} more"]
                yield "      " + "; ".join(clauses)

    def _topic_lines(self) -> Iterator[str]:
        yield f"  {counted(len(self._topology.topics), 'requirement')}"
        by_entry: dict[Place, list[Topic]] = {}
        for topic in self._topology.topics:
            by_entry.setdefault(self._loaded.origins.written(topic.place), []).append(topic)
        rows = []
        for place, topics in by_entry.items():
            label = topic_label(place, topics[0].name)
            counts = [counted(sum(topic.routes for topic in topics), "route")]
            if len(topics) > 1:
                counts.insert(0, counted(len(topics), "requirement"))
            if forbidden := sum(topic.forbidden_routes for topic in topics):
                counts.append(counted(forbidden, "forbidden route"))
            rows.append((label, self._location(place), ", ".join(counts)))
        yield from (f"    {line}" for line in aligned(rows))

    def _degrees(self, links: Iterable[int]) -> Counter[int]:
        """Count those of some links that end at each broker."""
        degrees: Counter[int] = Counter()
        for index in links:
            link = self._topology.links[index]
            degrees.update((link.tail, link.head))
        return degrees

    def _links_each(self, entry: WrittenEntry, degrees: Counter[int]) -> str:
        """Say how many links the brokers of an entry have, and name the few that have fewer than the rest."""
        brokers = {self._topology.brokers[broker].id: degrees[broker] for broker in self._brokers_of(entry)}
        noun, scope = "broker", " each" if len(brokers) > 1 else ""
        if all(name in self._loaded.origins.members for name in brokers):
            noun, scope = "cluster", " at each cluster" if len(brokers) > 1 else " at the cluster"
        fewest, most = min(brokers.values()), max(brokers.values())
        if not most and noun == "cluster":
            return ""
        if fewest == most:
            return counted(most, "link") + scope
        outliers = [name for name, degree in brokers.items() if degree == fewest]
        named = listed(outliers, plain=True) if len(outliers) <= _OUTLIERS_SHOWN else counted(len(outliers), noun)
        return f"{fewest:,} to {counted(most, 'link')}{scope} ({fewest:,} at {named})"

    def _location(self, place: Place) -> str:
        file, span, _ = self._loaded.locate_entry(place.key)
        return f"{file}:{span.start.line}"


def _values(values: Sequence[str]) -> str:
    """List the values of a variable, with a range for three or more consecutive numbers."""
    runs: list[list[str]] = []
    for value in values:
        if runs and _follows(value, runs[-1][-1]):
            runs[-1].append(value)
        else:
            runs.append([value])
    words: list[str] = []
    for run in runs:
        words += [f"{run[0]}..{run[-1]}"] if len(run) > 2 else run
    if len(words) > _VALUES_SHOWN:
        return f"{', '.join(words[:_VALUES_SHOWN])}, … ({len(values):,} values)"
    return ", ".join(words)


def _follows(value: str, previous: str) -> bool:
    is_number = previous.isdecimal() and len(previous) < 20  # `int` refuses a very long text.
    return is_number and value == str(int(previous) + 1).zfill(len(previous))
