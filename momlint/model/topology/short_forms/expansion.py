"""Holds what the expanders of selectors share: the document, its brokers, the size limit and the findings."""

from __future__ import annotations

import copy
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import Any, TypeVar

from pydantic import BaseModel

from momlint.base.name_patterns import VARIABLE, Bindings, substitute
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.rows import USED_BY_ENTRY, Row
from momlint.model.topology.sections.selector_text import CompoundSelector, SelectorList, is_by_attribute
from momlint.model.topology.selectors import BrokerIndex, Selected
from momlint.model.topology.short_forms.origins import Match, Origins
from momlint.model.topology.validation.validate import Path, ValidatedDocument, changed

T = TypeVar("T")

#: The most links, topics and items of lists that the selectors of one document may stand for.
MAX_ENTRIES = 500_000
#: Each entry of these sections costs far more to check than a link does.
MAX_NAMED_ENTRIES = 100_000


def substituted(value: T, bindings: Bindings) -> T:
    """Return a validated value with the bound variables replaced in every string. Unchanged parts are shared."""
    result: Any = value
    if value is None:
        return value
    if type(value) is str:
        return substitute(result, bindings)  # type: ignore[return-value]
    if isinstance(value, SelectorList):
        result = SelectorList(substituted(item, bindings) for item in value.items)
    elif isinstance(value, CompoundSelector):
        result = CompoundSelector(substituted([*value.parts], bindings), substituted([*value.excepted], bindings))
    elif isinstance(value, str):
        return substitute(result, bindings)  # type: ignore[return-value]
    elif isinstance(value, list):
        result = [substituted(item, bindings) for item in value]
    elif isinstance(value, dict):
        result = {substituted(key, bindings): substituted(item, bindings) for key, item in value.items()}
    elif isinstance(value, BaseModel):
        fields = {name: getattr(value, name) for name in value.model_fields_set}
        new_fields = {name: substituted(field, bindings) for name, field in fields.items()}
        return value if new_fields == fields else changed(value, **new_fields)
    return value if result == value else result


def variables_in(value: object) -> Iterator[str]:
    """Yield each use of a variable in the strings of a validated value."""
    if isinstance(value, str):
        yield from VARIABLE.findall(value)
    elif isinstance(value, list | tuple):
        for item in value:
            yield from variables_in(item)
    elif isinstance(value, dict):
        yield from variables_in(list(value.items()))
    elif isinstance(value, BaseModel):
        yield from variables_in(list(vars(value).values()))


def has_empty_value(text: str, bindings: Bindings) -> bool:
    """Return whether a text uses a variable whose cell is empty."""
    return any(bindings.get(name) == "" for name in VARIABLE.findall(text))


