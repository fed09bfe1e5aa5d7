"""Lists the promises of a topology that its successors weaken: its routes, its failures and its specifications.

`weaker_specs` keeps an old formula if the new ones imply it by their structure. The layout, the order of ``&`` and
``|``, and a further or narrower condition therefore make no difference. The test is sound, but it misses other
equivalences.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from momlint.base.phrasing import listed, phrase
from momlint.comparison.promises.failures import (
    EntrySpan,
    FailureComparison,
    LowerEntry,
    Weakening,
    dropped_stores,
    exposed_streams,
    location_of,
)
from momlint.comparison.promises.routes import RouteComparison, allowed_duplicates
from momlint.comparison.renames import Renames
from momlint.findings.catalogue import rule_names, selector_named
from momlint.model.formulas.syntax import Binary, ConstantNode, FormulaError, NameNode, Node, SetNode, Unary, parse
from momlint.model.topology import LoadedTopology
from momlint.model.topology.covering import covers
from momlint.model.topology.places import ignored_code_place
from momlint.model.topology.resolved import Spec

#: Longer formulas are only compared as texts, which limits the depth of the recursion.
_MAX_CHARACTERS: Final = 500
#: The temporal operators that each one implies, beside itself.
_WEAKER: Final = {
    "AG": ("EG", "AF", "EF", "AX", "EX"),
    "EG": ("EF", "EX"),
    "AX": ("EX", "AF", "EF"),
    "EX": ("EF",),
    "AF": ("EF",),
    "G": ("F", "X"),
    "X": ("F",),
    "AU": ("EU",),
}
_VARIABLES: Final = frozenset({"src", "dest", "loc", "colour", "topic"})
#: These operators are not monotonic in their operands.
_EXACT: Final = frozenset({"name", "=", "<->", "xor", "xnor"})


def weaker_promises(old: LoadedTopology, successors: Sequence[LoadedTopology]) -> Iterator[Weakening]:
    """Yield what the topologies that now have the brokers of `old` no longer promise.

    A section with an error is not compared, because that error explains what it lacks.
    """
    unreadable: set[str] = set()
    for new in successors:
        if new.topology is None:
            return
        unreadable.update(section.partition(".")[0] for section in new.topology.incomplete)
    if "brokers" in unreadable:
        return
    assert old.topology is not None
    renames = Renames(old.topology, [new.topology for new in successors if new.topology is not None])
    old = renames.applied(old)
    failures = [FailureComparison(old, new) for new in successors]
    has_readable_failures = unreadable.isdisjoint(("failures", "groups"))
    lower_entries: list[LowerEntry] = []
    if "topics" not in unreadable:
        routes = RouteComparison(old, successors, failures if has_readable_failures else ())
        yield from routes.weakenings()
        lower_entries = routes.lower_entries
        yield from allowed_duplicates(old, successors)
    for new, comparison in zip(successors, failures, strict=True):
        # An unreadable entry may have had a `tolerate`.
        if has_readable_failures and not (comparison.has_levels and "topics" in unreadable):
            yield from comparison.weakenings(lower_entries)
        yield from _new_suppressions(old, new)
    if len(successors) == 1 and not unreadable:
        yield from weaker_specs(old, successors[0], renames)
        yield from dropped_stores(old, successors[0])
        yield from exposed_streams(old, successors[0])
        if old.configuration is None and successors[0].configuration is None:
            yield from _dropped_subscriptions(old, successors[0])


def _dropped_subscriptions(old: LoadedTopology, new: LoadedTopology) -> Iterator[Weakening]:
    before, after = old.topology, new.topology
    assert before is not None
    assert after is not None
    if not before.subscriptions:
        return
    filters: dict[str, set[str]] = {}
    for interest in after.subscriptions or ():
        filters.setdefault(after.brokers[interest.broker].id, set()).add(interest.filter)
    for topic in after.topics:
        for subscriber in topic.subscribers:
            filters.setdefault(after.brokers[subscriber].id, set()).add(topic.arrives_as or topic.filter)
    dropped: dict[EntrySpan, list[str]] = {}
    for interest in before.subscriptions:
        broker = before.brokers[interest.broker].id
        kept = filters.get(broker, set())
        if interest.filter not in kept and not any(covers(wide, interest.filter, before.syntax) for wide in kept):
            location = location_of(old, interest.place, is_old=True)
            dropped.setdefault(location, []).append(f"`{interest.filter}` at `{broker}`")
    for location, names in dropped.items():
        message = phrase("subscriptions-dropped", names=listed(names, plain=True))
        yield Weakening("dropped-routes", message, location, subject=str(location), size=len(names))


def _new_suppressions(old: LoadedTopology, new: LoadedTopology) -> Iterator[Weakening]:
    """Yield each rule that the topology's files ignore more often than before. A moved comment is no change."""
    before = _suppressions(old)
    for selector, lines in _suppressions(new).items():
        known = before.get(selector, {})
        is_about_change = any(rule.family == "changes" and rule.code.startswith(selector) for rule in rule_names())
        if len(lines) > len(known) and not is_about_change:
            added = [location for location, text in lines.items() if text not in known.values()] or [*lines]
            message = phrase("newly-ignored", rule=selector)
            yield Weakening("new-exception", message, added[-1], subject=selector, remedy="remove the exception")


