"""Builds and compares ARNs whose parts may be unknown.

``${NAME}`` is an unknown text, and equal placeholders have equal values. ``«ADDRESS»`` is the name that AWS generates
for a resource, which differs from every other name. ``${region@KEY}`` and ``${account@KEY}`` are the unknown region and
account of one provider in a deployment that has several.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from typing import NamedTuple

from momlint.readers.formats.conditions import Verdict, all_of
from momlint.readers.products.aws.model import Kind
from momlint.readers.products.aws.symbols import symbol_in

ACCOUNT, REGION = "${account}", "${region}"
#: The service and the start of the resource part of each kind's ARN.
_FORMS: dict[Kind, tuple[str, str]] = {
    "topic": ("sns", ""),
    "queue": ("sqs", ""),
    "bus": ("events", "event-bus/"),
    "rule": ("events", "rule/"),
    "function": ("lambda", "function:"),
    "alarm": ("cloudwatch", "alarm:"),
    "bucket": ("s3", ""),
    "logs": ("logs", "log-group:"),
    "role": ("iam", "role/"),
    "key": ("kms", "key/"),
}
#: An attribute of a Terraform data source. The two gaps take its type and its attributes.
_DATA = r"(?:module\.[\w.-]+\.)?data\.aws_%s\.[\w.-]+\.(?:%s)"
_SYMBOLS = (
    (re.compile(rf"AWS\.AccountId|{_DATA % ('caller_identity', 'account_id|id')}"), ACCOUNT),
    (re.compile(rf"AWS\.Region|{_DATA % ('region', 'name|id|region')}"), REGION),
    (re.compile(rf"AWS\.Partition|{_DATA % ('partition', 'partition|id')}"), "aws"),
    (re.compile(rf"AWS\.URLSuffix|{_DATA % ('partition', 'dns_suffix')}"), "amazonaws.com"),
)
_CALLER_ARN = re.compile(rf"\$\{{{_DATA % ('caller_identity', 'arn')}\}}")
_TOKEN = re.compile(r"\$\{[^{}]*\}|«[^«»]*»|.", re.DOTALL)
#: One part of an ARN. A colon inside a placeholder does not end it.
_PART = r"(?:\$\{[^{}]*\}|[^:])*+"
_ARN = re.compile(
    rf"arn:{_PART}:(?P<service>{_PART}):(?P<region>{_PART}):(?P<account>{_PART}):(?P<resource>.*)", re.DOTALL
)
_LAST_PLACEHOLDER = re.compile(r"(?:^|[:/])(\$\{[^{}]*\})$")


class AccountRegion(NamedTuple):
    """A region and an account. Either may be a placeholder."""

    region: str
    account: str

    def of_kind(self, kind: Kind) -> AccountRegion:
        """Return the parts that the ARN of a kind has."""
        return AccountRegion(
            "" if kind in ("bucket", "role") else self.region, "" if kind == "bucket" else self.account
        )


def symbol_of(reference: str) -> str | None:
    """Return the text for a reference to the deployment's account, region or partition."""
    return next((symbol for pattern, symbol in _SYMBOLS if pattern.fullmatch(reference)), None)


def generated_name(address: str) -> str:
    """Return the symbol for the name of a resource that states none."""
    return f"«{address}»"


def arn_of(kind: Kind, name: str, account: str, region: str = REGION) -> str:
    """Return the ARN of a resource."""
    service, start = _FORMS[kind]
    place = AccountRegion(region, account or ACCOUNT).of_kind(kind)
    return f"arn:aws:{service}:{place.region}:{place.account}:{_start_of(kind, name, start)}{name}"


def _start_of(kind: Kind, name: str, start: str) -> str:
    """Return the text before the name in an ARN. The name of a key's alias includes it."""
    return "" if kind == "key" and name.startswith("alias/") else start


def kind_of(arn: str, kinds: Iterable[Kind]) -> Kind | None:
    """Return which of the `kinds` a text is the ARN of."""
    parts = _ARN.fullmatch(arn)
    if parts is None:
        return None
    for kind in kinds:
        service, start = _FORMS.get(kind, ("", ""))
        resource = parts["resource"]
        if service and parts["service"] == service and resource.startswith(_start_of(kind, resource, start)):
            return kind
    return None


def name_in(kind: Kind, arn: str) -> str:
    """Return the name in the ARN of a kind. A role's path is not part of its name."""
    parts = _ARN.fullmatch(arn)
    name = parts["resource"].removeprefix(_FORMS[kind][1]) if parts else ""
    return name.rpartition("/")[2] if kind == "role" else name


def place_in(arn: str) -> AccountRegion:
    """Return the region and account in an ARN. They are unknown for any other text."""
    parts = _ARN.fullmatch(arn)
    return AccountRegion(parts["region"], parts["account"]) if parts else AccountRegion(REGION, ACCOUNT)


def account_of(arn: str) -> str:
    """Return the account in an ARN, or an empty string."""
    parts = _ARN.fullmatch(arn)
    return parts["account"] if parts else ""


def exact_resource(arn: object) -> str:
    """Return the resource part of an ARN if it has no wildcard or placeholder, or else an empty string."""
    parts = _ARN.fullmatch(arn) if isinstance(arn, str) else None
    return parts["resource"] if parts and not re.search(r"[*?$]", parts["resource"]) else ""


