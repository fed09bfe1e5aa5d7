"""Loads the rule definitions in ``rules/``.

Each rule is a file ``rules/<family>/<CODE>-<id>.yaml``. The path gives its code, id and category, so ``--select`` only
needs to list directories. The content is read on demand. `meanings_of` reads its ``verdict`` section, which declares
what the rule's findings mean for a proof. `momlint.base.rule_files` has the traits.

A rule that covers several faults lists them as *kinds*. A *selector* is a code, with the kind if there is one:
``MOM808/wrong-port``. Settings match selectors by prefix, so a code covers its kinds, and a kind beats its code.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import cache, lru_cache
from typing import TYPE_CHECKING, Any, Final

from momlint.base.errors import InternalError
from momlint.base.faults import reasons_by_kind
from momlint.base.phrasing import phrases_in, reason_of
from momlint.base.rule_files import read_rule, rule_paths
from momlint.findings import RENAMED_RULES, Severity
from momlint.findings.meaning import CUSTOM_MEANINGS, FindingRole, Hypothesis, LinkEffect, Meaning
from momlint.findings.verdict import Condition, Property

if TYPE_CHECKING:
    from momlint.findings import Draft, Finding, Problem


#: Rule categories that are loaded only if the topology has one of these sections. `recovery` includes
#: ``routing.tables``, because conflicting routes (MOM404) can also occur there.
SECTIONS_OF_FAMILY = {"recovery": ("failures", "routing.tables"), "spec": ("specs",)}

#: The base URL of the rule pages, without a trailing slash. If it is empty, findings have no ``url`` and refer to
#: ``momlint explain``.
DOCUMENTATION = ""

#: The rules that have kinds. To look up a kind, momlint reads only their files.
RULES_WITH_KINDS = ("MOM803", "MOM805", "MOM808", "MOM816")

#: The prefix of a rule's `mend` text if ``momlint fix`` has no automatic fix for it.
NO_FIX_PREFIX = "No automatic fix: "

#: A check takes its analyser's context and yields draft findings. Some yield other `conclusions` too.
Check = Callable[[Any], "Iterator[Draft]"]

#: An entry of ``by_reason`` that has one of these keys replaces all of them.
_EFFECT_KEYS: Final = ("refutes", "doubts", "unaffected", "role", "link")
_WORDING_KEYS: Final = ("fault", "faults", "obstacle")
_OTHER_KEYS: Final = ("condition", "withdrawn_by", "monotone", "accepted_as", "shows_loss", "uncertain", "by_reason")
_KEYS: Final = frozenset({*_EFFECT_KEYS, *_WORDING_KEYS, *_OTHER_KEYS})
#: ``doubts: all`` is for a fault in a topology file, which says nothing about the connections of real links.
_ALL_CLAIMS: Final = frozenset(Property) - {Property.LINKS}


@dataclass(frozen=True, slots=True)
class RuleName:
    """The code, id and category of a rule, taken from its file path."""

    code: str
    id: str
    family: str

    @property
    def url(self) -> str:
        """Return the URL of the rule's page, or an empty string if there is no documentation URL."""
        return f"{DOCUMENTATION}/{self.code}/" if DOCUMENTATION else ""

    def load(self) -> Rule:
        """Load the full rule definition. Raises `InternalError` if the file is invalid."""
        return _load(self)


