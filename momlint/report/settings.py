"""Words the settings that a proof needs, for the list ``You must set``.

Settings that differ only in the variables of a ``for_each`` are joined. With ``"van-{n}": {for_each: {n: 001..100}}``,
the 100 settings

    sources=van-001 for fleet.001.> at hub
    sources=van-002 for fleet.002.> at hub

become ``sources=van-{n}`` for ``fleet.{n}.>`` at ``hub``. Each text is split at the values of the variables. Texts with
the same rest are alike, and a position at which they differ gets the variable whose values it has. The name of
a stream has values in capitals, for which ``{r}`` becomes ``{R}``.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from itertools import permutations, product
from typing import Final, NamedTuple

from momlint.base.name_groups import MAX_PATTERNS
from momlint.base.phrasing import LISTED, joined
from momlint.findings.guarantees import Variables
from momlint.findings.settings import Setting, SettingScope, merged_settings
from momlint.report.entries import Names
from momlint.report.worded_verdict import MAX_LABEL, Item, sentence

#: The label of each kind of setting that belongs to no broker.
_LABELS: Final = {
    "producer": "Publishers",
    "consumer": "Consumers",
    "mirror": "MirrorMaker",
    "link": "Links",
    "stream": "Streams",
}
#: The features of `Setting.only_with` that "only with" does not explain.
_PURPOSES: Final = {"restarts": "to keep queues across a restart"}
#: If more brokers need one setting, each for its own topics, they share a line.
_MOST_LINES: Final = 3
#: If a setting still has more lines, as in a fleet whose streams have their own names, it shows only examples.
_MOST_DIFFERENT_LINES: Final = 8
#: In a list of more settings, a label has at most this many characters.
_MOST_WITH_WIDE_LABELS, _COMPACT_LABEL = 16, 12

_WORD: Final = re.compile(r"[A-Za-z]+|[0-9]+|.", re.DOTALL)
#: A number with its unit is an amount, even if a variable has the same digits.
_AMOUNT: Final = re.compile(r"-?[0-9]+[a-z]{0,3}")
#: Stand for a value in a split text, as it is written and in capitals. No name has these characters.
_GAP, _GAP_IN_CAPITALS = "\0", "\1"
#: The settings of one name are left as they are if they concern more pairs of a name and a broker.
_MAX_PAIRS: Final = 200_000


def setting_items(settings: Sequence[Setting], names: Names) -> tuple[list[Item], list[str]]:
    """Return the lines for some settings, and the sentences that explain those lines.

    If `names` is full, each setting has its own line with its default. Otherwise those of one place share a line.
    """
    if names.is_full:
        return [*dict.fromkeys(_item([_Line(setting)], names) for setting in settings)], []
    lines = _with_examples([*_with_unions([*_with_variables(settings, names)])])
    is_compact = len(lines) > _MOST_WITH_WIDE_LABELS
    by_item: dict[Hashable, list[_Line]] = defaultdict(list)
    for line in lines:
        by_item[_scope_of(line)].append(line)
    items = [_item(alike, names, is_compact=is_compact) for alike in by_item.values()]
    notes = []
    if any(line.share or line.further or _omits_names(line.setting, names) for line in lines):
        notes.append("`--verbose` names everything that these settings apply to.")
    if capitals := names_in_capitals(names.variables, [item.text for item in items]):
        notes.append(joined([f"`{{{name.upper()}}}` is `{{{name}}}`" for name in capitals]) + " in capitals.")
    return [*dict.fromkeys(items)], notes


class _ProductWords(NamedTuple):
    """How the list words the settings of one product."""

    #: Its own words for `_LABELS`.
    labels: Mapping[str, str] = {}
    #: What its configuration has between a name and its value.
    separator: str = "="
    #: The nouns for the names that stand for a field of a line, and for no setting.
    fields: Mapping[str, str] = {}
    #: The value that means that the setting must be absent.
    absent: str | None = None
    #: Where a setting goes, if neither its label nor its name says so.
    places: Mapping[str, str] = {}
    #: Those of the `places` that the short list omits, because the label or the product's manual shows them.
    plain_places: frozenset[str] = frozenset()
    #: A clause about the things that a setting is for, by its kind and name.
    about_subjects: Mapping[tuple[str, str], str] = {}
    #: Where the limits of a backlog go, for a link and for any other scope.
    link_limits: str = ""
    other_limits: str = ""
    #: Whether a queue or a stream keeps everything unless it gets a limit.
    has_no_default_limits: bool = False


#: A setting without a product belongs to MQTT itself.
_PRODUCT_WORDS: Final = {
    "": _ProductWords({"consumer": "Subscribers"}),
    "kafka": _ProductWords(
        {"producer": "Producers"},
        places={"share.auto.offset.reset": "as a config of each group, with `kafka-configs --entity-type groups`"},
        about_subjects={("topic", "replication.factor"): "which you create before any client starts"},
        plain_places=frozenset({"share.auto.offset.reset"}),
    ),
    "mosquitto": _ProductWords(
        {"link": "Bridges"},
        separator=" ",
        fields={"qos-level": "QoS"},
        places={
            "qos-level": "as the QoS field of each `topic` line",
            "topic deny": "in its `acl_file`, for the user of the bridge that dials it. `render` writes that file",
        },
        plain_places=frozenset({"qos-level"}),
    ),
    "nats": _ProductWords(
        places={
            "permissions": (
                "on the leaf node's user at the hub. "
                "Allow only the link's topics and what JetStream needs, as `render` does"
            ),
            "sources.filter_subject": "in an item of its own, from nats-server 2.10",
        },
        has_no_default_limits=True,
    ),
    "rabbitmq": _ProductWords(
        absent="unset",
        places={
            "exchange": "in the federation upstream. Bind that exchange to the link's `topics` at the sender",
            "quorum_queue.initial_cluster_size": (
                "in `rabbitmq.conf` from RabbitMQ 4.1, and before that as `quorum_cluster_size` in `advanced.config`"
            ),
            "quorum_queue.continuous_membership_reconciliation.enabled": "from RabbitMQ 3.13",
            "target-group-size": "in a policy for the link's queue at its sender",
            "uri": "in the federation upstream",
            "queue-type": "in the federation upstream",
            "resource-cleanup-mode": "in the federation upstream",
            "src-uri": "in the shovel",
            "dest-uri": "in the shovel",
            "src-queue": "in the shovel",
            "src-predeclared": "in the shovel, from RabbitMQ 4.0",
            "dest-predeclared": "in the shovel, from RabbitMQ 4.0",
        },
        link_limits="in a policy for the link's queue at its sender",
        other_limits="in a policy",
        has_no_default_limits=True,
    ),
}


class _Line(NamedTuple):
    """A setting as the verdict shows it. In a union, each topic exists at only some of the brokers."""

    setting: Setting
    #: As in `JoinedSetting`.
    share: str = ""
    is_union: bool = False
    #: The number of further lines for which it is the example.
    further: int = 0


def _anywhere(setting: Setting) -> Setting:
    return setting._replace(where=SettingScope(setting.where.kind))


def _with_variables(settings: Sequence[Setting], names: Names) -> Iterator[_Line]:
    """Yield one line for the settings that differ only in the variables of a ``for_each``."""
    namesakes: dict[Setting, list[Setting]] = defaultdict(list)
    for setting in settings:
        namesakes[_anywhere(setting)._replace(value="")].append(setting)
    joiner = SettingJoiner(names.variables)
    by_name = {}
    for key, records in namesakes.items():
        # A list of brokers has its patterns.
        has_many = _omits_names(records[0], names) or len(names.written_keys(records[0].where.names)) > 2
        if len(records) > 1 or (key.where.kind != "broker" and has_many):
            by_name[key] = joiner.joined(records)
    for setting in settings:
        key = _anywhere(setting)._replace(value="")
        if not (with_variables := by_name.get(key)):
            yield _Line(setting)
        elif setting is namesakes[key][0]:
            yield from (_Line(each.setting, each.share) for each in with_variables)


def _value_counts(lines: Sequence[_Line]) -> Counter[tuple[str, str]]:
    """Count the different values of each kind and name."""
    different = {_as_old(_anywhere(line.setting))._replace(name=_own_name(line.setting)) for line in lines}
    return Counter((setting.where.kind, setting.name) for setting in different)


def _own_name(setting: Setting) -> str:
    """Return the name of a setting without its flow, as ``topics`` for ``east->west.topics``."""
    if setting.where.kind == "mirror" and "->" in setting.name:
        return setting.name.partition("->")[2].partition(".")[2]
    return setting.name


def _with_unions(lines: Sequence[_Line]) -> Iterator[_Line]:
    """Yield one line for a setting with one value everywhere. Each topic can have it wherever that topic exists."""
    alike: dict[Setting, list[Setting]] = defaultdict(list)
    for line in lines:
        if not _has_variables(line.setting.where.at):
            alike[_anywhere(line.setting)].append(line.setting)
    values = _value_counts(lines)
    for line in lines:
        setting = line.setting
        records = alike[_anywhere(setting)]
        if (
            len(records) <= _MOST_LINES
            or _has_variables(setting.where.at)
            or values[setting.where.kind, _own_name(setting)] > 1
        ):
            yield line
        elif setting is records[0]:
            yield _Line(setting._replace(where=_union(records)), is_union=True)


def _with_examples(lines: Sequence[_Line]) -> list[_Line]:
    """Replace the lines of a setting that still has too many with the first of them."""
    values = _value_counts(lines)
    groups: dict[Hashable, list[_Line]] = defaultdict(list)
    for line in lines:
        setting = line.setting
        key = setting.where.kind, _own_name(setting)
        groups[key, setting.is_new, setting.value if values[key] <= _MOST_LINES else None].append(line)
    further: dict[_Line, int] = {}
    for first, *others in groups.values():
        if len(others) >= _MOST_DIFFERENT_LINES:
            further |= {first: len(others)} | dict.fromkeys(others, 0)
    return [line._replace(further=further.get(line, 0)) for line in lines if further.get(line) != 0]


def _omits_names(setting: Setting, names: Names) -> bool:
    kind, subjects, at = setting.where
    if kind == "broker":
        return len(names.patterns(subjects)) > MAX_PATTERNS
    return len(names.written_keys(subjects)) > LISTED or len(names.patterns(at)) > MAX_PATTERNS


def _as_old(setting: Setting) -> Setting:
    return setting._replace(is_new=False)


def _union(settings: Sequence[Setting]) -> SettingScope:
    subjects = {name for setting in settings for name in setting.where.names}
    brokers = {name for setting in settings for name in setting.where.at}
    return SettingScope(settings[0].where.kind, tuple(sorted(subjects)), tuple(sorted(brokers)))


def _item(lines: Sequence[_Line], names: Names, *, is_compact: bool = False) -> Item:
    """Return the item for some lines with one `_scope_of`. A compact list keeps its column of labels narrow."""
    line = lines[0]
    setting = line.setting
    kind, subjects, at = setting.where
    brokers = subjects if kind == "broker" else at
    label = "" if kind in _LABELS else _label_for(brokers, names, _COMPACT_LABEL if is_compact else MAX_LABEL)
    scope = _described_subjects(setting.where, names)
    if brokers and not label:
        scope += f" at {_described_brokers(brokers, names, is_compact=is_compact)}"
    if line.is_union:
        scope += ", wherever each exists"
    scope += next(filter(None, (_about_subjects(each.setting) for each in lines)), "")
    shares = [line.share] if line.share else []
    if len(lines) == 1:
        remarks = _bracketed([*shares, *_remarks(setting, names)])
        text = _assignment(setting) + scope + _instructions(setting, names) + remarks
    else:
        text = _several([each.setting for each in lines], scope + _bracketed(shares), names)
    if names.is_full and setting.reason:
        text += f". {sentence(setting.reason)}"
    if line.further:
        text += f", and {line.further:,} more like it"
    return Item(text, label or _words_for(setting).labels.get(kind, _LABELS.get(kind, "Brokers")))


def _several(settings: Sequence[Setting], scope: str, names: Names) -> str:
    """Word the settings of one `scope`. Semicolons separate those with different `_instructions`."""
    by_instructions: dict[str, list[str]] = defaultdict(list)
    for setting in settings:
        by_instructions[_instructions(setting, names)].append(
            _assignment(setting) + _bracketed(_remarks(setting, names))
        )
    if len(by_instructions) == 1:
        ((instructions, assignments),) = by_instructions.items()
        return joined(assignments) + scope + instructions
    text = "; ".join(joined(by_instructions[key]) + key for key in sorted(by_instructions, key=len))
    return f"{scope.removeprefix(',').lstrip()}: {text}" if scope else text


def _described_subjects(where: SettingScope, names: Names) -> str:
    """Name what a setting is for, with a leading space. The brokers of a broker's setting are its label instead."""
    kind, subjects, _ = where
    if kind == "stream":
        return f" for {_streams(subjects, names)}"
    if kind == "broker" or not subjects:
        return ""
    if kind in ("topic", "queue"):
        noun = f"the {kind}{'s' if len(subjects) > 1 else ''}" if kind == "topic" else f"each {kind} of"
        return f" for {noun} {names.topics(subjects)}"
    return f" for {names.topics(subjects) if kind in ('producer', 'consumer') else names.listed(subjects)}"