def same_part(stated: str, actual: str) -> Verdict:
    """Compare regions. An unknown one counts as the other, unless the two belong to different providers."""
    if stated != actual and "@" in stated and "@" in actual:
        return None
    if stated and "${" in stated + actual:
        return True
    return matches(stated, actual)


def same_account(stated: str, actual: str) -> Verdict:
    """Compare accounts like regions, except that a stated number may or may not be an unknown account.

    An ARN never matches an account.
    """
    if stated.startswith("arn:") or _CALLER_ARN.fullmatch(stated):
        return False
    return same_part(stated, actual) if "${" in stated else matches(stated, actual)


def arn_matches(pattern: str, arn: str) -> Verdict:
    """Return whether an ARN matches a pattern with ``*`` and ``?``. Either may be a symbol for a whole ARN."""
    stated, actual = _ARN.fullmatch(pattern), _ARN.fullmatch(arn)
    if not stated or not actual:
        return _is_one_symbol(pattern, arn) or _extends_one_symbol(pattern, arn) or matches(pattern, arn)
    if actual["account"]:
        account = same_account(stated["account"], actual["account"])
    else:
        account = matches(stated["account"], "")
    name = _is_one_symbol(pattern, arn) or matches(stated["resource"], actual["resource"])
    service = matches(stated["service"], actual["service"])
    return all_of((service, same_part(stated["region"], actual["region"]), account, name))


def _extends_one_symbol(pattern: str, arn: str) -> bool:
    """Return whether both texts add matching parts to one symbol's ARN, as ``${group_arn}:*`` does for a log group."""
    (stated, _, stated_rest), (actual, _, actual_rest) = pattern.partition("}:"), arn.rpartition("}:")
    return bool(
        stated_rest and actual_rest and _is_one_symbol(stated + "}", actual + "}") and matches(stated_rest, actual_rest)
    )


def _is_one_symbol(pattern: str, arn: str) -> bool:
    """Return whether both texts are the ARN of the resource that one symbol describes."""
    stated, actual = (_LAST_PLACEHOLDER.search(text) for text in (pattern, arn))
    if not stated or not actual:
        return False
    stated_symbol, actual_symbol = symbol_in(stated[1]), symbol_in(actual[1])
    if stated_symbol is None or actual_symbol is None or not stated_symbol.describes(actual_symbol):
        return False
    kinds = {kind_of(pattern, _FORMS), kind_of(arn, _FORMS), stated_symbol.kind, actual_symbol.kind} - {None}
    # A topic's id is its ARN. The ids of the other kinds are names or URLs.
    is_arn = stated_symbol.attribute == "arn" or (stated_symbol.attribute == "id" and kinds == {"topic"})
    if stated[1] == pattern:
        return len(kinds) <= 1 and is_arn
    kind = kind_of(pattern, _FORMS)
    is_name = stated_symbol.attribute == "name" or (stated_symbol.attribute == "id" and kind not in ("queue", "topic"))
    return len(kinds) == 1 and kind is not None and is_name and name_in(kind, pattern) == stated[1]


def matches(pattern: str, text: str, *, wildcards: bool = True) -> Verdict:
    """Return whether a text matches a pattern. Return None if that depends on the values of their placeholders."""
    if pattern == text:
        return True
    pattern_tokens, text_tokens = _TOKEN.findall(pattern), _TOKEN.findall(text)
    if wildcards and _glob(pattern_tokens, text_tokens):
        return True
    # Only a placeholder, or a wildcard against a generated name, can still give a match.
    if "${" not in pattern + text and not (wildcards and "«" in text and {"*", "?"}.intersection(pattern_tokens)):
        return False
    # An unknown part leaves the result open, unless the two differ at either end after their common prefix.
    shared = len(os.path.commonprefix([pattern_tokens, text_tokens]))  # noqa: RUF071 - not paths
    pattern_tokens, text_tokens = pattern_tokens[shared:], text_tokens[shared:]
    if not pattern_tokens or not text_tokens:
        may_be_empty = all(token == "*" or token.startswith("${") for token in (*pattern_tokens, *text_tokens))
        return None if may_be_empty else False
    differs = _start_differs(pattern_tokens, text_tokens) or _start_differs(pattern_tokens[::-1], text_tokens[::-1])
    return False if differs else None


def _glob(pattern: list[str], text: list[str]) -> bool:
    """Match tokens against a pattern. A placeholder in the text matches only ``*`` or the same placeholder."""
    ends = {0}  # The lengths of the prefixes of the text that match the tokens so far.
    for token in pattern:
        if token == "*":
            ends = set(range(min(ends), len(text) + 1))
        else:
            ends = {
                at + 1 for at in ends if at < len(text) and (token == text[at] or (token == "?" and len(text[at]) == 1))
            }
        if not ends:
            return False
    return len(text) in ends


def _start_differs(pattern: list[str], text: list[str]) -> bool:
    """Return whether the tokens differ before the first one that may stand for several characters."""
    for pattern_token, text_token in zip(pattern, text, strict=False):
        if pattern_token in ("*", "?") or pattern_token.startswith("${") or text_token.startswith("${"):
            return False
        if pattern_token != text_token:
            return not text_token.startswith("«") or pattern_token.startswith("«")
    return False
