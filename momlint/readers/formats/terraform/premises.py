"""The assumptions under which a Terraform expression is evaluated, and the evaluator's interface.

Inside ``count = var.on ? 1 : 0``, for example, a resource's arguments are evaluated under the premise that ``var.on``
is true. Loops and traversals use `ExpressionEvaluator`, so that they need not import the evaluator.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple, Protocol, Self

from momlint.readers.formats.conditions import Guard
from momlint.readers.formats.terraform.tree import Expression


class Premise(NamedTuple):
    """What a scope assumes. `name` is the unknown value that decides whether its instance exists, or is empty."""

    guard: Guard = True
    name: str = ""
    is_sample: bool = False
    #: The product of the numbers of cases of the expressions around the current one.
    cases: int = 1
    #: The number of ``for`` expressions over samples around the current one.
    loops: int = 0


class ExpressionEvaluator(Protocol):
    """See `momlint.readers.formats.terraform.evaluation.ExpressionScope`."""

    premise: Premise

    def evaluate(self, expression: Expression) -> Any:
        """Evaluate an expression."""

    def with_names(self, names: Mapping[str, Any]) -> Self:
        """Return an inner scope."""

    def assuming(self, guard: Guard, **changes: Any) -> Self:
        """Return the scope in which a guard holds too."""

    def require(self, guard: Guard) -> None:
        """Record that the current operation is an error unless a guard holds."""

    def reference(self, name: str) -> Any:
        """Return a value that only ``--var`` can supply."""