def _about_subjects(setting: Setting) -> str:
    clause = _words_for(setting).about_subjects.get((setting.where.kind, setting.name))
    return f", {clause}" if clause else ""


def _words_for(setting: Setting) -> _ProductWords:
    return _PRODUCT_WORDS.get(setting.product, _ProductWords())


def _assignment(setting: Setting) -> str:
    words = _words_for(setting)
    text = f"`{setting.name}{words.separator}{setting.value}`" if setting.value else f"`{setting.name}`"
    if setting.name in words.fields:
        text = f"{words.fields[setting.name]} `{setting.value}`"
    elif setting.value == words.absent:
        text = f"no `{setting.name}`"
    return f"{text} or more" if setting.is_minimum else text


def _instructions(setting: Setting, names: Names) -> str:
    """Say where a setting goes, and when it matters."""
    text, kind, words = "", setting.where.kind, _words_for(setting)
    if (place := words.places.get(setting.name)) and (names.is_full or setting.name not in words.plain_places):
        text += f", {place}"
    limit_place = words.link_limits if kind == "link" else words.other_limits
    if limit_place and setting.condition == "backlog-limits":
        text += f", {limit_place}"
    if setting.only_with:
        text += f", {_PURPOSES.get(setting.only_with, f'only with {setting.only_with}')}"
    return text


