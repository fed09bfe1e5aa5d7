"""Checks a link or topic against all its rows, before the entry is expanded.

It checks the entry's selectors. It also refuses a DataFrame where the order of the rows could change the result,
because the rows of a DataFrame have no order.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from typing import TYPE_CHECKING, get_args

from momlint.base.name_patterns import VARIABLE, Bindings, NamePattern, substitute
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.facts.syntaxes import Syntax
from momlint.model.topology.covering import TopicIndex
from momlint.model.topology.rows import USED_BY_ENTRY, Row
from momlint.model.topology.sections.selector_text import CompoundSelector, is_by_attribute, items_of
from momlint.model.topology.short_forms.cells import LIST_ROLES, listed_values
from momlint.model.topology.short_forms.expansion import Expansion, has_empty_value
from momlint.model.topology.short_forms.row_accounts import pass_over
from momlint.model.topology.short_forms.variables import Side

if TYPE_CHECKING:
    from momlint.model.topology.model import FilterEntry


def usable_rows(expansion: Expansion, rows: Sequence[Row], sides: Sequence[Side]) -> list[Row] | None:
    """Return the rows without those of excepted brokers, or None if a selector is wrong for every row."""
    if not rows:
        return []
    filled = filled_sides(rows[0], sides)
    kept = _without_excepted(expansion, rows, sides)
    for side in filled:
        for selector in items_of(side.selector):
            if selector in expansion.brokers.brokers and VARIABLE.search(selector):
                _report_unexpanded(expansion, side._replace(selector=selector))
                return None
            by_text: dict[str, Row] = {}
            for row in kept:
                if has_empty_value(selector, row.values):
                    continue
                if side.role in LIST_ROLES and substitute(selector, row.values) not in expansion.brokers.brokers:
                    for values in listed_values(selector, row.values, expansion.brokers.brokers):
                        by_text.setdefault(substitute(selector, values), row._replace(values=dict(values)))
                else:
                    by_text.setdefault(substitute(selector, row.values), row)
            distinct = list(by_text.values())
            has_match = any(expansion.brokers.select(selector, row.values) for row in distinct)
            # If the cells are at fault, the selector is right.
            has_match = has_match or not expansion.origins.explained.isdisjoint(by_text)
            if len(distinct) > 1 and expansion.knows_all_names and not has_match:
                expansion.report_unmatched(selector, distinct[0].values, side.place)
                return None
            if distinct and not is_by_attribute(selector):
                _warn_of_overlap(expansion, side._replace(selector=selector), distinct)
    return kept


def _report_unexpanded(expansion: Expansion, side: Side) -> None:
    """Report a broker such as ``shop-{id}`` whose own entry lacks the rows, once for all its uses."""
    if not expansion.may_lack_brokers:
        message = phrase("broker-without-rows", name=side.selector)
        expansion.report("MOM102", side.place, message, "add `for_each` to its entry under `brokers:`")
    expansion.may_lack_brokers = True
    expansion.lose("brokers")


def _without_excepted(expansion: Expansion, rows: Sequence[Row], sides: Sequence[Side]) -> list[Row]:
    """Drop each row whose link would end at an excepted broker, or whose only publisher or subscriber is one."""
    entry = rows[0].entry
    excepted = expansion.origins.broker_rows.excepted
    tables = {row.entry.table for row in excepted.values()}
    if entry.place.section == "topics":
        # A requirement must not vanish because another table has lost a broker that it needs.
        tables = {table for table in tables if table.rows == entry.table.rows}
    absent = {name for name, row in excepted.items() if row.entry.table in tables} - expansion.brokers.brokers.keys()
    roles = [side.role for side in sides if side.role in ("from", "to", "publishers", "subscribers")]
    ends = [side for side in filled_sides(rows[0], sides) if roles.count(side.role) == 1]
    if not absent:
        return [*rows]
    pass_over(expansion.origins.row_accounts, (row for row in rows if names_any(row, ends, absent)))
    return [row for row in rows if not names_any(row, ends, absent)]


def filled_sides(row: Row, sides: Sequence[Side]) -> list[Side]:
    """Return the sides that use a column."""
    return [side for side in sides if not row.values.keys().isdisjoint(VARIABLE.findall(side.selector))]


def names_any(row: Row, sides: Sequence[Side], brokers: Collection[str]) -> bool:
    """Return whether a row makes the name of one of `brokers` from a side."""
    return any(substitute(side.selector, row.values) in brokers for side in sides)


def _warn_of_overlap(expansion: Expansion, side: Side, rows: Sequence[Row]) -> None:
    """Warn if a cell also selects the brokers of a longer value, as ``eu`` does for ``eu-west`` in ``hub-{x}-*``."""
    pattern = side.selector.parts[0] if isinstance(side.selector, CompoundSelector) else side.selector
    variables = [name for name in VARIABLE.findall(pattern) if name in rows[0].values]
    if not variables or not NamePattern.parse(pattern, rows[0].values).wildcards:
        return
    first_values: dict[str, Bindings] = {}
    for row in rows:
        for broker in expansion.brokers.select(side.selector, row.values):
            earlier = first_values.setdefault(broker, row.values)
            for name in variables:
                value = row.values[name]
                rival = earlier[name] if earlier[name] != value else expansion.brokers.declared.longer(broker, value)
                if rival and broker in expansion.brokers.select(side.selector, {**earlier, name: rival}):
                    message = phrase("ambiguous-variable", name=name, broker=broker, first=value, second=rival)
                    help_ = f"declare `{name}` in the brokers' `for_each`, or select them by `site` or `tag`"
                    expansion.report("MOM110", side.place, message, help_)
                    return


def refuse_overlapping_filters(expansion: Expansion, filters: Sequence[tuple[Row, FilterEntry]], place: Place) -> None:
    """Report two rows of one link whose `filters` match one topic, and deny or rename it differently."""
    by_effect: dict[tuple[object, ...], dict[str, list[Row]]] = {}
    for row, item in filters:
        effect = tuple(value for name, value in vars(item).items() if name != "filter")
        by_effect.setdefault(effect, {}).setdefault(item.filter, []).append(row)
    effects = [*by_effect.values()]
    for number, later in enumerate(effects[1:], 1):
        for syntax in _syntaxes(expansion, filters[0][0]):
            for earlier in effects[:number]:
                if clash := _first_clash(earlier, later, syntax):
                    _report_filters(expansion, place, *clash)
                    return


def _syntaxes(expansion: Expansion, row: Row) -> Sequence[Syntax]:
    """Return the syntax of a link's filters. If another document states it, return all."""
    routing = expansion.model.routing
    if row.model.syntax is not None:
        return [row.model.syntax]
    if routing is None:
        return get_args(Syntax)
    if routing.product is not None and "syntax" not in routing.model_fields_set:
        return [FORWARDING[routing.product].syntax]
    return [routing.syntax]


