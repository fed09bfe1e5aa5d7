"""Finds the line to change for an undelivered message (MOM803), in a topology file or in the brokers' own files.

Suppose that ``sales/1`` must reach ``hub``, but the bridge has ``topic sale/# out``:

1. `NearMisses` lists the small text edits that might deliver the message: a corrected word, or a reversed setting.
2. `Corrector` makes each edit in memory, reads the input again and checks it. With ``sales/#``, the message arrives.
3. `lead_to_corrections` moves the finding to that line, and advises the edit.

The edits work on the user's text, so they apply to every packaging. The product's own reader decides what an edit
means, and an edit can also start a link that does not exist yet. The number of trials depends only on the size of the
input, so the same input always gives the same answer.

A *switch* is a `SuggestedEdit`: a pattern for a setting, such as the direction of a bridge, with its replacement. A
*compound* is a name of several words, such as ``edge-1``. In a pair of words, `old` is written and `new` may be meant.
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, lru_cache
from itertools import accumulate, compress
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, TypeAlias

from momlint.base.faults import FaultTrait, fault_of, traits_in
from momlint.base.phrasing import fields_of, phrase, reason_of
from momlint.base.rule_files import traits_of
from momlint.base.spelling import WORD, SuggestedEdit, differ_in_number, is_near
from momlint.checking.advice.trials import (
    UNDELIVERED,
    Budget,
    Outcome,
    Route,
    Trials,
    routes_of,
    trial_options,
    undelivered_routes,
    unit_of,
)
from momlint.checking.results import moved
from momlint.findings import Finding, Position, Related, Span
from momlint.findings.masking import mask_lines
from momlint.findings.masking.lengths import shortened
from momlint.model.opened import real_location
from momlint.model.topology.load import section_place
from momlint.model.topology.short_forms.broker_lists import KEY_OF_ROLE, broker_lists
from momlint.prove.options import size_of
from momlint.readers.interface import suggested_edits
from momlint.rules.interface import FleetServices

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.checking.results import FileResult
    from momlint.model.opened import Opened


#: The trials of one input read at most this many characters in all.
_MAX_CHARACTERS = 1_500_000
#: A generated text, such as a template for one host, counts as this many characters, because each trial renders it.
#: The input's own size is added, up to the same amount, because each host may run all the tasks.
_CHARACTERS_PER_GENERATED_TEXT = 3_000
#: An input with more characters or more generated texts than this is not searched.
_MAX_SIZE, _MAX_GENERATED_TEXTS = 750_000, 1_200
#: The trials of a topology file check at most this many brokers, links and topics in all. Selectors make many of few
#: characters.
_MAX_ELEMENTS = 2_000
#: An input that is searched is allowed at least this many trials. The first trial checks it without an edit.
_MIN_TRIALS = 3
#: After `_MIN_TRIALS`, no trial starts once the earlier trials have taken this many steps.
_MAX_STEPS = 5_000_000
#: The check of a trial may take this many times the usual steps, because it also explains the undelivered messages.
_EFFORT = 10
#: The maximum number of trials for one input, and for one group of equally small edits.
_MAX_TRIALS, _MAX_IN_GROUP = 120, 16
#: What follows a word in the key of a setting.
_REST_OF_KEY: Final = re.compile(r"""[\w.>-]*["']?\s*(?:=|:(?![\w/]))""")
#: A word that no reader knows; see `Corrector._only_hides_word`.
_MEANINGLESS: Final = "qzxqzx"

#: A file and a line number.
Line: TypeAlias = tuple[str, int]