class Expansion:
    """The state of one document while its selectors are expanded. `checked` is a copy, which the expanders change.

    With `knows_all_names`, a name that `brokers` lacks is a mistake. Otherwise it may be a client or a virtual host,
    and resolution decides. `may_lack_brokers` means that a part of ``brokers`` is unreadable.
    """

    def __init__(
        self,
        checked: ValidatedDocument,
        number: int,
        origins: Origins,
        brokers: BrokerIndex,
        *,
        knows_all_names: bool,
        may_lack_brokers: bool,
    ) -> None:
        assert checked.model is not None
        self.model = changed(checked.model, failures=copy.copy(checked.model.failures))
        self.checked = replace(
            checked,
            model=self.model,
            drafts=list(checked.drafts),
            kept=dict(checked.kept),
            expanded=set(checked.expanded),
            incomplete=set(checked.incomplete),
            lost=set(checked.lost),
            partial_topics=set(checked.partial_topics),
            partial_failures=set(checked.partial_failures),
            messages=dict(checked.messages),
        )
        self.number = number
        self.origins = origins
        self.brokers = brokers
        #: The brokers that a link can join. They stay the same while `selecting_from` replaces `brokers`.
        self.link_ends = brokers
        self.knows_all_names = knows_all_names
        self.may_lack_brokers = may_lack_brokers
        self._size = 0
        self._reported: set[tuple[Place, str]] = set()
        self._reported_cells: set[object] = set()
        self._row: Row | None = None
        #: Each selector that matches nothing, with the values of its variables and its finding.
        self.unmatched: list[tuple[str, Bindings, Draft]] = []
        #: The brokers of each ``among`` and their source indices, by its path and the values of its variables.
        self.selected_among: dict[tuple[Path, tuple[str | None, ...]], tuple[list[str], list[int]]] = {}

    @contextmanager
    def in_row(self, row: Row | None) -> Iterator[None]:
        """Locate the findings and matches of a block in a row of the entry, if there is one."""
        self._row = row
        try:
            yield
        finally:
            self._row = None

    @contextmanager
    def selecting_from(self, brokers: BrokerIndex) -> Iterator[None]:
        """Let the selectors of a block match other brokers."""
        usual = self.brokers
        self.brokers = brokers
        try:
            yield
        finally:
            self.brokers = usual

    def place(self, *path: str | int) -> Place:
        """Return the place of an entry in the document."""
        return Place(self.number, path)

    def indexed(self, path: Path, items: Sequence[T]) -> list[tuple[int, T]]:
        """Pair the valid items of a written list with their source indices."""
        return list(zip(self.checked.kept.get(path, range(len(items))), items, strict=True))

    def set_positions(self, path: Path, positions: list[int], written: Path) -> None:
        """Record the index in the list at `written` from which each item of the list at `path` comes."""
        if written not in self.checked.kept or written in self.checked.expanded:
            self.checked.expanded.add(path)
        self.checked.kept[path] = positions

    def add_match(self, path: Path, written: Path, name: str, total: int, values: Bindings | None = None) -> None:
        """Record that the entry at `written` stands for the one at `path`."""
        self.origins.add_match(self.place(*path), Match(self.place(*written), name, total, self._row, values))

    def select(self, selector: str, bindings: Bindings, place: Place) -> Selected | None:
        """Return the brokers of a selector or of a `SelectorList`. Report one that matches nothing, and return None.

        A name that is not declared selects itself if resolution has a better message for it, or may know it.
        """
        if isinstance(selector, SelectorList):
            union: dict[str, Sequence[Bindings]] = {}
            for index, item in enumerate(selector.items):
                if has_empty_value(item, bindings):
                    continue
                selected = self.select(item, bindings, self.place(*place.path, index))
                if selected is None:
                    return None
                for name, rows in selected.items():
                    if name not in union:
                        union[name] = rows
                    elif is_by_attribute(item):
                        union[name] = [*union[name], *(row for row in rows if row and row not in union[name])]
            unknown = [name for name in union if name not in self.brokers.brokers]
            return {name: union[name] for name in (*self.brokers.in_order(union.keys() - unknown), *unknown)}
        selected = self.brokers.select(selector, bindings)
        if selected:
            return selected
        name = substitute(selector, bindings)
        is_written = name == selector or (self._row is not None and self._row.locate(place) is not None)
        if self.brokers.is_name(selector, bindings) and (is_written or not self.knows_all_names):
            return {name: [{}]}
        self.report_unmatched(selector, bindings, place)
        return None

    def report_unmatched(self, selector: str, bindings: Bindings, place: Place) -> None:
        """Report a selector that matches nothing, for the first values with which that happens."""
        text = substitute(selector, bindings)
        if self.may_lack_brokers or (place, "MOM104") in self._reported or text in self.origins.explained:
            return
        used = [name for name in dict.fromkeys(VARIABLE.findall(selector)) if name in bindings]
        if used:
            values = " and ".join(f"`{name}` is `{bindings[name]}`" for name in used)
            message = phrase("unmatched-for-values", pattern=selector, values=values)
        else:
            message = phrase("unmatched-broker-pattern", pattern=selector)
        earlier = len(self.checked.drafts)
        help_ = self.origins.advice_for_members(text) or self.brokers.advice_for(selector, bindings)
        self.report("MOM104", place, message, help_)
        self.unmatched += [(selector, bindings, draft) for draft in self.checked.drafts[earlier:]]

    def withdraw_explained(self) -> None:
        """Remove the finding of each selector without a match, if a finding about a column has explained it since."""
        for selector, bindings, draft in self.unmatched:
            if substitute(selector, bindings) in self.origins.explained:
                self.checked.drafts.remove(draft)

    def report(self, code: str, place: Place, message: str, help_: str, *, warned: bool = False) -> None:
        """Report a mistake once, however many matches of the entry have it."""
        cell = self._row.locate(place) if self._row else None
        if (place, code) in self._reported or cell in self._reported_cells:
            return
        self._reported.add((place, code))
        draft = Draft(code, place, message, help_, warned=warned)
        if cell is not None:
            self._reported_cells.add(cell)
            draft = replace(draft, place=place._replace(setting=cell), related=[RelatedDraft(place, USED_BY_ENTRY)])
        self.checked.drafts.append(draft)

    def has_finding(self, path: Path) -> bool:
        """Return whether the latest finding is in the written entry at `path`, which has just been expanded."""
        return any(draft.place.path[: len(path)] == path for draft in self.checked.drafts[-1:])

    def warn_of_unbound(self, entry: object, bound: Sequence[str], place: Place) -> None:
        """Warn of a variable that is left in an entry which binds others, because it is probably misspelt."""
        unbound = next(variables_in(entry), None)
        if bound and unbound is not None:
            help_ = f"use {' or '.join(f'`{{{name}}}`' for name in bound)}"
            self.report("MOM102", place, phrase("unbound-variable", name=unbound), help_, warned=True)

    def fits(self, count: int, place: Place) -> bool:
        """Add `count` entries to the size of the expansion. Report the place and return False if it gets too large."""
        if self._size + count > MAX_ENTRIES:
            self.refuse_size(MAX_ENTRIES, "links and other entries", place)
            return False
        self._size += count
        return True

    def refuse_size(self, limit: int, what: str, place: Place) -> None:
        """Report an entry with which the expansion exceeds a limit."""
        if self.checked.is_too_large:
            return
        self.checked.is_too_large = True
        message = phrase("expansion-too-large", limit=f"{limit:,}", what=what)
        help_ = "narrow the selectors, for example with a variable that they share"
        self.checked.drafts.append(Draft("MOM102", place, message, help_))

    def lose(self, section: str) -> None:
        """Mark a section as lacking an entry, so that references to its names are not reported."""
        self.checked.incomplete.add(section)
        self.checked.lost.add(section)