def _scope_of(line: _Line) -> Hashable:
    """Return a value that is equal for the lines that can share an item."""
    setting = line.setting
    if line.further:
        return line
    return setting.where, setting.product, line.share, line.is_union


def _bracketed(remarks: Sequence[str]) -> str:
    return f" ({'; '.join(remarks)})" if remarks else ""


def _has_variables(texts: Sequence[str]) -> bool:
    return any("{" in text for text in texts)


def _streams(streams: Sequence[str], names: Names) -> str:
    """Name some streams. Their names are long, so the first one stands for a fleet."""
    if len(streams) > LISTED and not names.is_full:
        return f"the stream {names.topics(streams[:1])} and {len(streams) - 1:,} more"
    return f"the stream{'s' if len(streams) > 1 else ''} {names.topics(streams)}"


def _described_brokers(brokers: Sequence[str], names: Names, *, is_compact: bool) -> str:
    if _has_variables(brokers):
        return names.listed(brokers)
    patterns = names.patterns(brokers)
    return names.listed(patterns) if is_compact and len(patterns) <= LISTED else names.brokers(brokers)


def _label_for(brokers: Sequence[str], names: Names, width: int) -> str:
    """Return a label that names all of some brokers, or an empty string if they need more than a `width`."""
    patterns = brokers if names.is_full or _has_variables(brokers) else names.patterns(brokers)
    label = ", ".join(patterns)
    return label if len(patterns) <= LISTED and (len(patterns) == 1 or len(label) <= width) else ""