@dataclass(frozen=True, slots=True)
class Rule:
    """A full rule definition.

    `bad` and `good` are example inputs, or empty, and `file` is their file name. An example of several files starts
    each with ``==> NAME <==``, and `good` then holds only the corrected ones. `yields_to` maps the codes of
    superseding rules to the kinds of subject (`momlint.findings.Subject`) for which they supersede this one. `mend`
    describes what ``momlint fix`` does, or why it does nothing. It is empty for custom rules. `meanings` holds the
    meaning of each reason that has its own, and the default under the empty reason.
    """

    code: str
    id: str
    family: str
    title: str
    severity: Severity
    since: str
    why: str
    remedy: str
    bad: str
    good: str
    url: str
    yields_to: Mapping[str, frozenset[str]]
    file: str = "topology.yaml"
    mend: str = ""
    meanings: Mapping[str, Meaning] = field(default_factory=lambda: CUSTOM_MEANINGS)
    #: For a rule about changes: the revision that `bad` and `good` are compared with. They hold only the edited files.
    base: str = ""
    #: Each kind is described like a rule, with this rule's code and its own name as the id.
    kinds: tuple[Rule, ...] = ()
    #: For a kind: the id of its rule, and the reasons of its messages.
    group: str = ""
    reasons: frozenset[str] = frozenset()

    def kind(self, name: str) -> Rule:
        """Return the kind with this name, or the rule itself if it has no such kind."""
        return next((kind for kind in self.kinds if kind.id == name), self)

    def kind_of(self, message: str) -> str:
        """Return the name of a message's kind, or an empty string if the rule has no kinds or the message no reason.

        A message may hold several reasons: "the client cannot connect: `hub` expects TLS". The first kind that one of
        them declares applies. The last kind is the most general, and also takes a message that declares none.
        """
        if not self.kinds or not reason_of(message):
            return ""
        reasons = {reason_of(part) for part in phrases_in(message)}
        return next((kind for kind in self.kinds if kind.reasons & reasons), self.kinds[-1]).id

    def meaning(self, reason: str = "") -> Meaning:
        """Return what a finding with this reason means for a proof."""
        return self.meanings.get(reason) or self.meanings[""]

    @property
    def is_fixable(self) -> bool:
        """Return whether ``momlint fix`` can fix at least some findings of this rule."""
        return bool(self.mend) and not self.mend.startswith(NO_FIX_PREFIX)

    def files(self, example: str) -> dict[str, str]:
        """Split an example into its files, by name."""
        _, *parts = re.split(r"(?m)\n?^==> (.+) <==\n", example)
        if not parts:
            return {self.file: example}
        return {name: text.rstrip() + "\n" for name, text in zip(parts[::2], parts[1::2], strict=True)}


@cache
def rule_names() -> tuple[RuleName, ...]:
    """Return the names of all built-in rules, sorted by code."""
    names = []
    for code, path in rule_paths().items():
        family, _, name = path.removesuffix(".yaml").rpartition("/")
        names.append(RuleName(code, name.removeprefix(f"{code}-"), family))
    return tuple(names)


@cache
def rule_name(code: str) -> RuleName:
    """Return the name of the rule with this code. Raises `InternalError` if there is none."""
    for name in rule_names():
        if name.code == code:
            return name
    raise InternalError(f"there is no rule {code}")


@cache
def _load(name: RuleName) -> Rule:
    data = read_rule(name.code)
    try:
        rule = Rule(
            code=data["code"],
            id=data["id"],
            family=name.family,
            title=data["title"],
            severity=Severity(data["severity"]),
            since=data["since"],
            why=data["why"].strip(),
            remedy=data["remedy"].strip(),
            bad=data.get("bad", ""),
            good=data.get("good", ""),
            url=name.url,
            yields_to={code: frozenset(kinds) for code, kinds in data.get("yields_to", {}).items()},
            file=data.get("file", "topology.yaml"),
            mend=data["mend"].strip(),
            meanings=meanings_of(data["verdict"]),
            base=data.get("base", ""),
        )
        kinds = data.get("kinds", {})
        return replace(rule, kinds=tuple(_kind(rule, kind, entry) for kind, entry in kinds.items()))
    except (AttributeError, KeyError, ValueError, TypeError) as error:
        raise InternalError(f"rules/{rule_paths()[name.code]} is not a valid rule file: {error!r}") from error


def _kind(rule: Rule, name: str, entry: Mapping[str, str]) -> Rule:
    return replace(
        rule,
        id=name,
        group=rule.id,
        reasons=reasons_by_kind()[f"{rule.code}/{name}"],
        title=entry["title"],
        severity=Severity(entry["severity"]),
        why=entry["why"],
        remedy=entry["remedy"],
        file=entry.get("file", rule.file),
        bad=entry["bad"],
        good=entry["good"],
        url=f"{rule.url}#{name}" if rule.url else "",
    )


