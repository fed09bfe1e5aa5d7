"""Reports the lines of broker files that contradict a setting which the proof of their design needs.

The design alone lists ``persistence true`` under ``You must set``. If a broker's file has no such line, the list keeps
the setting. If it says ``persistence false``, that line is an error.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from momlint.base.phrasing import phrase
from momlint.deployments.designs.context import DIFFERS, Difference, Sides
from momlint.findings import Draft, Finding, Severity
from momlint.findings.settings import Setting
from momlint.plan.backlogs import CONDITION as BACKLOG_LIMITS
from momlint.source.placeholders import unknown_names

if TYPE_CHECKING:
    from momlint.model.facts.stores import Location


class StatedValue(NamedTuple):
    """The `text` of a value in a broker's files."""

    text: str
    location: Location


#: Gets a setting and one of the names in its scope. Returns the values in the files that differ from the needed one.
FindStated: TypeAlias = Callable[[Setting, str], Iterable[StatedValue]]


def judged(
    sides: Sides, unconfirmed: Iterable[Setting], find_stated: FindStated, findings: Sequence[Finding]
) -> tuple[set[Setting], list[Difference]]:
    """Return the settings that the files leave open, and a difference for each line that contradicts one.

    A line that is already the error of one of the `findings` gets no second one.
    """
    reported = {(finding.file, finding.span.start.line) for finding in findings if finding.severity is Severity.ERROR}
    open_settings = set()
    differences: dict[Location, Difference] = {}
    for setting in unconfirmed:
        names = []
        for name in setting.where.names:
            values = [value for value in find_stated(setting, name) if not unknown_names(value.text)]
            if not values:
                names.append(name)
            for value in values:
                file, span = value.location
                if _is_contradicted(setting, value.text) and (file, span.start.line) not in reported:
                    differences.setdefault(value.location, _difference(sides, setting, name, value))
        if names or not setting.where.names:
            open_settings.add(setting._replace(where=setting.where._replace(names=tuple(names))))
    return open_settings, [*differences.values()]


def _is_contradicted(setting: Setting, text: str) -> bool:
    """Return False for another value that the checks of the deployment judge by themselves."""
    if setting.condition == BACKLOG_LIMITS:
        # The check of `max_outage` reads the deployed limits, unless the servers of a cluster disagree.
        return setting.is_minimum and text.isdecimal()
    numbers = [int(number[:20]) for number in (setting.default or "", setting.value, text) if number.isdecimal()]
    # The design needs more than the default, and the file has more still.
    return not (len(numbers) == 3 and numbers[0] < numbers[1] < numbers[2])


def _difference(sides: Sides, setting: Setting, name: str, value: StatedValue) -> Difference:
    wanted = f"`{setting.value}`{' or more' if setting.is_minimum else ''}"
    draft = Draft(
        DIFFERS,
        sides.topology.place.at_setting(value.location),
        phrase("design-setting-contradicted", name=setting.name, wanted=wanted, found=value.text),
        f"set it to {wanted}: {setting.reason}",
        label="contradicts the design",
        data={"broker": name, "key": setting.name},
    )
    return Difference(draft, keys=(("setting", setting.name, value.text),))
