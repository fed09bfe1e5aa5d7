"""Converts the ``neighbours`` of brokers to links, and reports where the two forms disagree.

A broker's list names every broker to which it has a two-way link. An entry of ``links`` may repeat such a link, to give
it attributes.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import count

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.sections.link_model import LinkEntry
from momlint.model.topology.short_forms.broker_lists import broker_lists, broker_names, declare_section, first_free_link
from momlint.model.topology.short_forms.origins import Origins
from momlint.model.topology.validation.validate import ValidatedDocument
from momlint.source import Document


class NeighbourExpander:
    """Adds the links of ``neighbours`` to the validated `documents`. `trees` are the same documents as written."""

    def __init__(self, documents: Sequence[ValidatedDocument], trees: Sequence[Document], origins: Origins) -> None:
        self._documents = documents
        self._trees = trees
        self._origins = origins
        self._lists = broker_lists(documents, "neighbours")
        self._brokers = broker_names(documents)
        # The link that carries messages in each direction, by (source, target).
        self._directions: dict[tuple[str, str], Place] = {}
        self._free_indices: dict[int, Iterator[int]] = {}

    def expand(self) -> None:
        """Add each link once, at the first broker that lists it."""
        if not self._lists:
            return
        self._read_links()
        for broker, neighbours in self._lists.items():
            for neighbour, (place, *repeats) in neighbours.items.items():
                forth, back = self._directions.get((broker, neighbour)), self._directions.get((neighbour, broker))
                existing = forth or back
                if existing is None:
                    self._add_link(broker, neighbour, place)
                    self._record_two_way(broker, neighbour, place)
                elif not (forth and back):
                    self._report_one_way(broker, neighbour, place, existing)
                for repeat in repeats:
                    self._add_link(broker, neighbour, repeat)  # Resolution reports it as a duplicate link.

    def _read_links(self) -> None:
        for number, checked in enumerate(self._documents):
            links = (checked.model and checked.model.links) or []
            for index, link in zip(checked.kept.get(("links",), range(len(links))), links, strict=False):
                place = Place(number, ("links", index))
                if link.between:
                    self._record_two_way(link.between[0], link.between[1], place)
                else:
                    self._directions[link.source, link.target] = place

    def _record_two_way(self, tail: str, head: str, place: Place) -> None:
        """Record the two-way link at `place`, and report it if the ``neighbours`` of an end omit it."""
        self._directions[tail, head] = self._directions[head, tail] = place
        omissions = [(end, other) for end, other in ((tail, head), (head, tail)) if self._omits(end, other)]
        if not omissions:
            return
        broker, neighbour = omissions[0]
        message = phrase("neighbour-omitted", broker=broker, neighbour=neighbour)
        additions = " and ".join(f"`{other}` to the `neighbours` of `{end}`" for end, other in omissions)
        related = [RelatedDraft(self._lists[end].place, f"`{other}` is missing here") for end, other in omissions]
        self._report(Draft("MOM102", place, message, f"add {additions}, or remove this entry", related=related))

    def _omits(self, broker: str, neighbour: str) -> bool:
        """Return whether a broker's list lacks a neighbour. An invalid or unknown name may be meant for it."""
        listed = self._lists.get(broker)
        if listed is None or neighbour in listed.items or neighbour == broker:
            return False
        return listed.is_whole and all(name in self._brokers for name in (neighbour, *listed.items))

    def _report_one_way(self, broker: str, neighbour: str, place: Place, link: Place) -> None:
        message = phrase("one-way-neighbours", broker=broker, neighbour=neighbour)
        help_ = "write the link with `between`, or remove the brokers from each other's `neighbours`"
        related = [RelatedDraft(place, "this declares a two-way link")]
        self._report(Draft("MOM102", link, message, help_, related=related))
        # The list of the other broker must not cause a second finding.
        self._directions[broker, neighbour] = self._directions[neighbour, broker] = link

    def _report(self, draft: Draft) -> None:
        checked = self._documents[draft.place.document]
        checked.drafts.append(draft)
        checked.incomplete.add("links")

    def _add_link(self, broker: str, neighbour: str, place: Place) -> None:
        """Append a link to the document of `place`. Its index follows those of all written links, valid or not."""
        checked = self._documents[place.document]
        assert checked.model is not None
        declare_section(checked, "links", place, self._origins)
        links = checked.model.links = checked.model.links or []
        if ("links",) not in checked.kept:
            checked.kept["links",] = list(range(len(links)))
        if place.document not in self._free_indices:
            self._free_indices[place.document] = count(first_free_link(checked, self._trees[place.document]))
        index = next(self._free_indices[place.document])
        checked.kept["links",].append(index)
        links.append(LinkEntry.model_validate({"between": [broker, neighbour]}))
        self._origins.add(Place(place.document, ("links", index)), place)