def load_kinds() -> list[Rule]:
    """Load the kinds of all rules."""
    return [kind for code in RULES_WITH_KINDS for kind in rule_name(code).load().kinds]


def built_in_names() -> list[str]:
    """Return the name of every rule and kind."""
    return [*(rule.id for rule in rule_names()), *(kind.id for kind in load_kinds())]


def selector_named(word: str) -> str:
    """Return the selector for the name of a built-in rule or kind. Any other word, such as a code, stays as it is."""
    if not word.islower():
        return word
    for rule in rule_names():
        if rule.id == RENAMED_RULES.get(word, word):
            return rule.code
    return next((f"{kind.code}/{word}" for kind in load_kinds() if kind.id == word), word)


def kind_of(fault: Draft | Problem | Finding) -> str:
    """Return the name of a fault's kind, or an empty string if it has none."""
    if fault.code not in RULES_WITH_KINDS:
        return ""
    rule = rule_name(fault.code).load()
    # An imported finding records its kind, but the user may have edited it.
    return fault.kind if rule.kind(fault.kind).group else rule.kind_of(fault.message)


def selector_of(fault: Draft | Problem | Finding) -> str:
    """Return the selector that settings and comments are matched against."""
    kind = kind_of(fault)
    return f"{fault.code}/{kind}" if kind else fault.code


def load_rules() -> tuple[Rule, ...]:
    """Load all built-in rules, sorted by code."""
    return tuple(name.load() for name in rule_names())


@lru_cache(1 << 12)  # called for every rule and file, with few distinct options
def is_selected(selector: str, select: tuple[str, ...], ignore: tuple[str, ...]) -> bool:
    """Return whether a selector is enabled by ``--select`` and ``--ignore``. An empty selection means all rules.

    The longer prefix wins, so ``--ignore MOM3 --select MOM302`` keeps MOM302. ``--ignore`` wins a tie.
    """
    chosen = max((len(prefix) for prefix in select if selector.startswith(prefix)), default=0 if select else 1)
    dropped = max((len(prefix) for prefix in ignore if selector.startswith(prefix)), default=0)
    return chosen > dropped


def meanings_of(section: Mapping[str, Any]) -> dict[str, Meaning]:
    """Return the meaning of each reason in ``by_reason``, and the default meaning under the empty reason.

    Raises `KeyError` or `ValueError` if the section is incomplete or invalid.
    """
    meanings = {"": _meaning(section)}
    for reason, override in section.get("by_reason", {}).items():
        inherited = dict(section)
        if any(key in override for key in _EFFECT_KEYS):
            inherited = {key: value for key, value in section.items() if key not in _EFFECT_KEYS}
        meanings[reason] = _meaning({**inherited, **override})
    return meanings


def _meaning(section: Mapping[str, Any]) -> Meaning:
    if unknown := section.keys() - _KEYS:
        raise ValueError(f"`verdict` has the unknown key `{min(unknown)}`")
    doubts = section.get("doubts", ())
    meaning = Meaning(
        fault=section["fault"],
        faults=section.get("faults", f"{section['fault']}s"),
        refutes=frozenset(map(Property, section.get("refutes", ()))),
        doubts=_ALL_CLAIMS if doubts == "all" else frozenset(map(Property, doubts)),
        unaffected=section.get("unaffected", "").strip(),
        role=FindingRole(section.get("role", FindingRole.FAULT)),
        link=LinkEffect(section["link"]) if "link" in section else None,
        withdrawn_by=frozenset(map(Hypothesis, section.get("withdrawn_by", ()))),
        accepted_as=section.get("accepted_as", ""),
        shows_loss=section.get("shows_loss", False),
        is_uncertain=section.get("uncertain", False),
        is_monotone=section.get("monotone", True),
        condition=Condition(section.get("condition", Condition.START)),
    )
    if "obstacle" in section:
        meaning = meaning._replace(obstacle=section["obstacle"])
    if meaning.affects_verdict == bool(meaning.unaffected):
        raise ValueError("`verdict` needs `refutes`, `doubts` or `role`, or else a reason in `unaffected`")
    return meaning
