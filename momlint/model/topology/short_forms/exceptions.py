"""Reports each item of an ``except`` that removes no broker."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence

from pydantic import BaseModel

from momlint.base.phrasing import phrase
from momlint.base.spelling import nearest
from momlint.findings import Draft, Place
from momlint.model.topology.label_typos import SlipIndex
from momlint.model.topology.sections.selector_text import ATTRIBUTE, CompoundSelector, LinksBetween, SelectorList
from momlint.model.topology.selectors import BrokerIndex
from momlint.model.topology.short_forms.empty_entries import empty_requirement
from momlint.model.topology.short_forms.expansion import Expansion
from momlint.model.topology.validation.validate import Path, ValidatedDocument


def idle_exception(place: Place, selector: str, brokers: Iterable[str]) -> Draft:
    """Return the finding for an item of ``except``. `brokers` are the names that it may have meant."""
    near = nearest(selector, list(brokers))
    help_ = f"did you mean `{near}`?" if near and near != selector else "correct the exception, or remove it"
    return empty_requirement(place, "except", phrase("excepts-nothing", selector=selector), help_)


def report_idle_exceptions(expansion: Expansion, written: ValidatedDocument, scopes: Sequence[BrokerIndex]) -> None:
    """Report the exceptions in the selectors of a document. Call it after the `written` document is expanded."""
    idle = {exception for brokers in scopes for exception in brokers.tried_exceptions}
    idle.difference_update(*(brokers.used_exceptions for brokers in scopes))
    if not idle or expansion.may_lack_brokers:
        return
    by_place: dict[Place, str] = {}
    for path, selector in _compound_selectors(written.model, (), written):
        for index, item in enumerate(selector.excepted):
            if (selector, item) in idle and not _confirms_label(item, expansion.origins.wanted_labels):
                by_place[expansion.origins.written(expansion.place(*path, "except", index))] = item
    for place, item in by_place.items():
        expansion.checked.drafts.append(idle_exception(place, item, expansion.brokers.brokers))


def _confirms_label(item: str, wanted_labels: Collection[tuple[str, str]]) -> bool:
    """Return whether an exception names a site or a tag that would otherwise pass for a slip (MOM113)."""
    attribute = ATTRIBUTE.fullmatch(item)
    if attribute is None or attribute.groups() not in wanted_labels:
        return False
    kind, label = attribute.groups()
    return SlipIndex(text for wanted_kind, text in wanted_labels if wanted_kind == kind).meant_by(label) is not None


def _compound_selectors(
    value: object, path: Path, checked: ValidatedDocument
) -> Iterator[tuple[Path, CompoundSelector]]:
    children: Iterable[tuple[str | int, object]] = ()
    if isinstance(value, CompoundSelector):
        yield path, value
    elif isinstance(value, SelectorList):
        children = enumerate(value.items)
    elif isinstance(value, LinksBetween):
        children = [("between", list(value.ends))]
    elif isinstance(value, list):
        children = zip(checked.kept.get(path, range(len(value))), value, strict=False)
    elif isinstance(value, dict):
        children = value.items()
    elif isinstance(value, BaseModel):
        children = [(field.alias or name, getattr(value, name)) for name, field in type(value).model_fields.items()]
    for key, child in children:
        yield from _compound_selectors(child, (*path, key), checked)
