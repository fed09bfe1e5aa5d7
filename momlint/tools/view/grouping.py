"""Find groups of similar edge brokers, which a diagram without an overview draws as one box."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from momlint.tools.view.diagram import Picture

#: Only topologies with more than `FEW_BROKERS` brokers have groups. A group has at least `_SMALLEST` members.
FEW_BROKERS, _SMALLEST = 20, 8
#: An edge broker has at most this many neighbours, such as a hub and its standby.
_MAX_NEIGHBOURS = 2
#: A diagram with more sites draws no frames around them.
_MAX_SITES = 20
_WORD = re.compile(r"(\d+|[^\W\d_]+)")


def groups(picture: Picture) -> tuple[list[list[int]], list[list[int]]]:
    """Partition the broker indices and the link indices into the lists that are drawn as one element.

    Brokers are similar if they have the same neighbours, site, faults and filters. Numbers and the words of a broker's
    own name may differ between filters.
    """
    attached: list[list[int]] = [[] for _ in picture.brokers]
    for number, link in enumerate(picture.links):
        attached[link.tail].append(number)
        attached[link.head].append(number)
    similar: dict[object, list[int]] = {}
    sites = framed_sites(picture)
    candidates = picture.brokers if len(picture.brokers) > FEW_BROKERS else []
    for number, broker in enumerate(candidates):
        keys = {link: _link_key(picture, link, number) for link in attached[number]}
        neighbours = {key[0] for link, key in keys.items() if picture.links[link].kind != "standby"}
        # A standby hub has only standby links, but is no edge broker.
        if len(neighbours or {key[0] for key in keys.values()}) <= _MAX_NEIGHBOURS:
            attached[number].sort(key=keys.__getitem__)
            site = broker.site if broker.site in sites else ""
            signature = (broker.external, broker.fault, broker.noun, broker.shape, site, *sorted(keys.values()))
            similar.setdefault(signature, []).append(number)
    brokers = [members for members in similar.values() if len(members) >= _SMALLEST]
    # The links of each member are sorted by their key, so the links at one position correspond.
    links = [
        sorted(same) for members in brokers for same in zip(*(attached[member] for member in members), strict=True)
    ]
    lines = _with_opposites(picture, _with_singles(links, len(picture.links)))
    return _with_singles(brokers, len(picture.brokers)), lines


def _with_opposites(picture: Picture, lines: Sequence[list[int]]) -> list[list[int]]:
    """Join each line of one-way links between brokers with a line that mirrors it."""
    joined: list[list[int]] = []
    waiting: dict[object, list[int]] = {}
    for line in lines:
        links = [picture.links[number] for number in line]
        first = links[0]
        ends = picture.brokers[first.tail], picture.brokers[first.head]
        is_between_brokers = all(end.shape in ("broker", "member") for end in ends)
        # A loop between two brokers is clearer with a line for each direction.
        if not first.one_way or not is_between_brokers or first.fault == "fault":
            joined.append(line)
            continue
        filters = "\n".join(first.filters)
        if len(line) == 1:  # A mirror adds the name of its source.
            filters = filters.replace(f"→ {ends[0].id}.", "→ ….")
        traits = first.kind, first.connection, first.fault, first.latency, filters
        opposite = waiting.pop((traits, frozenset((link.head, link.tail) for link in links)), None)
        if opposite is None:
            joined.append([*line])
            waiting[traits, frozenset((link.tail, link.head) for link in links)] = joined[-1]
        else:
            opposite += line
    return joined


def framed_sites(picture: Picture) -> set[str]:
    """Return the sites that get a frame: all of them, unless they are many."""
    sites = {broker.site for broker in picture.brokers} - {""}
    return sites if len(sites) <= _MAX_SITES else set()


def common_text(texts: Sequence[str]) -> str:
    """Merge similar texts, with an ellipsis for each word or number that differs."""
    split = [_WORD.split(text) for text in texts]
    merged = "".join(parts[0] if len(set(parts)) == 1 else "…" for parts in zip(*split, strict=False))
    return re.sub("…+", "…", merged if len(set(map(len, split))) == 1 else merged + "…")


def filter_shape(text: str, names: str) -> str:
    """Replace the numbers in a filter, and the words that occur in the `names` of some brokers, with an ellipsis."""
    name_words = set(_WORD.findall(names))
    return _WORD.sub(lambda word: "…" if word[0].isdigit() or word[0] in name_words else word[0], text)


def _link_key(picture: Picture, number: int, broker: int) -> tuple[int, bool, bool, str, str, str]:
    """Return the properties that links must share to be drawn as one, starting with the neighbouring broker."""
    link = picture.links[number]
    filters = filter_shape("\n".join(link.filters), picture.brokers[broker].id)
    filters += link.connection
    outgoing = link.tail == broker
    return link.head if outgoing else link.tail, link.one_way, link.one_way and outgoing, link.fault, link.kind, filters


def _with_singles(partition: list[list[int]], count: int) -> list[list[int]]:
    """Add a group of its own for each ungrouped broker or link."""
    grouped = {index for members in partition for index in members}
    return sorted([*partition, *([index] for index in range(count) if index not in grouped)])
