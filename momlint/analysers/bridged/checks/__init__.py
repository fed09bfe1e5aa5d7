"""The stage for the rules that need no earlier result. Those are the rules about filters.

    brokers: [a, b]
    links: [{from: a, to: b, topics: ["orders/*"]}]

    >>> [draft.code for draft in check_filters(context).drafts]  # MQTT has no wildcard `*`.
    ['MOM806']

Each ``find_*`` module implements one rule as ``find(context)``, which yields its conclusions. Start with
`find_misdirected_rewrite`. A rule that needs an earlier result belongs to one of the `stages`.
"""

from __future__ import annotations

from typing import Final

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.catalogue import rule_name, rule_names
from momlint.analysers.conclusions import Conclusions

FAMILY: Final = "relayed"
#: These rules run first. The other rules of the category follow by code.
ORDER: Final = ("MOM805", "MOM812", "MOM806")
#: The rules of the category that another stage reports.
IN_OTHER_STAGES: Final = frozenset(
    {"MOM801", "MOM802", "MOM803", "MOM804", "MOM807", "MOM819", "MOM820", "MOM834", "MOM839"}
)


def check_filters(context: BridgedContext) -> Conclusions:
    """Run each rule that has a module here."""
    codes = (name.code for name in rule_names() if name.family == FAMILY and name.code not in IN_OTHER_STAGES)
    checks = (rule_name(code).check(__name__) for code in dict.fromkeys((*ORDER, *codes)))
    return Conclusions(*(find(context) for find in checks))
