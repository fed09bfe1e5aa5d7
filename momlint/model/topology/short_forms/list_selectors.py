"""Expands the selectors in colours, groups and ``neighbours``.

A colour or group whose key has a variable is repeated. ``"{r}-down": ["hub-{r}-*"]`` is one colour for each region.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from itertools import chain

from momlint.base.name_patterns import VARIABLE, Bindings, substitute
from momlint.base.phrasing import phrase
from momlint.model.topology.sections.selector_text import CompoundSelector, LinksBetween, SelectorList, selectors_in
from momlint.model.topology.selectors import BrokerIndex
from momlint.model.topology.short_forms.expansion import MAX_NAMED_ENTRIES, Expansion, variables_in
from momlint.model.topology.short_forms.variables import Side, check_variables
from momlint.model.topology.spellings import SCENARIO_KEYS
from momlint.model.topology.validation.validate import Path, changed


def shared_bindings(
    expansion: Expansion, rows: list[Bindings], selectors: Sequence[str], uses: Sequence[str], path: Path
) -> list[Bindings] | None:
    """Extend each of `rows` with the values of the variables that occur twice in `uses`, the variables of an entry.

    The first of the `selectors` that has such a variable and matches a broker binds it. A variable that occurs only
    once is a plain wildcard. Report the entry at `path` and return None if there are too many rows.
    """
    for selector in selectors:
        shared = [name for name in VARIABLE.findall(selector) if uses.count(name) > 1]
        if all(name in row for row in rows for name in shared):
            continue
        extended: list[Bindings] = []
        # The distinct new values, by the values that a row gives to the selector.
        known: dict[tuple[str | None, ...], list[tuple[tuple[str, str], ...]]] = {}
        for row in rows:
            given = tuple(map(row.get, VARIABLE.findall(selector)))
            if given not in known:
                matches = chain.from_iterable(expansion.brokers.select(selector, row).values())
                new_values = (tuple(item for item in match.items() if item[0] in shared) for match in matches)
                known[given] = list(dict.fromkeys(new_values))
            extended += [{**row, **dict(values)} for values in known[given]] or [row]
            if len(extended) > MAX_NAMED_ENTRIES:
                expansion.refuse_size(MAX_NAMED_ENTRIES, "entries", expansion.place(*path).key)
                return None
        rows = extended
    return rows


def expand_failure_lists(expansion: Expansion, other_names: Collection[str], failing: BrokerIndex) -> None:
    """Expand the groups and colours, which select from the brokers and members in `failing`.

    `other_names` are those of links and groups, which are never patterns.
    """
    model = expansion.model
    with expansion.selecting_from(failing):
        if model.groups:
            model.groups = _expand_section(expansion, model.groups, ("groups",), other_names)
        for key in SCENARIO_KEYS:
            section = getattr(model.failures, key, None)
            if section:
                setattr(model.failures, key, _expand_section(expansion, section, ("failures", key), other_names))


def _expand_section(
    expansion: Expansion, section: Mapping[str, list[str] | None], path: Path, other_names: Collection[str]
) -> dict[str, list[str] | None]:
    checked = expansion.checked
    expanded: dict[str, list[str] | None] = {}
    for key, items in section.items():
        selectors = [item for item in items or () if expansion.brokers.is_selector(item) and item not in other_names]
        if not items or not selectors:
            expanded[key] = items
            continue
        written = (*path, key)
        indexed = expansion.indexed(written, items)
        has_only_links = all(isinstance(item, LinksBetween) for item in selectors)
        selectors = [selector for item in selectors for selector in selectors_in(item)]
        with expansion.selecting_from(expansion.link_ends if has_only_links else expansion.brokers):
            rows = shared_bindings(expansion, [{}], selectors, list(variables_in([key, items])), written)
        # Rows with one name make one entry, so a key without a variable gets all their brokers.
        members: dict[str, dict[str, int]] = {}
        is_whole = rows is not None
        for row in rows or ():
            names = members.setdefault(substitute(key, row), {})
            for index, item in indexed:
                failing = _failing(expansion, item, row, (*written, index), other_names) if is_whole else None
                is_whole = failing is not None
                for name in failing or ():
                    names.setdefault(name, index)
        if is_whole:
            _check_variables(expansion, indexed, written)
        for name, names in (members or {key: {}}).items():
            if name != key and (name in section or name in expanded):
                message = phrase("declared-twice", what=f"`{name}`")
                expansion.report("MOM103", expansion.place(*written).key, message, "rename one of the two entries")
                continue
            expanded[name] = list(names)
            expansion.set_positions((*path, name), list(names.values()), written)
            if name != key:
                expansion.add_match((*path, name), written, name, len(members))
            if not is_whole or written in checked.partial_failures:
                checked.partial_failures.add((*path, name))
                checked.incomplete.add("groups" if path == ("groups",) else "failures.colours")
    return expanded


def _failing(
    expansion: Expansion, item: str, bindings: Bindings, path: Path, other_names: Collection[str]
) -> Collection[str] | None:
    """Return the names that one item of a colour or group stands for, or None after a mistake."""
    entry = expansion.place(*path[:-1])
    if isinstance(item, LinksBetween):
        ends = []
        for side, end in enumerate(item.ends):
            with expansion.selecting_from(expansion.link_ends):
                brokers = expansion.select(end, bindings, expansion.place(*path, "between", side))
            if brokers is None or not expansion.fits(len(brokers), entry):
                return None
            ends.append(SelectorList(brokers))
        # Only resolution knows the links of `neighbours` and of broker files.
        return [LinksBetween(ends)]
    text = substitute(item, bindings)
    if text in other_names:
        return [text]
    if selected := expansion.brokers.select(item, bindings):
        # A pattern for some members may also match the name of their cluster, which would fail all the others.
        members = expansion.origins.members
        names = [name for name in selected if not any(member.name in selected for member in members.get(name, ()))]
        return names if expansion.fits(len(names), entry) else None
    # The text may match brokers that have other values.
    if isinstance(item, CompoundSelector) or expansion.brokers.select(text, {}):
        expansion.report_unmatched(item, bindings, expansion.place(*path))
        return None
    # Resolution looks an unmatched item up as a link or a member, or else reports it.
    return [text]


def _check_variables(expansion: Expansion, items: Sequence[tuple[int, str]], path: Path) -> None:
    """Warn of a misspelt or ambiguous variable in the colour or group at `path`."""
    key = str(path[-1])
    bound = dict.fromkeys(variables_in(items), "")
    expansion.warn_of_unbound(substitute(key, bound), list(bound), expansion.place(*path).key)
    # Under a key without a variable, the brokers of all values fail together.
    sides = []
    for index, item in items:
        if VARIABLE.search(key) or isinstance(item, LinksBetween):
            ends = item.ends if isinstance(item, LinksBetween) else (item,)
            sides += [Side(end, expansion.place(*path, index), role=end) for end in ends]
    if sides and not expansion.has_finding(path):
        check_variables(expansion, sides, labels=key)


def expand_neighbours(expansion: Expansion) -> None:
    """Replace the selectors in ``neighbours`` by the other brokers that they select."""
    brokers = dict(expansion.model.brokers or {})
    for broker, entry in brokers.items():
        if entry is None or not entry.neighbours or not any(map(expansion.brokers.is_selector, entry.neighbours)):
            continue
        path = ("brokers", broker, "neighbours")
        neighbours: dict[str, int] = {}
        is_whole = True
        for index, item in expansion.indexed(path, entry.neighbours):
            place = expansion.origins.written(expansion.place(*path, index))
            with expansion.in_row(expansion.origins.broker_rows.declared.get(broker)):
                selected = expansion.select(item, expansion.brokers.declared.of(broker), place)
            if selected is None or not expansion.fits(len(selected), place):
                is_whole = False
                continue
            for name in selected:
                neighbours.setdefault(name, index)
            if expansion.brokers.is_selector(item) and not expansion.origins.match_of(expansion.place(*path)):
                expansion.add_match((*path, index), (*path, index), item, len(selected))
        neighbours.pop(broker, None)
        brokers[broker] = changed(entry, neighbours=list(neighbours))
        expansion.set_positions(path, list(neighbours.values()), path)
        if not is_whole:
            expansion.checked.expanded.discard(path)
            expansion.lose("links")
    if brokers:
        expansion.model.brokers = brokers
