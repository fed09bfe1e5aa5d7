"""Gives one help to all errors in a section that has another meaning than its author thinks.

``clients`` and ``sites`` describe event ordering, and ``queues`` needs broker files. New users write them in a design.
A help for each error would lead them further into that section.
"""

from __future__ import annotations

from collections.abc import Sequence

from momlint.base.phrasing import phrase, reason_of
from momlint.findings import Draft, Place
from momlint.model.topology.validation.guessed_keys import CLIENTS_AS_BROKERS, QUEUES_IN_DESIGN, SITES_ON_BROKERS
from momlint.model.topology.validation.valid_keys import without_suggestion
from momlint.model.topology.validation.validate import ValidatedDocument
from momlint.source.node_names import worded_as


def explain_mistaken_sections(documents: Sequence[ValidatedDocument], *, has_files: bool) -> None:
    """Replace the help of the errors in those sections."""
    written = {section for checked in documents for section in checked.order}
    if "queues" in written and not has_files:
        _give_help(documents, "queues", QUEUES_IN_DESIGN)
    if written.isdisjoint(("brokers", "links", "topics")) or "delivery" in written:
        return
    if "sites" in written and "clients" not in written:
        _give_help(documents, "sites", SITES_ON_BROKERS)
    # A misspelt key or an unreadable file may hold the sites.
    may_have_sites = "sites" in written or any("sites" in checked.lost for checked in documents)
    if "clients" in written and not may_have_sites and not has_files:
        _reject_clients(documents)


def _give_help(documents: Sequence[ValidatedDocument], section: str, help_: str) -> None:
    for checked in documents:
        for index, draft in enumerate(checked.drafts):
            if draft.place.path[:1] == (section,):
                checked.drafts[index] = without_suggestion(draft, help_)


def _reject_clients(documents: Sequence[ValidatedDocument]) -> None:
    """Report ``clients`` once. The clients then need no site, and their names are not reported as unknown brokers."""
    message = worded_as(phrase("clients-without-sites"), phrase("no-sites"))
    for number, checked in enumerate(documents):
        if "clients" not in checked.order:
            continue
        checked.drafts[:] = [draft for draft in checked.drafts if not _asks_for_site(draft)]
        checked.drafts.append(Draft("MOM102", Place(number, ("clients",), "key"), message))
        checked.lost.update(("brokers", "sites"))
        checked.incomplete.update(("brokers", "sites"))
    _give_help(documents, "clients", CLIENTS_AS_BROKERS)


def _asks_for_site(draft: Draft) -> bool:
    return draft.place.path[:1] == ("clients",) and reason_of(draft.message) == "missing-fields"
