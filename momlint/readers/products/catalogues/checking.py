"""Checks a product's settings: each name and value against a catalogue, and several settings against each other.

`fault_of` judges one setting. `setting_problems` also words the findings. They never quote a value, because it may be a
secret.

`broken_rules` checks the rules across settings. Each product lists its rules in a table::

    RULES = (
        at_most("replica.fetch.wait.max.ms", "replica.lag.time.max.ms"),
        SettingRule(
            ("listeners", "advertised.listeners"), _unbound_listener, "add the listener to `{0}`", since=(3, 0)
        ),
    )

A release between two of the catalogue gets a finding only if both refuse the setting. Without a version, an unknown
name counts only if it is one typing error from a known one. For a series outside the catalogue, an invalid value is
only a warning.
"""

from __future__ import annotations

import enum
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache, lru_cache
from typing import Final, NamedTuple, Protocol, TypeVar

from momlint.base.phrasing import joined, phrase
from momlint.base.spelling import most_alike
from momlint.base.versions import Version, parse_version
from momlint.findings import Fix, Problem
from momlint.model.facts.catalogues import Catalogue, Definition, ValueType, catalogue_of
from momlint.model.facts.stores import Location
from momlint.readers.checks.certainty import graded

#: The most faults that are reported for one configuration.
MAX_FAULTS: Final = 20
#: The most unknown names of one configuration that are compared with the catalogue's.
_MAX_COMPARED: Final = 200
_LONGEST_NAME: Final = 120


def fault_of(catalogue: Catalogue, key: str, text: str | None, releases: Sequence[str]) -> SettingFault | None:
    """Return the fault of a setting, unless one of the `releases` accepts it. If `text` is None, check only the key."""
    history = catalogue.history(key)
    if not history:
        return SettingFault(FaultKind.UNKNOWN)
    defining = [release for release in releases if release in history]
    if not defining:
        position = catalogue.releases.index(releases[-1])
        later = [release for release in catalogue.releases[position:] if release in history]
        if later:
            return SettingFault(FaultKind.NOT_YET_ADDED, later[0])
        return SettingFault(FaultKind.REMOVED, [*history][-1])
    if text is None or any(history[release].accepts(text) for release in defining):
        return None
    return SettingFault(FaultKind.INVALID, defining[-1], history[defining[-1]])


def broken_rules(
    rules: Iterable[SettingRule], value_of: Callable[[str], _Value], version: Version
) -> Iterator[tuple[list[_Value], str, str]]:
    """Yield the values, the message and the advice of each broken rule.

    A rule is skipped if one of its values is unknown, or if it depends on an unknown version.
    """
    for rule in rules:
        if (rule.since or rule.before) and not version.numbers:
            continue
        if not version.at_least(*rule.since) or (rule.before and version.at_least(*rule.before)):
            continue
        values = [value_of(key) for key in rule.keys]
        if all(value.text is not None for value in values) and (message := rule.fault(*values)):
            yield values, message, rule.advice.format(*(value.name for value in values))


class FaultKind(enum.Enum):
    """What is wrong with a setting."""

    UNKNOWN = enum.auto()
    NOT_YET_ADDED = enum.auto()
    REMOVED = enum.auto()
    INVALID = enum.auto()


class SettingFault(NamedTuple):
    """A fault, and the release that shows it: the first or the last that has the setting, or one that refuses it."""

    kind: FaultKind
    release: str = ""
    definition: Definition = Definition()


class WrittenSetting(NamedTuple):
    """A setting in the user's files. `key` is the catalogue's name, and `name` the user's, such as a variable."""

    key: str
    #: The value, or None if it is unknown.
    text: str | None
    name: str
    location: Location
    #: Turns another key into the form of `name`.
    spell: Callable[[str], str] = str


def expectation(types: Iterable[ValueType]) -> str:
    """Describe the valid values, to follow the word "write"."""
    return ", or ".join(dict.fromkeys(map(_description, types)))


def _description(value_type: ValueType) -> str:
    if value_type.choices:
        choices = [f"`{choice}`" for choice in value_type.choices]
        return f"a list of {joined(choices, 'or')}" if value_type.separator else joined(choices, "or")
    noun = value_type.expected or f"a value of the type `{value_type.name}`"
    minimum, maximum = value_type.minimum, value_type.maximum
    if minimum is not None and maximum is not None:
        return f"{noun} from {minimum} to {maximum}"
    if minimum is not None:
        return f"{noun} of at least {minimum}"
    return noun if maximum is None else f"{noun} up to {maximum}"


def nearest_name(key: str, names: Iterable[str], likeness: float = 0.8) -> str | None:
    """Return the name that is most like `key`, if any is similar. A ``*`` in a name takes that part from `key`."""
    candidates = {_filled(name, key).lower(): _filled(name, key) for name in names}
    similar = most_alike(key[:_LONGEST_NAME].lower(), candidates, likeness)
    return None if similar is None else candidates[similar]


