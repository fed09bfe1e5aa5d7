"""Looks up the source location and text of the lines that define routes, links and colours."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Literal, TypeAlias

from momlint.findings import Place, Position, Span, span_object
from momlint.findings.masking import mask_lines
from momlint.findings.masking.lengths import before_masks, shortened_line
from momlint.model.topology.resolved import Topology

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import RecoveryRow, TableRow


#: The kind of an existing line, or of a line to add.
LineKind: TypeAlias = Literal["row", "link", "colour", "new-row", "new-link"]


@dataclass(frozen=True, slots=True)
class ConfigLine:
    """A config line in the output of `why` or ``--coverage``.

    `name` describes it, such as ``link 1--2``. `text` is the stripped source line, or empty if unavailable. `span`
    marks the relevant part. `change` is the suggested fix for a failed delivery.
    """

    kind: LineKind
    name: str
    file: str
    span: Span
    text: str
    change: str = ""

    def plain(self) -> dict[str, Any]:
        """Return the line as a JSON-compatible dictionary."""
        return {
            "kind": self.kind,
            "name": self.name,
            "file": self.file,
            "span": span_object(self.span),
            "text": self.text,
            **({"change": self.change} if self.change else {}),
        }

    @property
    def location(self) -> str:
        """Return ``file:line:column``."""
        return f"{self.file}:{self.span.start.line}:{self.span.start.column}"

    @property
    def order(self) -> tuple[str, Position, str, str]:
        """Return a key that sorts lines by source location."""
        return self.file, self.span.start, self.kind, self.name


class Lines:
    """Looks up the config lines of one topology."""

    def __init__(self, loaded: LoadedTopology, topology: Topology) -> None:
        self._loaded = loaded
        self._topology = topology
        self._texts = {source.file: mask_lines(source.lines) for source in loaded.sources}

    def row(self, number: int, dest: int, change: str = "") -> ConfigLine:
        """Return the line of route `number`. For a static route, the span marks the destination `dest`."""
        ids = self._topology.brokers
        if self._topology.recovery_rows is not None:
            route: RecoveryRow | TableRow = self._topology.recovery_rows[number]
            place = route.place
        else:
            static_route = self._topology.table_rows[number]
            route, place = static_route, static_route.destination_place(dest)
        return self._line("row", f"route at {ids[route.location].id} for {ids[dest].id}", place, change)

    def entry(self, place: Place) -> ConfigLine:
        """Return the line of the routing entry that a hop follows."""
        return self._line("row", "", place, "")

    def link(self, number: int) -> ConfigLine:
        """Return the line that declares link `number`."""
        link = self._topology.links[number]
        return self._line("link", f"link {link.id}", link.place, "")

    def colour(self, number: int, change: str = "") -> ConfigLine | None:
        """Return the line that declares colour `number`, or None if the colour is not declared."""
        if not self._topology.colours_declared or number >= len(self._topology.colours):
            return None
        colour = self._topology.colours[number]
        return self._line("colour", f"scenario {colour.name}", colour.place, change)

    def failure(self, name: str, change: str) -> ConfigLine:
        """Return the line of a broker or link that fails in a scenario which the topology does not declare."""
        topology = self._topology
        places = {link.id: link.place for link in topology.links} | {node.id: node.place for node in topology.brokers}
        return self._line("colour", f"failure of {name}", places[name], change)

    def new_row(self, location: int, dest: int, change: str) -> ConfigLine:
        """Return a suggested new route, located at the broker's table or where that table belongs."""
        ids = self._topology.brokers
        rows: list[RecoveryRow] | list[TableRow] = list(self._topology.table_rows)
        section = "routing.tables"
        if self._topology.recovery_rows is not None:
            rows, section = list(self._topology.recovery_rows), "failures.recovery"
        place = next((route.table_place for route in rows if route.location == location), None)
        if place is None:
            places = self._topology.section_places
            place = places.get(section) or places.get("routing.protocol") or self._topology.place
        return self._line("new-row", f"new route at {ids[location].id} for {ids[dest].id}", place, change)

    def new_link(self, tail: int, head: int, change: str) -> ConfigLine:
        """Return a suggested new link, located at the ``links`` section or at the router that needs it."""
        ids = self._topology.brokers
        place = self._topology.section_places.get("links") or self._topology.place
        if self._loaded.configuration is not None:
            place = ids[tail].config_place or ids[tail].place
        return self._line("new-link", f"new link {ids[tail].id}--{ids[head].id}", place, change)

    def _line(self, kind: LineKind, name: str, place: Place, change: str) -> ConfigLine:
        file, span, _ = self._loaded.locate(place)
        lines = self._texts.get(file, ())
        text = shortened_line(lines, span.start.line).strip()
        return ConfigLine(kind, name, file, before_masks(lines, span), text, change)
