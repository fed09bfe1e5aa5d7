"""Decides whether two references mean the same resource: yes, no or unknown (None)."""

from __future__ import annotations

import re
from typing import NamedTuple

from momlint.readers.formats.conditions import Verdict, all_of
from momlint.readers.products.aws.arns import (
    ACCOUNT,
    REGION,
    AccountRegion,
    kind_of,
    matches,
    name_in,
    place_in,
    same_part,
)
from momlint.readers.products.aws.model import Entity, Kind
from momlint.readers.products.aws.symbols import reference_in, symbol_in, words_in

_PART = r"(?:\$\{[^{}]*\}|[^./])++"
#: A queue's URL, such as ``https://sqs.eu-west-1.amazonaws.com/123456789012/orders``. The legacy host
#: ``queue.amazonaws.com`` has no region.
_URL = re.compile(rf"https://(?:sqs\.(?P<region>{_PART})|queue)\.[^/]+/(?P<account>{_PART})/(?P<name>.+)")
#: A placeholder with an optional qualifier, such as ``${var.function}:live``. The groups are these two parts.
_QUALIFIED = re.compile(r"(\$\{[^{}]*\})(?::(.+))?")
_PLAIN_WORDS = frozenset({"aws", "account", "id", "number", "region", "name", "current", "default", "this"})
UNKNOWN_PLACE = AccountRegion(REGION, ACCOUNT)


class Identity(NamedTuple):
    """What a reference shows of a resource. Each text may hold placeholders (see `momlint.readers.products.aws.arns`).

    The name of a function's alias or version is ``FUNCTION:QUALIFIER``, and that of a rule is ``BUS/RULE``.
    """

    kind: Kind
    #: The name in AWS. It is empty if the reference is a placeholder that need not be a name.
    name: str
    #: The region is empty for a bucket or role, and the account for a bucket.
    place: AccountRegion = UNKNOWN_PLACE
    #: The placeholder that stands for the resource or its name, such as a module's output, and any qualifier after it.
    symbol: str = ""

    @property
    def key(self) -> tuple[Kind | str, ...]:
        """Return a value that is equal for references that certainly mean the same resource."""
        match = _QUALIFIED.fullmatch(self.symbol)
        symbol = symbol_in(match[1]) if match else None
        if match and symbol and symbol.kind in (None, self.kind):
            return self.kind, *symbol.subject, match[2] or ""
        return self.kind, self.symbol or self.name

    @property
    def reference(self) -> str:
        """Return the name of the placeholder in `symbol`, such as ``module.inbox.queue_arn``, or an empty string."""
        match = _QUALIFIED.fullmatch(self.symbol)
        return reference_in(match[1]) if match else ""


def identify(kind: Kind, text: str, home: AccountRegion = UNKNOWN_PLACE) -> Identity:
    """Read an ARN, a queue's URL, a name or a placeholder. A name belongs to the region and account `home`."""
    url = _URL.fullmatch(text) if kind == "queue" else None
    if url:
        name, place = url["name"], AccountRegion(url["region"] or "us-east-1", url["account"])
    elif kind_of(text, (kind,)):
        name, place = name_in(kind, text), place_in(text)
    elif _QUALIFIED.fullmatch(text):
        return Identity(kind, "", home.of_kind(kind), text)
    else:
        name, place = text, home
    region = home.region if place.region == REGION else place.region
    account = home.account if place.account == ACCOUNT else place.account
    return Identity(
        kind, name, AccountRegion(region, account).of_kind(kind), name if _QUALIFIED.fullmatch(name) else ""
    )


def identity_of(entity: Entity) -> Identity:
    """Return what is known of a declared or external entity."""
    identity = identify(entity.kind, entity.arn)
    return identity if entity.is_external else identity._replace(symbol="")


def same_resource(first: Identity, second: Identity) -> Verdict:
    """Return whether two identities are one resource. Equal placeholders are taken to have equal values."""
    if first.kind != second.kind:
        return False
    if first.key == second.key:
        is_same_name: Verdict = True
    else:
        is_same_name = matches(first.name or first.symbol, second.name or second.symbol, wildcards=False)
    if first.kind == "bus":
        # Buses often forward to a bus of the same name, so an unknown place is not taken to be the same one.
        return all_of((is_same_name, same_place(first.place, second.place)))
    is_same_region = _same_part(first.place.region, second.place.region, is_account=False)
    is_same_account = _same_part(first.place.account, second.place.account, is_account=True)
    return all_of((is_same_name, is_same_region, is_same_account))


def same_place(first: AccountRegion, second: AccountRegion) -> Verdict:
    """Compare regions and accounts without any assumption."""
    return all_of(
        matches(first_part, second_part, wildcards=False) for first_part, second_part in zip(first, second, strict=True)
    )


def _same_part(first: str, second: str, is_account: bool) -> Verdict:
    """Compare a region or account. An unknown one counts as the other, except that a number may be any account."""
    if first == second:
        return True
    if is_account and ("${" in first) != ("${" in second):
        return None
    if _may_be_foreign(first) or _may_be_foreign(second):
        return None
    return same_part(first, second)


def _may_be_foreign(part: str) -> bool:
    """Return whether a placeholder's name suggests another account or region, as ``audit_account_id`` does."""
    words = words_in(reference_in(part).rpartition(".")[2])
    return not all(word in _PLAIN_WORDS or word.isdigit() for word in words)
