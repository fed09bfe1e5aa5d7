"""Resolves the recovery tables in ``failures.recovery``."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place
from momlint.model.topology.files import join
from momlint.model.topology.resolution.brokers import BrokerResolver
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolution.route_patterns import BrokerPatterns, Precedence
from momlint.model.topology.resolution.scenarios import Scenarios
from momlint.model.topology.resolved import Colour, PlanRecord, RecoveryRow
from momlint.model.topology.validation.validate import CachedModels, Path

if TYPE_CHECKING:
    from momlint.model.topology.resolution.recovery_patterns import PatternRoute
    from momlint.model.topology.sections.failures import RecoveryRowEntry


def _scenarios_of(route: RecoveryRowEntry) -> tuple[str, Sequence[str]]:
    """Return the key and the names of a route's list of scenarios."""
    if "excepted" in route.model_fields_set:
        return "except", route.excepted
    if "scenarios" in route.model_fields_set:
        return "scenarios", route.scenarios
    if "colors" in route.model_fields_set:
        return "colors", route.colors
    return "colours", route.colours


class _CachedTable(NamedTuple):
    """The cached routes of a fully resolved recovery table at `place`.

    `known` holds the broker names and colour names in index order.
    """

    place: Place
    known: tuple[tuple[str, ...], tuple[str, ...]]
    rows: list[RecoveryRow]

    def fits(self, place: Place, known: tuple[tuple[str, ...], tuple[str, ...]]) -> bool:
        """Return whether the cache is valid for this table location and these broker and colour names."""
        return self.place == place and self.known == known