def misspelt_name(key: str, names: Iterable[str]) -> str | None:
    """Return the name that differs from `key` only in case, in separators or by one typing error."""
    return next(misspelt_names(key, names), None)


def misspelt_names(key: str, names: Iterable[str]) -> Iterator[str]:
    """Yield every name that `misspelt_name` could return."""
    from momlint.base.compound_names import misspells
    from momlint.base.spelling import differ_in_number, is_near

    for name in (_filled(template, key) for template in names):
        if name == key or abs(len(name) - len(key)) > 2 or differ_in_number(name, key):
            continue
        if misspells(key, name) or (len(name) >= 8 and is_near(key, name, 1)):
            yield name


def _filled(name: str, key: str) -> str:
    if "*" not in name or name.count(".") != key.count("."):
        return name
    parts = zip(name.split("."), key.split("."), strict=True)
    return ".".join(written if part == "*" else part for part, written in parts)


def setting_problems(
    catalogue: Catalogue,
    settings: Iterable[WrittenSetting],
    version: Version,
    *,
    doubt: str = "",
    has_unknown_plugin: bool = False,
) -> Iterator[tuple[WrittenSetting, Problem]]:
    """Yield the settings that the product refuses (MOM813) or ignores (MOM840), each with its problem.

    `doubt` names what may change the configuration before the product reads it.
    """
    releases = catalogue.releases_for(version)
    reported = compared = 0
    for setting in settings:
        fault = fault_of(catalogue, setting.key, setting.text, releases)
        if fault is None or reported == MAX_FAULTS:
            continue
        if fault.kind is FaultKind.INVALID:
            problem = _invalid_value(catalogue, setting, fault, version, doubt)
        elif fault.kind is not FaultKind.UNKNOWN:
            problem = _other_release(catalogue, setting, fault, version, doubt)
        elif has_unknown_plugin or compared == _MAX_COMPARED:
            continue
        else:
            compared += 1
            problem = _unknown_name(catalogue, setting, version, doubt)
        if problem is not None:
            reported += 1
            yield setting, problem


def _invalid_value(
    catalogue: Catalogue, setting: WrittenSetting, fault: SettingFault, version: Version, doubt: str
) -> Problem | None:
    history = catalogue.history(setting.key)
    likely = catalogue.releases_for(version) if version.numbers else catalogue.releases[-1:]
    if catalogue.ignores_unknown and not all(release in history for release in likely):
        doubt = doubt or f"your release of {catalogue.title} does not have the setting"
    if _is_outside(catalogue, version):
        doubt = doubt or f"your release differs from {catalogue.title} {fault.release} in this setting"
    message = phrase("setting-value-refused", product=catalogue.title, name=setting.name[:_LONGEST_NAME])
    return graded(_problem("MOM813", setting, message, f"write {expectation(fault.definition.types)}"), doubt)


def _other_release(
    catalogue: Catalogue, setting: WrittenSetting, fault: SettingFault, version: Version, doubt: str
) -> Problem | None:
    """Return the problem with a setting that only other releases have. It is harmless to set an ignored one early."""
    title, name = catalogue.title, setting.name[:_LONGEST_NAME]
    if fault.kind is FaultKind.REMOVED:
        help_ = f"remove it, or use the setting that replaces it; {title} {fault.release} still had it"
    else:
        help_ = f"remove it, or upgrade the broker; {title} {fault.release} has it"
        doubt = doubt or _doubt_about_patch(catalogue, version)
    if not catalogue.ignores_unknown:
        message = phrase("setting-not-in-release", product=title, name=name)
        return graded(_problem("MOM813", setting, message, help_), doubt)
    if fault.kind is FaultKind.REMOVED:
        return _problem("MOM840", setting, phrase("removed-setting-ignored", product=title, name=name), help_)
    return None


@cache
def _names_in(catalogue: Catalogue, releases: tuple[str, ...]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(name for release in releases for name in catalogue.names(release)))


@lru_cache(maxsize=1024)  # The members of a cluster repeat their settings.
def _meant_name(key: str, names: tuple[str, ...]) -> str | None:
    return misspelt_name(key, names)


