"""Expands all selectors in the documents of one topology, once its brokers are known."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import NamedTuple

from momlint.base.name_patterns import Bindings
from momlint.model.topology.selectors import Attributes, BrokerIndex, DeclaredValues
from momlint.model.topology.short_forms.broker_lists import first_free_link
from momlint.model.topology.short_forms.cell_typos import report_missed_rows
from momlint.model.topology.short_forms.exceptions import report_idle_exceptions
from momlint.model.topology.short_forms.expansion import Expansion
from momlint.model.topology.short_forms.failover_selectors import expand_among, expand_takeover, expand_unprotected
from momlint.model.topology.short_forms.link_selectors import apply_overrides, expand_links
from momlint.model.topology.short_forms.list_selectors import expand_failure_lists, expand_neighbours
from momlint.model.topology.short_forms.origins import Origins
from momlint.model.topology.short_forms.topic_selectors import FleetExpander
from momlint.model.topology.short_forms.unknown_cells import WrongColumns
from momlint.model.topology.validation.validate import ValidatedDocument
from momlint.model.topology.written_members import sites_of
from momlint.source import Document


class _ClusterLabels(NamedTuple):
    """The sites and tags of all members of a cluster."""

    sites: Sequence[str]
    tags: Sequence[str]


def _shared_values(rows: Sequence[Bindings]) -> Bindings:
    """Return the variables that have one value in all rows."""
    return {name: value for name, value in rows[0].items() if all(row.get(name) == value for row in rows)}


def expand_selectors(
    documents: Sequence[ValidatedDocument],
    trees: Sequence[Document],
    origins: Origins,
    lost: Collection[str],
    deployed: Sequence[Collection[str]] = (),
) -> list[ValidatedDocument]:
    """Expand the selectors in copies of the documents, and record in `origins` where each name comes from.

    Return the copies, which also have the mistakes.
    `trees` are the documents as written, and `lost` the sections that an unreadable file may have added to. For a
    deployment, `deployed` has the names of its brokers: first those that a ``for_each`` prefers, and last all of them.
    """
    models = [checked.model for checked in documents if checked.model is not None]
    declared: dict[str, Attributes | None] = {}
    has_config = False
    for model in models:
        for name, entry in (model.brokers or {}).items():
            declared.setdefault(name, entry)
            has_config = has_config or bool(entry and entry.config)
    by_broker: dict[str, Bindings] = {}
    for name, row in origins.broker_rows.declared.items():
        by_broker[name] = {variable: value for variable, value in row.values.items() if value}
    members: dict[str, Attributes | None] = {}
    for cluster, written in origins.members.items():
        members.update((member.name, member.entry) for member in written)
        tags = [tag for member in written for tag in member.entry.tags or ()]
        declared[cluster] = _ClusterLabels(sites_of(written), list(dict.fromkeys(tags)))
        by_broker[cluster] = _shared_values([by_broker.get(member.name, {}) for member in written])
    values = DeclaredValues(by_broker)
    scopes = [BrokerIndex({name: declared.get(name) for name in sorted(names)}, values) for names in deployed]
    scopes = scopes or [BrokerIndex(declared, values)]
    # In a colour or group, a site or tag selects members, and only a name selects a whole cluster.
    failing = scopes[-1]
    indexes = scopes
    if members and (not deployed or any(model.design for model in models)):
        failing = BrokerIndex({**failing.brokers, **dict.fromkeys(origins.members), **members}, values)
        indexes = [failing, *scopes]
    may_lack_brokers = "brokers" in lost or any("brokers" in checked.lost for checked in documents)
    exact_keys = {key for model in models if model.failures for key in model.failures.takeover or ()}
    other_names = {link.id for model in models for link in model.links or ()}
    other_names.update(name for model in models for name in model.groups or ())
    takeover_patterns: dict[str, str] = {}
    expansions = {
        number: Expansion(
            checked,
            number,
            origins,
            scopes[-1],
            knows_all_names=not (deployed or has_config),
            may_lack_brokers=may_lack_brokers,
        )
        for number, checked in enumerate(documents)
        if checked.model is not None
    }
    origins.explained.clear()
    columns = WrongColumns([*expansions.values()])
    columns.report_in_rows()
    for number, expansion in expansions.items():
        expand_links(expansion, first_free_link(documents[number], trees[number]))
        expand_neighbours(expansion)
        FleetExpander(expansion, scopes).expand()
        expand_failure_lists(expansion, other_names, failing)
        expand_takeover(expansion, exact_keys, takeover_patterns)
        expand_among(expansion)
        expand_unprotected(expansion)
    if any(checked.has_rows for checked in documents):
        columns.report_in_bindings()
        report_missed_rows([*expansions.values()], documents, declared | members, indexes, columns.cells)
    origins.wanted_labels.update(*(brokers.wanted_labels for brokers in indexes))
    for number, expansion in expansions.items():
        expansion.withdraw_explained()
        report_idle_exceptions(expansion, documents[number], indexes)
    apply_overrides([*expansions.values()])
    return [expansions[number].checked if number in expansions else checked for number, checked in enumerate(documents)]