class RecoveryResolver:
    """Resolves recovery routes against the declared brokers and colours."""

    def __init__(self, context: ResolutionContext, brokers: BrokerResolver, scenarios: Scenarios) -> None:
        self._context = context
        self._brokers = brokers
        self._scenarios = scenarios
        self._patterns = BrokerPatterns(context, brokers)
        self._pattern_routes: list[PatternRoute] = []
        self._pattern_places: list[Place] = []
        #: Whether the topology has recovery routes but declares no colours.
        self.rows_without_colours = False

    def resolve(
        self, directories: Sequence[str], colours: Sequence[Colour]
    ) -> tuple[Sequence[RecoveryRow] | None, str | None]:
        """Return the inline recovery routes and the path of the recovery file. Either may be None.

        The routes are None if the topology has no inline routes. They are an empty list if none of them can be used.
        """
        rows: list[RecoveryRow] = []
        # The first `failures.recovery` key. Inline tables may span documents, but a file must be the only source.
        first_section: Place | None = None
        file: str | None = None
        # Where the table of each broker is declared, by the broker's name.
        table_places: dict[str, Place] = {}
        known = (tuple(self._brokers.index), tuple(self._scenarios.colour_index))
        for document, model in self._context.models:
            recovery = model.failures.recovery if model.failures is not None else None
            if recovery is None:
                continue
            section = Place(document, ("failures", "recovery"), "key")
            if not isinstance(recovery, dict):
                if first_section is not None:
                    self._context.report_duplicate("`failures.recovery`", section, first_section)
                    continue
                first_section = section
                file = join(directories[document], recovery.file)
                self._context.section_places["failures.recovery.file"] = Place(
                    document, ("failures", "recovery", "file"), "value"
                )
                continue
            if file is not None and first_section is not None:
                self._context.report_duplicate("`failures.recovery`", section, first_section)
                continue
            first_section = first_section or section
            for broker_name, entries in recovery.items():
                path = ("failures", "recovery", broker_name)
                place = Place(document, path, "key")
                first = table_places.setdefault(broker_name, place)
                if first is not place:
                    self._context.report_duplicate(f"the recovery table of broker `{broker_name}`", place, first)
                    self._context.incomplete.add("failures.recovery")
                    continue
                rows += self._resolve_table(broker_name, entries, place, known)
        # An empty section counts as absent, unless it is empty because its routes were invalid.
        has_routes = bool(rows or self._pattern_routes)
        is_absent = not has_routes and "failures.recovery" not in self._context.incomplete
        # Recovery routes apply per colour, so they have no effect without colours. This is reported later.
        self.rows_without_colours = has_routes and not self._scenarios.colour_index
        if self.rows_without_colours:
            rows = []
            self._context.incomplete.add("failures.recovery")
        elif self._pattern_routes:
            from momlint.model.topology.resolution.recovery_patterns import PatternRows

            brokers = len(self._brokers.declared)
            return PatternRows(rows, self._pattern_routes, self._pattern_places, brokers, colours), None
        is_inline = first_section is not None and file is None
        if is_absent or not is_inline:
            return None, file
        return rows, file

    def plan_record(self) -> PlanRecord | None:
        """Return the first ``failures.planned``, if there is one."""
        for document, model in self._context.models:
            if model.failures is not None and (planned := model.failures.planned) is not None:
                tables = Place(document, ("failures", "recovery"))
                return PlanRecord(planned.network, frozenset(planned.added), tables)
        return None

    def _resolve_table(
        self,
        broker_name: str,
        entries: Sequence[RecoveryRowEntry] | None,
        place: Place,
        known: tuple[tuple[str, ...], tuple[str, ...]],
    ) -> list[RecoveryRow]:
        """Resolve one table, and report its unknown names. Return its exact routes, and keep those with patterns.

        `entries` caches the result. See `_CachedTable` for `known`.
        """
        document, path = place.document, place.path
        table_pattern = self._patterns.pattern(broker_name)
        locations = self._brokers_named(broker_name, place)
        if isinstance(entries, CachedModels) and entries.resolved is not None and entries.resolved.fits(place, known):
            cached: list[RecoveryRow] = entries.resolved.rows
            return cached
        rows: list[RecoveryRow] = []
        has_patterns = table_pattern is not None
        for position, entry in enumerate(entries or ()):
            row_path = (*path, self._context.source_index(document, path, position))
            field, names = _scenarios_of(entry)
            inverted = field == "except"
            colours = self._route_colours(names, document, (*row_path, field))
            # With `except`, a route still applies if all the scenarios that it names are unknown.
            has_scenarios = bool(colours) or not names or inverted
            row_place = Place(document, row_path)
            if table_pattern or self._patterns.pattern(entry.to) or self._patterns.pattern(entry.via):
                has_patterns = True
                self._add_pattern_route(entry, row_place, table_pattern, locations, colours, inverted)
                continue
            to = self._brokers.look_up(entry.to, document, (*row_path, "to"), "value")
            via = self._brokers.look_up(entry.via, document, (*row_path, "via"), "value")
            if not locations or to is None or via is None or not has_scenarios:
                self._context.incomplete.add("failures.recovery")
                continue
            rows.append(RecoveryRow(row_place, locations[0], to, via, colours, inverted))
        is_settled = not (has_patterns or self._brokers.unknown or self._scenarios.unknown_colours)
        if isinstance(entries, CachedModels) and is_settled:
            entries.resolved = _CachedTable(place, known, rows)
        return rows

    def _brokers_named(self, name: str, place: Place) -> list[int] | None:
        """Return the brokers that a name or a pattern stands for, or None for an unknown name."""
        if self._patterns.pattern(name):
            return self._patterns.matching(name, place)
        broker = self._brokers.look_up(name, place.document, place.path, place.part)
        return None if broker is None else [broker]

    def _add_pattern_route(
        self,
        entry: RecoveryRowEntry,
        place: Place,
        table_pattern: str | None,
        locations: Sequence[int] | None,
        colours: tuple[int, ...],
        inverted: bool,
    ) -> None:
        """Keep a route with a pattern for expansion, or report why it is invalid."""
        # Import lazily, because the expansion needs numpy.
        from momlint.model.topology.resolution.recovery_patterns import PatternRoute

        destinations = self._brokers_named(entry.to, Place(place.document, (*place.path, "to"), "value"))
        via_place = Place(place.document, (*place.path, "via"), "value")
        via = None
        if not self._patterns.pattern(entry.via):
            via = self._brokers.look_up(entry.via, via_place.document, via_place.path, "value")
            has_next_hop = via is not None
        elif not (has_next_hop := entry.via == entry.to):
            help_ = f'name one broker, or write `to: "{entry.via}"` to reach each of these brokers directly'
            self._context.drafts.append(
                Draft("MOM102", via_place, phrase("next-hop-pattern", pattern=entry.via), help_)
            )
        if locations is None or destinations is None or not has_next_hop:
            self._context.incomplete.add("failures.recovery")
            return
        precedence = Precedence(self._patterns.pattern(entry.to), table_pattern)
        position = len(self._pattern_places)
        self._pattern_places.append(place)
        self._pattern_routes.append(PatternRoute(position, precedence, locations, destinations, via, colours, inverted))

    def _route_colours(self, names: Sequence[str], document: int, path: Path) -> tuple[int, ...]:
        """Return the distinct colours that a route names, and record the names that are unknown."""
        colours: list[int] = []
        for position, name in enumerate(names):
            colour = self._scenarios.colour_index.get(name)
            if colour is None:
                self._context.incomplete.add("failures.recovery")
                self._scenarios.unknown_colours.setdefault(name, []).append(Place(document, (*path, position)))
            else:
                colours.append(colour)
        return tuple(dict.fromkeys(colours))