def _unknown_name(catalogue: Catalogue, setting: WrittenSetting, version: Version, doubt: str) -> Problem | None:
    """Return the problem with a name that no release has. If the version may be newer, only a misspelling counts."""
    if _is_outside(catalogue, version):
        if not _is_newer(catalogue, version):
            return None
        doubt = doubt or f"a release after {catalogue.title} {catalogue.releases[-1]} has added the setting"
    title, name = catalogue.title, setting.name[:_LONGEST_NAME]
    names = _names_in(catalogue, catalogue.releases_for(version))
    meant = _meant_name(setting.key[:_LONGEST_NAME], names)
    if meant is None and (catalogue.ignores_unknown or not catalogue.covers(version)):
        return None
    if meant is None and catalogue.releases_for(version) == catalogue.releases[-1:]:
        doubt = doubt or _doubt_about_patch(catalogue, version)
    spellings = map(setting.spell, misspelt_names(setting.key[:_LONGEST_NAME], names))
    fix = Fix("respell", ("", name, *spellings)) if meant and not doubt else None
    meant = meant or nearest_name(setting.key, names)
    help_ = f"did you mean `{setting.spell(meant)}`?" if meant else "correct the name, or remove the setting"
    if catalogue.ignores_unknown:
        return _problem("MOM840", setting, phrase("unknown-setting-ignored", product=title, name=name), help_, fix=fix)
    if meant and doubt:
        help_ = f"the nearest name is `{setting.spell(meant)}`"
    message = phrase("unknown-setting-refused", product=title, name=name)
    return graded(_problem("MOM813", setting, message, help_, fix=fix), doubt)


def _doubt_about_patch(catalogue: Catalogue, version: Version) -> str:
    """Return a doubt if the version may be a later patch than the catalogue's release of its series."""
    release = catalogue.releases_for(version)[0]
    numbers = parse_version(release, "").numbers
    if len(numbers) == 3 and version.numbers[:2] == numbers[:2] and version.at_least(*numbers[:2], numbers[2] + 1):
        return f"a patch after {catalogue.title} {release} has added the setting"
    return ""


def _is_outside(catalogue: Catalogue, version: Version) -> bool:
    """Return whether a version is known to be in an older or a newer series than those of the catalogue."""
    return not version.at_least(*parse_version(catalogue.releases[0], "").numbers[:2]) or _is_newer(catalogue, version)


def _is_newer(catalogue: Catalogue, version: Version) -> bool:
    return version.numbers[:2] > parse_version(catalogue.releases[-1], "").numbers[:2]


def _problem(code: str, setting: WrittenSetting, message: str, help_: str, *, fix: Fix | None = None) -> Problem:
    file, span = setting.location
    return Problem(code, span, message, help_, file=file, fix=fix)


class NamedValue(Protocol):
    """The value of a setting in effect."""

    @property
    def text(self) -> str | None:
        """Return the value. It is empty if the setting is unset, and None if it is unknown."""

    @property
    def name(self) -> str:
        """Return the setting's name as the user writes it."""


_Value = TypeVar("_Value", bound=NamedValue)


class SettingRule(NamedTuple):
    """A condition on several settings. It applies from the release `since` until the release before `before`."""

    keys: tuple[str, ...]
    #: Takes the value of each key. Returns the message if the rule is broken, and otherwise an empty string or None.
    fault: Callable[..., str | None]
    #: ``{0}`` stands for the user's name of the first key, and so on.
    advice: str
    since: tuple[int, ...] = ()
    before: tuple[int, ...] = ()


def at_most(key: str, limit_key: str, *, may_equal: bool = True, since: tuple[int, ...] = ()) -> SettingRule:
    """Return the rule that one whole number does not exceed another."""

    def fault(value: NamedValue, limit: NamedValue) -> str | None:
        number, largest = _number(value), _number(limit)
        if number is None or largest is None or number < largest or (number == largest and may_equal):
            return None
        if may_equal:
            return phrase("setting-exceeds", name=value.name, other=limit.name)
        return phrase("setting-not-below", name=value.name, other=limit.name)

    return SettingRule((key, limit_key), fault, "lower `{0}`, or raise `{1}`", since)


def needs(key: str, needed_key: str, *, when: str = ".+", since: tuple[int, ...] = ()) -> SettingRule:
    """Return the rule that a setting needs another, if its value matches the regular expression `when`."""

    def fault(value: NamedValue, needed: NamedValue) -> str | None:
        if needed.text or not re.fullmatch(when, value.text or ""):
            return None
        return phrase("setting-needs", name=value.name, other=needed.name)

    return SettingRule((key, needed_key), fault, "set `{1}`", since)


def only(key: str, pattern: str, advice: str, *, since: tuple[int, ...] = ()) -> SettingRule:
    """Return the rule that a value matches a regular expression, for a limit that the catalogue does not show."""

    def fault(value: NamedValue) -> str | None:
        if not value.text or re.fullmatch(pattern, value.text):
            return None
        return phrase("value-stops-broker", name=value.name)

    return SettingRule((key,), fault, advice, since)


def _number(value: NamedValue) -> int | None:
    return int(value.text) if value.text and re.fullmatch("[-+]?[0-9]{1,19}", value.text) else None


def keys_below(catalogue: str, parent: str) -> Sequence[str]:
    """Return the last part of each name directly below `parent`, in any release."""
    return _keys(catalogue).get(parent, ())


@cache
def _keys(catalogue: str) -> Mapping[str, list[str]]:
    keys = defaultdict(list)
    for name in catalogue_of(catalogue).names():
        parent, _, key = name.rpartition(".")
        if not key.endswith("[]"):
            keys[parent].append(key)
    return keys