#: Words joined by hyphens or underscores, such as ``edge-1`` or ``plant_a-west``.
_COMPOUND: Final = re.compile(r"(?<![^\W_])[^\W_]++(?:[-_][^\W_]++)+")
_COMMENT: Final = re.compile(r"\s*(?:#|//|<!--|%)")
#: Shorter words resemble too many others, and longer ones are keys or hashes.
_SHORTEST, _LONGEST = 3, 40
#: A word that occurs more often than this is suspected only if it resembles a word of the message.
_RARE = 2
#: The maximum number of names that a rare word is compared with.
_MAX_NAMES = 40
_EXPRESSION = re.compile(r"\{\{[^{}\n]*\}\}")
_FROM_TO = r"\b(?:from|to): *[\"']?(?P<a>[\w./-]+)[\"']?[\s,]+(?:from|to): *[\"']?(?P<b>[\w./-]+)"
#: The switch that swaps the ``from`` and the ``to`` of a link in a topology file.
TOPOLOGY_SWITCHES: Final = (SuggestedEdit(_FROM_TO, {r"\g<a>": r"\g<b>", r"\g<b>": r"\g<a>"}),)


#: The sections of a topology file that state what must hold.
_REQUIREMENT_SECTIONS: Final = (
    "topics",
    "publications",
    "subscriptions",
    "queues",
    "failures",
    "colours",
    "colors",
    "scenarios",
    "specs",
)