def _remarks(setting: Setting, names: Names) -> list[str]:
    """Return what stands in brackets after a setting. The short list names a default only if it will do."""
    remarks = ["new in this change"] if setting.is_new else []
    since = f" since {setting.default_since}" if setting.default_since else ""
    if setting.default == setting.value:
        remarks.append(f"the default{since}")
    elif setting.default is not None:
        if names.is_full:
            remarks.append(f"the default is {setting.default}{since}")
    elif setting.is_minimum and setting.condition == "backlog-limits" and _words_for(setting).has_no_default_limits:
        remarks.append("or no limit, which is the default" if names.is_full else "or no limit")
    return remarks


class JoinedSetting(NamedTuple):
    """A setting with variables. `share` says which of their values it stands for, and is empty for all of them."""

    setting: Setting
    share: str = ""


class _Split(NamedTuple):
    """A text with a gap for each value of a variable, and those `values`."""

    rest: str
    values: tuple[str, ...]


class SettingJoiner:
    """Knows the variables of some written entries."""

    def __init__(self, entries: Iterable[Variables]) -> None:
        self._entries = [*entries]
        values = sorted({value for entry in self._entries for row in entry.rows for value in row if value})
        #: The gap and the value for each spelling.
        self._values = {value.upper(): (_GAP_IN_CAPITALS, value) for value in values}
        self._values |= {value: (_GAP, value) for value in values}
        self._most_words = max((len(_WORD.findall(value)) for value in values), default=0)
        self._split = cache(self._find_values)
        self._rows = cache(self._find_rows)

    def joined(self, settings: Sequence[Setting]) -> list[JoinedSetting] | None:
        """Return some settings of one name with variables, or None if that makes no line and no list shorter."""
        pairs = sum(max(len(each.where.names), 1) * max(len(each.where.at), 1) for each in settings)
        if not self._values or pairs > _MAX_PAIRS:
            return None
        alike: dict[tuple[Setting, str, str, str], set[tuple[str, ...]]] = defaultdict(set)
        for setting in settings:
            common = setting._replace(where=SettingScope(setting.where.kind), value="")
            value = _Split(setting.value, ()) if _AMOUNT.fullmatch(setting.value) else self._split(setting.value)
            for name, at in product(setting.where.names or [""], setting.where.at or [""]):
                parts = value, self._split(name), self._split(at)
                alike[common, parts[0].rest, parts[1].rest, parts[2].rest].add(sum((part.values for part in parts), ()))
        by_share: dict[str, list[Setting]] = defaultdict(list)
        for (common, *rests), rows in alike.items():
            for filling, share in self._fillings(sorted(rows)):
                by_share[share].append(_filled(common, rests, filling))
        joined = [JoinedSetting(each, share) for share in by_share for each in merged_settings(by_share[share])]
        before = len(settings), sum(len(setting.where.names) for setting in settings)
        after = len(joined), sum(len(each.setting.where.names) for each in joined)
        return joined if after < before else None

    def _fillings(self, rows: Sequence[tuple[str, ...]]) -> Iterator[tuple[Sequence[str], str]]:
        """Yield the variables and constants that stand for all the values of some gaps, or else each row of values."""
        columns = [*zip(*rows, strict=True)]
        varying = [column for column in dict.fromkeys(columns) if len(set(column)) > 1]
        if varying and (found := self._variables(set(zip(*varying, strict=True)))):
            names, share = found
            variable_of = {column: f"{{{name}}}" for column, name in zip(varying, names, strict=True)}
            yield [variable_of.get(column, column[0]) for column in columns], share
        else:
            yield from ((row, "") for row in rows)

    def _variables(self, rows: set[tuple[str, ...]]) -> tuple[Sequence[str], str] | None:
        """Return the variables of one entry that have some rows of values, and the words for a part of its rows."""
        width = len(next(iter(rows)))
        part = None
        for number, entry in enumerate(self._entries):
            for positions in permutations(range(len(entry.names)), width):
                declared = self._rows(number, positions)
                names = [entry.names[position] for position in positions]
                if rows == declared:
                    return names, ""
                # A few lines name their values better than a count does.
                if part is None and len(rows) > 3 and rows < declared:
                    variables = " and ".join(f"`{{{name}}}`" for name in names)
                    part = names, f"only {len(rows):,} of the {len(declared):,} values of {variables}"
        return part

    def _find_rows(self, entry: int, positions: tuple[int, ...]) -> set[tuple[str, ...]]:
        return {tuple(row[position] for position in positions) for row in self._entries[entry].rows}

    def _find_values(self, text: str) -> _Split:
        """Split a text at the values that are whole words or numbers in it, the longest first."""
        words, rest, values = _WORD.findall(text), [], []
        start = 0
        while start < len(words):
            ends = range(min(start + self._most_words, len(words)), start, -1)
            end = next((end for end in ends if "".join(words[start:end]) in self._values), None)
            if end is None:
                rest.append(words[start])
                start += 1
            else:
                gap, value = self._values["".join(words[start:end])]
                rest.append(gap)
                values.append(value)
                start = end
        return _Split("".join(rest), tuple(values))


def _filled(common: Setting, rests: Sequence[str], filling: Sequence[str]) -> Setting:
    """Return a setting whose value, name and broker are some split texts, with their gaps filled in turn."""
    remaining = iter(filling)

    def fill(gap: re.Match[str]) -> str:
        return next(remaining) if gap[0] == _GAP else next(remaining).upper()

    value, name, at = (re.sub(f"[{_GAP}{_GAP_IN_CAPITALS}]", fill, rest) for rest in rests)
    where = SettingScope(common.where.kind, (name,) if name else (), (at,) if at else ())
    return common._replace(where=where, value=value)


def names_in_capitals(entries: Iterable[Variables], texts: Sequence[str]) -> list[str]:
    """Return the variables that some texts have in capitals, although the file does not."""
    names = {name for entry in entries for name in entry.names}
    changed = sorted(name for name in names if name.upper() not in names)
    return [name for name in changed if any(f"{{{name.upper()}}}" in text for text in texts)]
