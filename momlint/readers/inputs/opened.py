"""Defines what the readers add to an opened input that has broker configuration.

A *hypothesis* is an assumption about a gap, such as "this unknown filter matches everything".
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from momlint.model.opened import Opened

if TYPE_CHECKING:
    from momlint.findings import Problem
    from momlint.model.network.linking import Assumption
    from momlint.readers.formats.guesses import Guess
    from momlint.readers.formats.model import Service


@dataclass(slots=True)
class OpenedDeployment(Opened):
    """A deployment, or a manifest with its configuration files."""

    #: Opens the unit again under a hypothesis. A deployment that was opened under one has None.
    assuming: Callable[[Assumption], OpenedDeployment] | None = None
    #: Opens the unit again without its optional config fragments. It is None if there are none.
    without_optional: Callable[[], OpenedDeployment] | None = None
    #: Opens a described deployment as a supplement (see `Deployment.is_supplement`).
    undescribed: Callable[[], OpenedDeployment] | None = None
    #: Whether that supplement may have findings that this unit lacks.
    may_hide_findings: bool = False
    #: The gaps that its brokers were checked without. See `momlint.readers.inputs.groups.address_gaps`.
    idle_gaps: Sequence[Problem] = ()
    #: The gaps of its projects that hide no link. `momlint.deployments.incomplete` decides whether they count.
    linkless_gaps: Sequence[Problem] = ()
    #: The services of its projects, by the id that their brokers have.
    workloads: dict[str, Service] = field(default_factory=dict)
    #: These are as in `momlint.readers.formats.model.Project`.
    guesses: Sequence[Guess] = ()
    values: Sequence[str] = ()

    @property
    def omitted_gaps(self) -> Sequence[Problem]:
        """Return the idle gaps, and those that hide no link."""
        return [*self.idle_gaps, *self.linkless_gaps]
