"""Holds the documents of a topology and the findings that all resolution steps share."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, TypeVar

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.short_forms.origins import Origins
from momlint.model.topology.spellings import section_name
from momlint.model.topology.validation.validate import SECTIONS, WITHOUT_BROKERS, Path, ValidatedDocument

if TYPE_CHECKING:
    from momlint.model.topology.model import TopologyFile

T = TypeVar("T")

#: The maximum number of related locations in a finding.
MAX_RELATED = 20


class ResolutionContext:
    """The validated documents of one topology, with the findings collected so far.

    `models` pairs each usable document with its number. `incomplete` names the sections that lack an invalid entry.
    `lost` names those that could not be read at all, so that names which they might declare are not reported as
    unknown. `section_places` locates the first occurrence of each section.
    """

    def __init__(
        self, documents: Sequence[ValidatedDocument], lost: Iterable[str], origins: Origins, written: int
    ) -> None:
        #: The number of the documents from topology files. The later ones come from broker configuration.
        self.written = written
        self.origins = origins
        self.documents = documents
        self.models: list[tuple[int, TopologyFile]] = [
            (number, checked.model) for number, checked in enumerate(documents) if checked.model is not None
        ]
        self.is_design = any(model.design for _, model in self.models)
        self.lost = set(lost).union(*(checked.lost for checked in documents))
        self.incomplete = set(self.lost).union(*(checked.incomplete for checked in documents))
        self.drafts: list[Draft] = []
        self.section_places: dict[str, Place] = {}
        #: The ``kind`` and ``version`` entries of brokers without configuration that the product gives a meaning.
        self.judged_kinds: set[Place] = set()
        #: Whether the ``kind`` of a link has a finding that asks for another ``routing`` section.
        self.lacks_product = False
        self._locate_sections()

    def _locate_sections(self) -> None:
        for number, checked in enumerate(self.documents):
            for written in checked.order:
                section = section_name(written)
                if section not in self.section_places and (section in SECTIONS or section in WITHOUT_BROKERS):
                    self.section_places[section] = Place(number, tuple(written.split(".")), "key")

    @property
    def product(self) -> str | None:
        """Return the first ``routing.product``."""
        products = (model.routing.product for _, model in self.models if model.routing)
        return next(filter(None, products), None)

    def report_duplicate(self, what: str, place: Place, first: Place) -> None:
        """Report a declaration that occurs in two files. The YAML reader reports duplicates within a file."""
        self.drafts.append(
            Draft(
                "MOM103",
                place,
                phrase("declared-twice", what=what),
                "remove one of the two",
                related=(RelatedDraft(first, "first declared here"),),
            )
        )

    def distinct(self, places: Iterable[Place]) -> list[Place]:
        """Return the first of the places that come from each written entry or cell."""
        by_origin: dict[object, Place] = {}
        for place in places:
            by_origin.setdefault(self.origins.cell_of(place) or self.origins.written(place), place)
        return list(by_origin.values())

    def source_index(self, number: int, path: Path, index: int) -> int:
        """Return the source index of a list item, given its index after invalid items were dropped."""
        kept = self.documents[number].kept.get(path)
        return index if kept is None else kept[index]

    def indexed(self, number: int, path: Path, items: Sequence[T]) -> Iterable[tuple[int, T]]:
        """Pair the valid items of a list with their source indices."""
        kept = self.documents[number].kept.get(path)
        return enumerate(items) if kept is None else zip(kept, items, strict=False)

    def is_routing_unread(self) -> bool:
        """Return whether the routing protocol is unknown, because it is invalid or depends on an unread config file."""
        unread = (("routing",), ("routing", "protocol"), ("routing", "product"))
        if any(draft.place.path in unread for checked in self.documents for draft in checked.drafts):
            return True
        if self.lacks_product or any("routing.protocol" in checked.lost for checked in self.documents):
            return True
        has_protocol = any("routing.protocol" in checked.order for checked in self.documents)
        has_config = any(entry and entry.config for _, model in self.models for entry in (model.brokers or {}).values())
        return not has_protocol and (has_config or any(model.deployment for _, model in self.models))
