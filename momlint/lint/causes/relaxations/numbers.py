"""Relaxes the latencies and costs on the paths that exceed a budget, and beside them."""

from __future__ import annotations

import math
import re
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from momlint.findings import Place
from momlint.findings.root_causes import TextEdit
from momlint.lint.causes.relaxations.form import Relaxation, Tier
from momlint.lint.causes.symptoms import Fault
from momlint.model.topology.written_nodes import value_place

if TYPE_CHECKING:
    from momlint.lint.causes.symptoms import Estate, Symptoms

_NUMBER: Final = re.compile(r"\d+(?:[.,]\d+)?")
_MAX_VALUES: Final = 4
_FAR_ABOVE: Final = 3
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
    budgets = [float(str(sample.data["allowed_ms"])) for sample in symptoms.samples if "allowed_ms" in sample.data]
    # A latency looks like a slip if it uses up a budget alone, or is far above all others.
    distinct = sorted({link.latency_ms for link in estate.topology.links}, reverse=True)
    outlier = min([*budgets[:1], *(_FAR_ABOVE * second for second in distinct[1:2] if second)], default=math.inf)
    if budgets:
        yield from _smaller(estate, latencies, outlier)
    if not (estate.is_bridged or estate.topology.routes_by_latency):
        yield from _smaller(estate, costs, math.inf)


def _smaller(estate: Estate, values: list[tuple[float, Place, str]], outlier: float) -> Iterator[Relaxation]:
    """Yield the edits of the values with the largest shares. Each value is a share, an entry and its key."""
    values.sort(key=lambda value: -value[0])
    seen = set()
    for share, entry, key in values:
        file, span, _ = estate.loaded.locate(value_place(entry, key))
        written = estate.files.text_at(file, span)
        if not share or (file, span) in seen or not _NUMBER.fullmatch(written):
            continue
        seen.add((file, span))
        number = float(written.replace(",", "."))
        tier = Tier.SLIP if number >= outlier else Tier.OMISSION
        for divisor in (10, 100):
            smaller = f"{number / divisor:g}"
            instruction = f"change `{written}` to `{smaller}`"
            rating = 2.5 * share / values[0][0] - divisor / 1000
            yield Relaxation(tier, rating, file, span, (TextEdit(file, span, smaller),), instruction, _IS_WRONG)
        if len(seen) == _MAX_VALUES:
            return
