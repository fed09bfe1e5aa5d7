"""MOM205: reports a premise that no run meets, such as the one that ``G a -> b`` has for lack of brackets.

No run meets a premise if the specification still holds with FALSE as its conclusion. The analysers decide that like
any other specification. In the path model, the test applies only to missing brackets, because another premise may
describe a path that the network should never have. `premises` tests those without the links.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from momlint.analysers.temporal.parse import parse
from momlint.analysers.temporal.reading import title
from momlint.analysers.temporal.syntax import Binary, ConstantNode, Node, Unary
from momlint.base.phrasing import phrase
from momlint.findings import Draft

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Spec

PREMISE_HELP: Final = "correct the condition before `->`, or remove the specification"
_ALWAYS: Final = frozenset({"G", "AG", "EG"})


def unmet_premise(spec: Spec, holds: Callable[[Spec], bool], *, is_about_failover: bool = False) -> Iterator[Draft]:
    """Yield a finding for the first premise of a true specification that no run meets."""
    text = spec.text
    for implication in _implications(parse(text, spec.logic)):
        always = _unbracketed_always(implication)
        if always is None and not is_about_failover:
            continue
        # The conclusion stays in the text, because its names select the model and the messages.
        start, end = implication.right.start, implication.right.end
        if not holds(replace(spec, text=f"{text[:start]}(FALSE & ({text[start:end]})){text[end:]}")):
            continue
        help_ = PREMISE_HELP
        if always is not None:
            scope = text[always.start + len(always.operator) : implication.end].strip()
            bracketed = f"{text[: always.start]}{always.operator} ({scope}){text[implication.end :]}".strip()
            help_ = f"`{always.operator}` applies only to the condition that follows it; write `{bracketed}`"
        premise = text[implication.left.start : implication.left.end]
        yield Draft("MOM205", spec.formula_place(), phrase("unmet-premise", title=title(spec), premise=premise), help_)
        return


def may_lack_brackets(spec: Spec) -> bool:
    """Return whether a valid specification has the form ``G a -> b``."""
    return any(map(_unbracketed_always, _implications(parse(spec.text, spec.logic))))


def _implications(node: Node) -> Iterator[Binary]:
    """Yield the implications that a formula requires, outermost first. ``a -> FALSE`` only forbids its premise."""
    match node:
        case Binary("->", _, conclusion) if not isinstance(conclusion, ConstantNode):
            yield node
            yield from _implications(conclusion)
        case Binary("&", left, right):
            yield from _implications(left)
            yield from _implications(right)
        case Unary("G" | "AG", operand):
            yield from _implications(operand)


def _unbracketed_always(node: Binary) -> Unary | None:
    """Return the operator that begins the left side of an operation, if that is "always" and no bracket precedes it."""
    left = node.left
    if left.start != node.start:
        return None
    if isinstance(left, Binary):
        return _unbracketed_always(left)
    return left if isinstance(left, Unary) and left.operator in _ALWAYS else None
