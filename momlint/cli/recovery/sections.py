"""Formats a plan as sections of a topology file. Scenarios that the file has at the top level stay there."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.model.topology.spellings import SCENARIO_KEYS
from momlint.plan.recovery.write import colour_entries, failures_yaml, recovery_yaml
from momlint.prove.routed.recovery.colours import record_lines

if TYPE_CHECKING:
    from momlint.model.routed.recovery_tables import RecoveryTable
    from momlint.model.topology import LoadedTopology, Topology
    from momlint.plan.recovery.write import Form
    from momlint.prove.routed.recovery.colours import PlannedColour


class PlanSections(NamedTuple):
    """The planned `colours` of a topology, with the routes of `table` or a reference to `file`."""

    topology: Topology
    colours: Sequence[PlannedColour]
    table: RecoveryTable | None
    file: str | None = None
    form: Form = "auto"

    def text(self, loaded: LoadedTopology) -> str:
        """Return the sections that replace those of the `loaded` file."""
        assert loaded.topology is not None
        key = next((key for _, document in loaded.documents for key in SCENARIO_KEYS if document.find((key,))), None)
        lines = [*failures_yaml(*self, with_colours=key is None), *(f"  {line}\n" for line in self.record())]
        is_unchanged = [colour.place for colour in self.colours] == [colour.place for colour in loaded.topology.colours]
        if key is not None and not is_unchanged:
            lines[:0] = [f"{key}:\n", *(f"  {entry}\n" for entry in colour_entries(self.topology, self.colours))]
        return "".join(lines)

    def added_colours(self) -> list[str]:
        """Return the YAML entries of the colours that the file lacks."""
        return colour_entries(self.topology, [colour for colour in self.colours if colour.place is None])

    def recovery(self) -> list[str]:
        """Return the lines of the ``recovery`` entry, without its indentation."""
        return [line.removeprefix("  ") for line in "".join(recovery_yaml(*self)).rstrip("\n").split("\n")]

    def record(self) -> list[str]:
        """Return the lines of the ``planned`` entry, without its indentation."""
        return record_lines(self.topology, self.colours)