def lead_to_corrections(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Move each MOM803 finding to the smallest edit that delivers its message. Its location becomes its anchor."""
    corrector = Corrector(opened, options)
    for index, finding in enumerate(result.findings):
        if finding.code != UNDELIVERED or finding.is_hidden or finding.is_at_cause or finding.mistake:
            continue
        if corrections := corrector.of_finding(finding).corrections:
            result.findings[index] = at_correction(finding, corrections, corrector.required)
    return result


def at_correction(finding: Finding, corrections: Sequence[Correction], required: set[Line]) -> Finding:
    """Return `finding` at the line of the first correction, with the other corrections as alternatives."""
    first, *others = corrections
    edit = first.edit
    span, old, new = edit.replacements[0]
    clients = fields_of(finding.phrase) if finding.reason == "affects-clients" else {}
    message = clients.get("message", finding.phrase)
    fields = fields_of(message)
    is_explained = edit.line == (finding.file, finding.span.start.line)
    if reason_of(message) == "undelivered" and not is_explained and reason_of(fields["why"]) != "no-filter-matches":
        why = {
            "spelling": phrase("misspelt-word", written=old, meant=new),
            "direction": phrase("wrong-direction"),
            "setting": phrase("blocking-setting", written=old),
        }
        message = phrase("undelivered", **{**fields, "why": why[edit.kind]})
    if clients:
        message = phrase("affects-clients", **{**clients, "message": message})
    at_edit = moved(finding, (edit.file, span))
    related = [
        *(Related(edit.file, at, f"and `{was}` to `{now}`") for at, was, now in edit.replacements[1:]),
        *(Related(other.edit.file, other.edit.replacements[0].span, f"or {other.edit.text}") for other in others),
        *(at for at in at_edit.related if (at.file, at.span.start.line) in required - {edit.line}),
    ]
    alternatives = "".join(f"; or {other.edit.text} at {other.edit.file}:{other.edit.line[1]}" for other in others)
    return replace(
        at_edit,
        message=message,
        label={"spelling": f"did you mean `{new}`?", "direction": "wrong direction"}.get(edit.kind, "blocks the topic"),
        help=first.advice + alternatives,
        related=tuple(related),
    )


class EditedInput:
    """The input after an edit. Most edits deliver nothing, so the whole check runs only on demand."""

    def __init__(self, opened: Opened, trials: Trials) -> None:
        self.opened = opened
        self._trials = trials
        #: The undelivered routes of each failure scenario, or None if the check of delivery is undecided.
        self._undelivered_in: dict[str | None, frozenset[Route] | None] = {}

    def delivers(self, route: Route, keys: frozenset[str] | None = None) -> bool:
        """Return whether no finding reports a route. The full check runs only if the check of delivery passes.

        `keys` names the entries of ``topics`` that require the route. The check of delivery then skips the others, and
        runs only for the first route of each scenario.
        """
        _, colour = route
        if colour not in self._undelivered_in:
            options = None if keys is None else replace(self._trials.options, only_keys=keys)
            scenarios = () if colour is None else (colour,)
            outcome = self._trials.check(self.opened, options=options, only_delivery=scenarios)
            self._undelivered_in[colour] = None
            if outcome is not None and not outcome.result.summary.undecided:
                self._undelivered_in[colour] = undelivered_routes(outcome.result.findings)
        undelivered = self._undelivered_in[colour]
        if undelivered is None or route in undelivered or self.outcome is None:
            return False
        return route not in undelivered_routes(self.outcome.result.findings)

    @cached_property
    def outcome(self) -> Outcome | None:
        """Return the whole check, or None if it reaches its limit."""
        return self._trials.check(self.opened)

    @cached_property
    def brokers(self) -> set[str]:
        """Return the configured brokers. An edit that removes one would also remove its requirements."""
        topologies = (loaded.topology for loaded in self.opened.topologies if loaded.topology is not None)
        return {broker.id for topology in topologies for broker in topology.brokers if not broker.external}


class Replacement(NamedTuple):
    """Replaces the text `old` at `span`, which is within one line."""

    span: Span
    old: str
    new: str


class NearMiss(NamedTuple):
    """The replacements in one file that make up one edit. `wider` is a variant that keeps the present direction too."""

    kind: Literal["spelling", "direction", "setting"]
    file: str
    replacements: tuple[Replacement, ...]
    wider: NearMiss | None = None

    @property
    def line(self) -> Line:
        """Return the first line that changes."""
        return self.file, self.replacements[0].span.start.line

    @property
    def text(self) -> str:
        """Return the edit as an instruction."""
        changes = dict(replacement[1:] for replacement in self.replacements)
        if len(changes) == 2 and set(changes) == set(changes.values()):
            return "swap " + " and ".join(f"`{word}`" for word in changes)
        return "change " + ", ".join(f"`{old}` to `{new}`" for old, new in changes.items())

    def applied(self, lines: Sequence[str]) -> list[str]:
        """Return the lines of the file after the edit."""
        edited = [*lines]
        for (start, end), _, new in reversed(self.replacements):
            line = edited[start.line - 1]
            edited[start.line - 1] = line[: start.column - 1] + new + line[end.column - 1 :]
        return edited


class Correction(NamedTuple):
    """An edit that delivers a message. `causes` holds the codes of the faults that it adds.

    `edit.wider` is set only if that variant also delivers the message, and adds no fault.
    """

    edit: NearMiss
    causes: tuple[str, ...]
    #: The number of routes that are still undelivered.
    remaining: int
    changes_requirement: bool
    #: Whether the edit replaces a word that may be meant, because it occurs elsewhere or belongs to a series.
    replaces_name: bool

    @property
    def advice(self) -> str:
        """Return the instruction, with its drawback if it has one."""
        edit = self.edit
        if self.causes:
            return f"to deliver the message, {edit.text}; that would cause {self.causes[0]}, so prevent it first"
        if self.replaces_name and not self.changes_requirement:
            return f"{edit.text}, unless `{edit.replacements[0].old}` is in use too"
        if edit.wider is not None:
            return f"{edit.text}; if the present direction is in use too, {edit.wider.text}"
        return edit.text + (", unless the present direction is in use too" if edit.kind == "direction" else "")


class CorrectionSearchResult(NamedTuple):
    """The equally small corrections, the most likely first.

    `is_exhaustive` is True if every edit of the same size was tried.
    """

    corrections: Sequence[Correction] = ()
    is_exhaustive: bool = True


class Corrector:
    """Searches one input for corrections. All searches share their trials. `effort` multiplies their budget.

    `more_texts` has the lines of further files that an edit may change, such as an ACL.
    """

    def __init__(
        self, opened: Opened, options: Options, *, effort: int = 1, more_texts: Mapping[str, Sequence[str]] = {}
    ) -> None:
        self._opened = opened
        texts = {source.file: source.lines for loaded in opened.topologies for source in loaded.sources}
        if opened.description is not None:
            texts |= {source.file: source.lines for source in opened.description.sources}
        texts |= {file: text.lines for origin in opened.origins.values() for file, text in origin.texts.items()}
        self._texts = {file: lines for file, lines in {**more_texts, **texts}.items() if file not in opened.origins}
        size = sum(len(line) + 1 for lines in self._texts.values() for line in lines)
        size_per_text = _CHARACTERS_PER_GENERATED_TEXT + min(size, _CHARACTERS_PER_GENERATED_TEXT)
        affordable = effort * _MAX_CHARACTERS // (size + len(opened.origins) * size_per_text + 1)
        is_topology_file = opened.deployment is None and not opened.origins
        if is_topology_file:
            elements = sum(size_of(loaded.topology) for loaded in opened.topologies if loaded.topology is not None)
            affordable = min(affordable, effort * _MAX_ELEMENTS // (elements + 1))
        # Each trial would start Helm or Kustomize again.
        is_searched = not opened.is_rendered and size <= _MAX_SIZE and len(opened.origins) <= _MAX_GENERATED_TEXTS
        self._limit = min(_MAX_TRIALS, max(_MIN_TRIALS, affordable)) if is_searched else 0
        # A disabled rule must not make an edit look safe, and a loop must not end the check of delivery.
        options = replace(trial_options(options), ignore=(), per_file_ignores={}, is_trial=False)
        budget = Budget(self._limit, steps=effort * _MAX_STEPS, assured=_MIN_TRIALS)
        self._trials = Trials(unit_of(opened), options, budget, effort=_EFFORT)
        #: The input after each edit, or None if it cannot be read. The key None stands for no edit.
        self._tried: dict[NearMiss | None, EditedInput | None] = {}
        if affordable < _MIN_TRIALS or is_topology_file:
            # Reading the input again would take as long as a trial.
            budget.start_trial()
            self._tried[None] = EditedInput(opened, self._trials)

    @cached_property
    def required(self) -> set[Line]:
        """Return the lines of topology files that state what must hold."""
        return required_lines(self._opened)

    @cached_property
    def near_misses(self) -> NearMisses:
        """Return the source of the edits."""
        switches = suggested_edits(self._opened)
        if self._opened.deployment is None or self._opened.description is not None:
            switches += TOPOLOGY_SWITCHES
        return NearMisses(self._texts, {switch.setting: switch for switch in switches}.values(), self.required)

    def is_corrected_by(self, finding: Finding, edit: NearMiss) -> bool:
        """Return whether an edit delivers the message of a MOM803 finding."""
        (start, end), old, _ = edit.replacements[0]
        line = "".join(self._texts.get(edit.file, ())[start.line - 1 : start.line])
        if line[start.column - 1 : end.column - 1] != old:
            return False  # The text is generated or encoded.
        after = self._trial(edit)
        return after is not None and after.delivers(routes_of(finding)[0])

    def of_finding(self, finding: Finding) -> CorrectionSearchResult:
        """Return the smallest edits that deliver the message of a MOM803 finding."""
        topic = finding.data.get("topic") or finding.data.get("queue")
        if topic is None:
            return CorrectionSearchResult()  # The finding is about a default setting, and an edit could only hide it.
        if "client" in finding.data:
            # The finding is at its cause. An edit could hide it by making the client's rights unknown.
            return CorrectionSearchResult()
        if finding.data.get("conditional"):
            return CorrectionSearchResult()  # An edit that removes a choice takes messages from another destination.
        reported = [(finding.file, finding.span), *((at.file, at.span) for at in finding.related)]
        places = [real_location(self._opened, *place) for place in reported]
        required_name = fields_of(finding.phrase)["filter"] if finding.reason == "not-arriving-as" else ""
        clues = Clues(
            [str(topic), str(required_name)],
            [str(finding.data[key]) for key in ("source", "broker") if key in finding.data],
            {(file, span.start.line) for file, span in places},
            blamed=(places[0][0], places[0][1].start.line) if _blames_a_setting(finding) else None,
        )
        route = routes_of(finding)[0]
        at_limit = reason_of(fields_of(finding.phrase).get("why", "")) == "hop-limit-reached"
        keys = None
        if self._limit <= _MIN_TRIALS and finding.concerns:
            keys = frozenset(key for _, _, key in finding.concerns)
        return self.search(clues, lambda trial: trial.delivers(route, keys), at_limit=at_limit)

    def search(
        self, clues: Clues, delivers: Callable[[EditedInput], bool], *, at_limit: bool = False
    ) -> CorrectionSearchResult:
        """Return the smallest edits after which `delivers` holds. An edit that adds a fault is the last resort.

        `at_limit` is True if a hop limit stops the message. Only a misspelling is a smaller cause than that.
        """
        before = self._trial(None) if self._limit > 1 else None
        # If the message arrives even without an edit, a trial cannot show what an edit repairs.
        if before is None or delivers(before):
            return CorrectionSearchResult()
        harmful = CorrectionSearchResult()
        for group in self.near_misses.ranked(clues):
            edits = [edit for edit in group if edit.kind == "spelling" or not at_limit]
            corrections = [*self._corrections(edits[:_MAX_IN_GROUP], before, delivers)]
            best = min(map(_cost, corrections), default=None)
            smallest = [correction for correction in corrections if _cost(correction) == best]
            answer = CorrectionSearchResult(smallest, all(edit in self._tried for edit in edits))
            if smallest and not smallest[0].causes:
                return answer
            if not harmful.corrections:
                harmful = answer
        return harmful

    def _corrections(
        self, edits: Sequence[NearMiss], before: EditedInput, delivers: Callable[[EditedInput], bool]
    ) -> Iterator[Correction]:
        """Yield the edits that deliver. If the budget is too small for all edits, stop at the first without a cost."""
        is_affordable = len(set(edits) - self._tried.keys()) <= self._trials.budget.trials
        for edit in edits:
            if correction := self._verified(edit, before, delivers):
                yield correction
                if not is_affordable and not any(_cost(correction)):
                    return

    def _verified(
        self, edit: NearMiss, before: EditedInput, delivers: Callable[[EditedInput], bool]
    ) -> Correction | None:
        """Return the edit as a correction if it delivers the message and breaks nothing else.

        If the edit has side effects, its `wider` variant takes its place.
        """
        after = self._trial(edit)
        if after is None or not after.brokers >= before.brokers or not delivers(after) or after.outcome is None:
            return None
        wider = self._verified(edit.wider, before, delivers) if edit.wider else None
        if wider and wider.causes:
            wider = None
        outcome, added = after.outcome, list[Finding]()
        loses_more = False
        # An edit that leaves no fault needs no comparison, which saves a whole check of the unedited input.
        if outcome.faults or outcome.exempt_routes:
            if before.outcome is None:
                return None
            added = outcome.compared_with(before.outcome).added
            loses_more = bool(undelivered_routes(added)) or outcome.exempt_routes > before.outcome.exempt_routes
        causes = tuple(sorted({finding.code for finding in added if not _follows_delivery(finding)}))
        if loses_more or any(traits_of(code).invalidates_correction for code in causes):
            return wider
        if causes and wider:
            return wider
        if edit.kind == "spelling" and self._only_hides_word(edit, outcome, delivers):
            return None
        edit = edit._replace(wider=wider.edit if wider else None)
        replaces_name = edit.kind == "spelling" and not self.near_misses.is_stray(*edit.replacements[0][1:])
        remaining = len(undelivered_routes(outcome.faults))
        return Correction(edit, causes, remaining, edit.line in self.required, replaces_name)

    def _only_hides_word(self, edit: NearMiss, outcome: Outcome, delivers: Callable[[EditedInput], bool]) -> bool:
        """Return whether a meaningless word in a key has the same `outcome`. The edit then makes a setting unread."""
        span, old, _ = edit.replacements[0]
        file, number = edit.line
        if not _REST_OF_KEY.match(self._texts[file][number - 1], span.end.column - 1):
            return False
        control = self._trial(edit._replace(replacements=(Replacement(span, old, _MEANINGLESS),)))
        if control is None or not delivers(control) or control.outcome is None:
            return False
        has_same_assumptions = control.outcome.result.proof.assumed == outcome.result.proof.assumed
        return has_same_assumptions and not control.outcome.compared_with(outcome).added

    def _trial(self, edit: NearMiss | None) -> EditedInput | None:
        """Read the input after an edit. Return None if it cannot be read, or the trials are used up."""
        if edit not in self._tried and not self._trials.budget.is_spent:
            texts = {**self._texts, edit.file: edit.applied(self._texts[edit.file])} if edit else self._texts
            contents = {file: "\n".join(lines).encode(errors="replace") for file, lines in texts.items()}
            opened = self._trials.read(contents)
            self._tried[edit] = None if opened is None else EditedInput(opened, self._trials)
        return self._tried.get(edit)


def _follows_delivery(finding: Finding) -> bool:
    """Return whether only a delivered message can show a fault, so that the edit has revealed it and not caused it."""
    return FaultTrait.AFTER_DELIVERY in fault_of(finding.phrase).traits


def _blames_a_setting(finding: Finding) -> bool:
    """Return whether the check has moved a finding from its requirement to the setting that it suspects."""
    return finding.anchor is not None and FaultTrait.SUSPECTS_SETTING in traits_in(finding.phrase)


def _cost(correction: Correction) -> tuple[bool, bool, int]:
    """Return the drawbacks of a correction, the worst first. The search keeps the corrections with the lowest."""
    return bool(correction.causes), correction.changes_requirement, correction.remaining


class Clues(NamedTuple):
    """What is known about an undelivered message: its topic and filter, its brokers, and the lines that block it.

    `blamed` is the line that the check has already found at fault, if there is one.
    """

    topics: Sequence[str]
    brokers: Sequence[str]
    lines: Collection[Line] = ()
    blamed: Line | None = None


class NearMisses:
    """Finds the edits in `texts`. It never proposes to change a comment or a secret.

    `required` holds the lines that state requirements. They change only if the other files agree on another spelling.
    """

    def __init__(
        self, texts: Mapping[str, Sequence[str]], switches: Iterable[SuggestedEdit], required: set[Line]
    ) -> None:
        self._switches = [*switches]
        self._required = required
        self._originals = texts
        self._texts: dict[str, list[str]] = {file: [*mask_lines(lines)] for file, lines in texts.items()}
        #: The file, line number and offset of each use of a word.
        self._places: dict[str, list[tuple[str, int, int]]] = defaultdict(list)
        for file, lines in self._texts.items():
            # The slice of a large table has an empty line for each row that it omits.
            for number, line in compress(enumerate(lines, 1), lines):
                if _COMMENT.match(line):
                    lines[number - 1] = ""
                    continue
                for word in (*WORD.finditer(line), *_COMPOUND.finditer(line)):
                    if len(word[0]) <= _LONGEST:
                        self._places[word[0]].append((file, number, word.start()))

    def text_at(self, line: Line) -> str:
        """Return a line with its secrets masked."""
        file, number = line
        return shortened(self._texts[file][number - 1], self._originals[file][number - 1]).strip()

    def count(self, word: str) -> int:
        """Return how often a word occurs."""
        return len(self._places.get(word, ()))

    def is_stray(self, old: str, new: str) -> bool:
        """Return whether `old` occurs only once and is a typo for `new`, rather than another name in a series."""
        return self.count(old) == 1 and _is_typo(old, new)

    def ranked(self, clues: Clues) -> Iterator[list[NearMiss]]:
        """Yield groups of equally small edits, the most likely group first. Each starts with its most likely edit.

        The groups are:

        1. likely misspellings of a word in the message's topic or brokers;
        2. misspellings of other rare words;
        3. changed settings on the blocking lines, or about the topic;
        4. other changed settings;
        5. the remaining words that resemble one of the message.

        If a line is blamed, a word on another line changes only if it is a plain typo.
        """
        topic_words = {word for text in clues.topics for word in (*WORD.findall(text), *_COMPOUND.findall(text))}
        broker_words = {word for name in clues.brokers for word in WORD.findall(name)}
        known = topic_words | broker_words
        files = {file for file, _ in clues.lines}

        def distance(edit: NearMiss) -> tuple[object, ...]:
            named = len(broker_words.intersection(WORD.findall(edit.file)))
            return edit.line in self._required, edit.line not in clues.lines, -named, edit.file not in files, edit.line

        def rarity(edit: NearMiss) -> tuple[object, ...]:
            _, old, new = edit.replacements[0]
            return self.count(old), distance(edit), not is_near(old, new, 1), edit.text

        def is_worth_a_trial(edit: NearMiss) -> bool:
            if clues.blamed in (None, edit.line):
                return True
            _, old, new = edit.replacements[0]
            return self.count(old) <= _RARE and not known.isdisjoint((old, new)) and _is_typo(old, new)

        def spellings(pairs: Iterable[tuple[str, str]]) -> list[NearMiss]:
            edits = (edit for pair in pairs for edit in self._respelt(*pair, pair[0] in topic_words))
            return sorted(filter(is_worth_a_trial, edits), key=rarity)

        resembling = {(old, new) for new in known for old in self._places if _resembles(old, new)}
        resembling |= {(old, new) for old in topic_words for new in self._places if _resembles(old, new)}
        # A fleet has many names such as `site2`. They resemble other words, but are seldom typos for them.
        numbered = [word for word in broker_words if not word.isalpha()]

        def is_numbered(word: str) -> bool:
            return any(differ_in_number(word, name) for name in numbered)

        likely = {pair for pair in resembling if self._is_likely(*pair) and not is_numbered(pair[0])}
        yield spellings(likely)
        yield spellings(pair for pair in self._rare_pairs - likely if not is_numbered(pair[0]))
        # A changed setting ranks by the broker words on its lines, and then by its distance.
        related: list[tuple[int, tuple[object, ...], NearMiss]] = []
        others: list[tuple[int, tuple[object, ...], NearMiss]] = []
        for edit, words in self._switched:
            is_related = edit.line in clues.lines or not topic_words.isdisjoint(words)
            group = related if is_related else others
            group.append((-len(broker_words & words), distance(edit), edit))
        for group in (related, others):
            yield [edit for *_, edit in sorted(group, key=lambda ranked: ranked[:2])]
        yield spellings(pair for pair in resembling - likely if pair[1] in known)

    def _is_likely(self, old: str, new: str) -> bool:
        is_rare = self.count(old) <= max(1, self.count(new)) or self.count(old) - self._in_compounds[old] == 1
        return is_rare and not differ_in_number(old, new)

    @cached_property
    def _in_compounds(self) -> Counter[str]:
        """Count the uses of each word in names such as ``billing-orders``. They do not confirm its use in a topic."""
        counts: Counter[str] = Counter()
        for compound, places in self._places.items():
            if not compound.isalnum():
                counts.update(dict.fromkeys(WORD.findall(compound), len(places)))
        return counts

    def _respelt(self, old: str, new: str, is_in_topic: bool) -> Iterator[NearMiss]:
        may_change_requirement = is_in_topic and self.count(old) < self.count(new) and not differ_in_number(old, new)
        for file, number, start in self._places.get(old, ()):
            if may_change_requirement or (file, number) not in self._required:
                span = _span(number, start, start + len(old))
                yield NearMiss("spelling", file, (Replacement(span, old, new),))

    @cached_property
    def _rare_pairs(self) -> set[tuple[str, str]]:
        """Pair each rare word with the words that resemble it. Similar words are equal without one letter each."""
        # For example, `sale` and `sales` both have the key `sale`, so only the words of one key are paired.
        alike: dict[str, set[str]] = defaultdict(set)
        for word in self._places:
            lower = word.lower()
            for key in (lower, *(lower[:index] + lower[index + 1 :] for index in range(len(lower)))):
                alike[key].add(word)
        pairs = {(old, new) for words in alike.values() if len(words) <= _MAX_NAMES for old in words for new in words}
        # A file is often named after its broker, and other settings repeat that name.
        names = sorted({word for file in self._texts for word in WORD.findall(file)} & self._places.keys())
        pairs |= {(old, new) for new in names[:_MAX_NAMES] for old in self._places if self.count(old) == 1}
        return {
            (old, new)
            for old, new in pairs
            if self.count(old) <= _RARE and self._is_likely(old, new) and _resembles(old, new)
            if not self._differ_by_convention(old, new)
        }

    def _differ_by_convention(self, old: str, new: str) -> bool:
        """Return whether two words differ only because one is part of a variable, as in ``SASL_JAAS_CONFIG``."""
        capitals = old.upper()
        return {old, new} == {capitals, old.lower()} and self._in_compounds[capitals] == self.count(capitals)

    @cached_property
    def _switched(self) -> list[tuple[NearMiss, set[str]]]:
        """Return each edit that a switch allows, with the words of its setting."""
        edits = []
        for file, lines in self._texts.items():
            # The expression of a template stands for one word of the setting.
            text = _EXPRESSION.sub(lambda match: match[0].replace(" ", "_"), "\n".join(lines))
            starts = [0, *accumulate(len(line) + 1 for line in lines)]
            for switch in self._switches:
                for match in re.finditer(switch.setting, text, re.MULTILINE):
                    wider = NearMiss("setting", file, _replacements(match, switch.wider, starts))
                    changes = _replacements(match, switch.changes, starts)
                    kind: Literal["direction", "setting"] = "direction" if switch.reverses else "setting"
                    edit = NearMiss(kind, file, changes, wider if wider.replacements else None)
                    if changes and edit.line not in self._required:
                        last = changes[-1].span.end.line
                        edits.append((edit, {*WORD.findall(" ".join([match[0], *lines[edit.line[1] - 1 : last]]))}))
        return edits


def _is_typo(old: str, new: str) -> bool:
    return not differ_in_number(old, new) and is_near(old, new, 1 if len(new) < 8 else 2)


@lru_cache(maxsize=1 << 16)  # The matches of a shared entry compare the same words.
def _resembles(old: str, new: str) -> bool:
    """Return whether `old` could be a misspelling of `new`. A compound may differ only in its separators."""
    if old == new or len(new) < _SHORTEST or old.isdigit():
        return False
    if old.isalnum() and new.isalnum():
        return is_near(old, new, 1 if len(new) < 5 else 2)
    return _letters(old) == _letters(new)


def _letters(compound: str) -> str:
    return compound.replace("-", "").replace("_", "")


def _replacements(match: re.Match[str], changes: Mapping[str, str], starts: Sequence[int]) -> tuple[Replacement, ...]:
    """Apply the changes of a switch to a setting. `starts` holds the offset of each line."""
    words = {match.expand(old): match.expand(new) for old, new in changes.items()}
    if not words:
        return ()
    pattern = re.compile(rf"(?<!\w)(?:{'|'.join(map(re.escape, sorted(words, key=len, reverse=True)))})(?!\w)")
    replacements = []
    for word in pattern.finditer(match.string, *match.span("at" if "at" in match.re.groupindex else 0)):
        number = bisect_right(starts, word.start())
        span = _span(number, word.start() - starts[number - 1], word.end() - starts[number - 1])
        replacements.append(Replacement(span, word[0], words[word[0]]))
    return tuple(replacements)


def _span(line: int, start: int, end: int) -> Span:
    return Span(Position(line, start + 1), Position(line, end + 1))


def required_lines(opened: Opened) -> set[tuple[str, int]]:
    """Return the file and number of each line that states what must hold. An edit there changes the promise."""
    lines: set[tuple[str, int]] = set()
    for loaded in opened.topologies:
        places = [listed.place for key in KEY_OF_ROLE.values() for listed in broker_lists(loaded.checked, key).values()]
        for number, (source, document) in enumerate(loaded.documents):
            if source.file in loaded.kinds:
                continue
            places += [section_place(number, section) for section in _REQUIREMENT_SECTIONS if document.find((section,))]
        for file, (start, end), _ in map(loaded.locate, places):
            lines.update((file, line) for line in range(start.line, end.line + (end.column > 1)))
    return lines
