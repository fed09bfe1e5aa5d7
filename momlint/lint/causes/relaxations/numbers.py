"""Relaxes the latencies and costs on the paths that exceed a budget, and beside them."""

from __future__ import annotations

import re
from collections.abc import Iterator, Set
from typing import TYPE_CHECKING, Final

from momlint.findings import Place
from momlint.findings.root_causes import TextEdit
from momlint.lint.causes.editing import Act, DataEdit
from momlint.lint.causes.relaxations.form import Relaxation, Tier
from momlint.lint.causes.symptoms import Fault
from momlint.model.topology.written_nodes import value_place, written_path

if TYPE_CHECKING:
    from momlint.lint.causes.symptoms import Estate, Symptoms

_NUMBER: Final = re.compile(r"\d+(?:[.,]\d+)?")
_MAX_VALUES: Final = 4
#: A number is unlike the others if it has this multiple of the largest, and like them up to the second multiple.
_FAR_ABOVE, _NEAR = 3, 2
_IS_WRONG: Final = "the number is a mistake"


def relaxations(symptoms: Symptoms) -> Iterator[Relaxation]:
    """Yield the largest numbers with one or two digits less."""
    if Fault.DELAY not in symptoms.faults:
        return
    estate = symptoms.estate
    latencies, costs = [], []
    for number, link in enumerate(estate.topology.links):
        # A message may take a detour because of a link that it does not cross.
        if nearness := symptoms.nearness(number):
            latencies.append((max(link.latency_ms, link.latency_ms_back or 0) * nearness, link.place, "latency_ms"))
            costs.append((link.cost * nearness, link.place, "cost"))
    for number in symptoms.focus:
        broker = estate.topology.brokers[number]
        latencies.append((broker.processing_ms, broker.place, "processing_ms"))
    links = estate.topology.links
    if any("allowed_ms" in sample.data for sample in symptoms.samples):
        usual = {link.latency_ms for link in links} | {broker.processing_ms for broker in estate.topology.brokers}
        yield from _smaller(estate, latencies, usual - {0})
    if not (estate.is_bridged or estate.topology.routes_by_latency):
        yield from _smaller(estate, costs, {link.cost for link in links})


def _smaller(estate: Estate, values: list[tuple[float, Place, str]], usual: Set[float]) -> Iterator[Relaxation]:
    """Yield the edits of the values with the largest shares. Each value is a share, an entry and its key."""
    values.sort(key=lambda value: -value[0])
    seen = set()
    for share, entry, key in values:
        place = value_place(entry, key)
        file, span, _ = estate.loaded.locate(place)
        written = estate.files.text_at(file, span).strip("\"' ")
        if not share or (file, span) in seen or not _NUMBER.fullmatch(written):
            continue
        seen.add((file, span))
        number = float(written.replace(",", "."))
        for divisor in (10, 100):
            smaller = f"{number / divisor:g}"
            edit: DataEdit | TextEdit = TextEdit(file, span, smaller)
            if estate.loaded.origins.cell_of(place) is None:
                edit = DataEdit(file, Act.PUT, written_path(estate.loaded, place), smaller)
            tier = Tier.CONCESSION.unless_odd(_is_outlier(number, divisor, usual - {number}))
            rating = 2.5 * share / values[0][0] - divisor / 1000
            yield Relaxation(tier, rating, file, span, (edit,), f"change `{written}` to `{smaller}`", _IS_WRONG)
        if len(seen) == _MAX_VALUES:
            return


def _is_outlier(number: float, divisor: int, others: Set[float]) -> bool:
    """Return whether a number is far above all the others, and would be among them with fewer digits."""
    if len(others) < 2:
        return False
    return number >= _FAR_ABOVE * max(others) and min(others) / _FAR_ABOVE <= number / divisor <= _NEAR * max(others)
