"""Reads the ``verdict`` section of a rule file, which declares what the rule's findings mean for a proof."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from momlint.findings.meaning import FindingRole, Hypothesis, LinkEffect, Meaning
from momlint.findings.verdict import Condition, Property

#: An entry of ``by_reason`` that has one of these keys replaces all of them.
_EFFECT_KEYS: Final = ("refutes", "doubts", "unaffected", "role", "link")
_WORDING_KEYS: Final = ("fault", "faults", "obstacle")
_OTHER_KEYS: Final = ("condition", "withdrawn_by", "monotone", "accepted_as", "shows_loss", "uncertain", "by_reason")
_KEYS: Final = frozenset({*_EFFECT_KEYS, *_WORDING_KEYS, *_OTHER_KEYS})
#: ``doubts: all`` is for a fault in a topology file, which says nothing about the connections of real links.
_ALL_CLAIMS: Final = frozenset(Property) - {Property.LINKS}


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