def _suppressions(loaded: LoadedTopology) -> dict[str, dict[EntrySpan, str]]:
    """Return the comments and ``ignore`` entries of each selector, with the text of their lines."""
    by_selector: dict[str, dict[EntrySpan, str]] = {}
    for document, ((source, _), checked) in enumerate(zip(loaded.documents, loaded.checked, strict=False)):
        if source.file in loaded.kinds or checked.model is None:
            continue
        found = []
        for comment in source.suppressions:
            found += [(code, EntrySpan(source.file, comment.span)) for code in comment.codes]
        for position, entry in enumerate(checked.model.ignore or ()):
            found.append((entry.code, location_of(loaded, ignored_code_place(document, position))))
        for code, location in found:
            text = source.lines[location.span.start.line - 1].strip()
            by_selector.setdefault(selector_named(code), {})[location] = text
    return by_selector


class _Term(NamedTuple):
    """A formula without its layout, ``->``, ``!=`` or ``in``. TRUE is an empty ``&``, and FALSE an empty ``|``."""

    operator: str
    operands: tuple[_Term, ...] = ()
    name: str = ""

    def mentions(self, name: str) -> bool:
        return self.name == name or any(operand.mentions(name) for operand in self.operands)


def weaker_specs(old: LoadedTopology, new: LoadedTopology, renames: Renames) -> Iterator[Weakening]:
    """Yield each specification that the new ones do not imply."""
    assert old.topology is not None
    assert new.topology is not None
    kept = new.topology.specs
    has_error = any(len(spec.text) <= _MAX_CHARACTERS and _parsed(spec, spec.text) is None for spec in kept)
    for spec in old.topology.specs:
        if any(_follows(spec, text, kept) for text in dict.fromkeys((spec.text, renames.in_text(spec.text)))):
            continue
        name = spec.name or spec.text
        namesake = next((other for other in kept if spec.name and other.name == spec.name), None)
        location = location_of(new, namesake.place) if namesake else location_of(old, spec.place, is_old=True)
        if namesake is None and len(kept) < len(old.topology.specs):
            yield Weakening("dropped-requirement", phrase("spec-dropped", name=name), location, subject=name)
        elif not has_error:
            yield Weakening("changed-requirement", phrase("spec-changed", name=name), location, subject=name)


def _follows(spec: Spec, text: str, kept: Sequence[Spec]) -> bool:
    """Return whether the `kept` specifications imply a version of an old formula."""
    if any(other.logic == spec.logic and other.text == text for other in kept):
        return True
    required = _parsed(spec, text)
    if required is None:
        return False
    stated = []
    for other in kept:
        term = _parsed(other, other.text) if other.logic == spec.logic else None
        # A formula that mentions `topic` applies only to the routes of topics.
        if term is not None and term.mentions("topic") <= required.mentions("topic"):
            stated.append(term)
    return _implies(_joined("&", stated), required)


def _parsed(spec: Spec, text: str) -> _Term | None:
    if len(text) > _MAX_CHARACTERS:
        return None
    try:
        return _term(parse(text, spec.logic))
    except FormulaError:
        return None  # The check reports it.


def _term(node: Node) -> _Term:
    match node:
        case NameNode():
            return _Term("name", name=f'"{node.text}"' if node.quoted and node.text in _VARIABLES else node.text)
        case ConstantNode():
            return _Term("&" if node.value else "|")
        case SetNode():
            return _joined("|", [*map(_term, node.items)])
        case Unary():
            return _Term(node.operator, (_term(node.operand),))
        case Binary():
            return _binary(node.operator, _term(node.left), _term(node.right))


def _binary(operator: str, left: _Term, right: _Term) -> _Term:
    if operator in ("&", "|"):
        return _joined(operator, [left, right])
    if operator == "->":
        return _joined("|", [_Term("!", (left,)), right])
    if operator == "!=":
        return _Term("!", (_binary("=", left, right),))
    if operator == "in":
        values = right.operands if right.operator == "|" else (right,)
        return _joined("|", [_binary("=", left, value) for value in values])
    return _Term(operator, tuple(sorted((left, right))) if operator in _EXACT else (left, right))


def _joined(operator: str, terms: Sequence[_Term]) -> _Term:
    operands: set[_Term] = set()
    for term in terms:
        operands.update(term.operands if term.operator == operator else (term,))
    return operands.pop() if len(operands) == 1 else _Term(operator, tuple(sorted(operands)))


@lru_cache(maxsize=100_000)
def _implies(stated: _Term, required: _Term) -> bool:
    if stated == required:
        return True
    if required.operator == "&":
        return all(_implies(stated, operand) for operand in required.operands)
    if stated.operator == "|":
        return all(_implies(operand, required) for operand in stated.operands)
    if stated.operator == "&" and any(_implies(operand, required) for operand in stated.operands):
        return True
    if required.operator == "|":
        return any(_implies(stated, operand) for operand in required.operands)
    if required.operator in _EXACT or required.operator not in (stated.operator, *_WEAKER.get(stated.operator, ())):
        return False
    if required.operator == "!":
        return _implies(required.operands[0], stated.operands[0])
    return all(map(_implies, stated.operands, required.operands))