def _first_clash(
    earlier: dict[str, list[Row]], later: dict[str, list[Row]], syntax: Syntax
) -> tuple[str, Row, str, Row] | None:
    """Return two overlapping filters of different rows. The entry itself orders the filters of one row."""
    index = TopicIndex(earlier, syntax)
    for text, rows in later.items():
        for other_text in index.overlapping(text):
            for other in earlier[other_text][:2]:
                for row in rows[:2]:
                    if row.number != other.number:
                        return text, row, other_text, other
    return None


def _report_filters(expansion: Expansion, place: Place, text: str, row: Row, other_text: str, other: Row) -> None:
    table = row.entry.table
    message = phrase("unordered-filters", filter=text, other=other_text, table=table.name)
    help_ = "narrow the filters so that they do not overlap, or write the overlapping ones in the topology file"
    related = [
        RelatedDraft(place._replace(setting=table.locate(other.number)), f"this row has `{other_text}`"),
        RelatedDraft(place, USED_BY_ENTRY),
    ]
    at_row = place._replace(setting=table.locate(row.number))
    expansion.checked.drafts.append(Draft("MOM102", at_row, message, help_, related=related))


def refuse_unordered_targets(expansion: Expansion, selector: str, targets: Iterable[str], place: Place) -> None:
    """Report a selector of failover `targets` that matches several brokers of one DataFrame."""
    declared = expansion.origins.broker_rows.declared
    frames = [declared[name].entry.table.frame for name in targets if name in declared]
    for frame in filter(None, dict.fromkeys(frames)):
        if frames.count(frame) > 1:
            message = phrase("unordered-targets", selector=selector, table=frame)
            expansion.report("MOM102", place, message, "list the brokers by name, in the order of their failover")
