"""Checks the ``config`` of a design against Kafka's catalogue of topic settings, as for a topic in broker files."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache, partial

from momlint.base.versions import Version, parse_version
from momlint.base.written_numbers import plain_number_advice
from momlint.findings import Place, Problem
from momlint.model.facts.catalogues import catalogue_of
from momlint.model.facts.stores import Location
from momlint.model.facts.topic_defaults import setting_type
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.resolved import Topology
from momlint.model.topology.rows import MAX_ALIKE, for_all_places
from momlint.readers.products.kafka.model.servers import ServerSetting
from momlint.readers.products.kafka.nodes.setting_checks import topic_problems
from momlint.source.special_spaces import stray_character_advice


def config_problems(loaded: LoadedTopology) -> Iterator[Problem]:
    """Yield the names and values that Kafka refuses. Many cells of one column share a problem."""
    assert loaded.topology is not None
    problem_with = cache(partial(_problem_with, _stated_releases(loaded.topology)))
    # The values of each written setting, with the places that its rows give them.
    values: dict[tuple[Place, str], dict[Place, str]] = defaultdict(dict)
    for entry in loaded.topology.entries:
        for key, text in entry.config.items():
            place = entry.config_place(key)
            values[loaded.origins.written(place), key][place] = text
    for (written, key), texts in values.items():
        name_location = loaded.locate_entry(written.key)[:2]
        if unknown := problem_with(key, None, name_location):
            yield unknown
            continue
        by_cell: dict[Location, Problem] = {}
        for place, text in texts.items():
            if invalid := problem_with(key, text, name_location):
                advised = replace(invalid, help=_help(invalid, key, text))
                by_cell[loaded.locate(place)[:2]] = _at_value(loaded, advised, place)
        problems = [*by_cell.values()]
        if len(problems) > MAX_ALIKE:
            problems = [replace(problems[0], message=for_all_places(problems[0].message, len(problems)))]
        yield from problems


def _stated_releases(topology: Topology) -> list[Version]:
    releases = {*topology.releases.values(), *(member.release for each in topology.clusters for member in each.members)}
    return [Version(numbers) for numbers in sorted(filter(None, releases))]


def _problem_with(releases: Sequence[Version], key: str, text: str | None, location: Location) -> Problem | None:
    """Return the problem with a setting, unless one of the `releases` accepts it. Without `text`, check its name."""
    problem = None
    for release in releases or [_latest_with(key)]:
        problem = next(topic_problems({key: ServerSetting(text, key, location)}, release, is_literal=True), None)
        if problem is None:
            break
    return problem


def _latest_with(key: str) -> Version:
    """Return the last release that has a setting, or else the last one."""
    catalogue = catalogue_of("kafka-topic")
    return parse_version([*(catalogue.history(key) or catalogue.releases)][-1], "")


def _at_value(loaded: LoadedTopology, problem: Problem, place: Place) -> Problem:
    file, span, _ = loaded.locate(place)
    related = tuple(filter(None, [loaded.entry_of_row(place)]))
    return replace(problem, file=file, span=span, related=related)


def _help(problem: Problem, key: str, text: str) -> str:
    """Return the advice for a refused value. It names the cause if a spreadsheet or a word processor has changed it."""
    about_number = plain_number_advice(text) if setting_type(key) == "number" else ""
    duration = ", or a duration such as `14d`" if key.endswith(".ms") else ""
    return about_number or "; ".join(filter(None, (stray_character_advice(text), problem.help + duration)))
