"""Defines the comparison of a published result with a computed one, and the settings of a run."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple


class Result(NamedTuple):
    """A published result beside momlint's. `agrees` is None if the two cannot be compared.

    `cause` names the entry of docs/sources.md that explains why they may differ, or why they cannot be compared.
    """

    where: str
    subject: str
    published: str
    computed: str
    agrees: bool | None
    cause: str = ""
    #: Whether the document gives a formula, and no value.
    is_from_formula: bool = False

    @property
    def outcome(self) -> str:
        """Return the outcome of the comparison."""
        if self.agrees:
            return "fits the formula" if self.is_from_formula else "same"
        if not self.cause:
            return "UNEXPLAINED"
        return "not comparable" if self.agrees is None else "different"

    @property
    def remark(self) -> str:
        """Return the outcome with its cause."""
        return f"{self.outcome} [{self.cause}]" if self.cause and not self.agrees else self.outcome


def compared(where: str, subject: str, published: object, computed: object, cause: str = "") -> Result:
    """Compare two values that should be equal."""
    return Result(where, subject, str(published), str(computed), published == computed, cause)


def ranked(where: str, subject: str, published: str, values: dict[str, float], cause: str = "") -> Result:
    """Test the published claim that the entry `published` is lower than all other `values`."""
    is_lowest = all(values[published] < value for name, value in values.items() if name != published)
    computed = ", ".join(f"{name} {value:.3g}" for name, value in values.items())
    return Result(where, subject, f"{published} lowest", computed, is_lowest, cause)


@dataclass
class Settings:
    """The folder for the plots, and whether to use few seeds and small sizes. `drawn` lists the plots so far."""

    plots: Path
    is_quick: bool
    drawn: list[str] = field(default_factory=list)

    def seeds(self, count: int) -> int:
        """Return `count`, or a tenth of it in a quick run."""
        return max(1, count // 10) if self.is_quick else count

    def draw(self, name: str, svg: str) -> None:
        """Write a plot."""
        (self.plots / name).write_text(svg, encoding="utf-8")
        self.drawn.append(name)
