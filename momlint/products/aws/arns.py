"""Builds and compares ARNs whose parts may be unknown.

``${NAME}`` is an unknown text, and equal placeholders have equal values. ``«ADDRESS»`` is the name that AWS generates
for a resource, which differs from every other name.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable

from momlint.formats.verdicts import Verdict, all_of
from momlint.products.aws.model import Kind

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
    "role": ("iam", "role/"),
    "key": ("kms", "key/"),
}
_DATA = r"(?:module\.[\w.-]+\.)?data\.aws_%s\.[\w.-]+\.(?:%s)"
_SYMBOLS = (
    (re.compile(rf"AWS\.AccountId|{_DATA % ('caller_identity', 'account_id|id')}"), ACCOUNT),
    (re.compile(rf"AWS\.Region|{_DATA % ('region', 'name|id|region')}"), REGION),
    (re.compile(rf"AWS\.Partition|{_DATA % ('partition', 'partition|id')}"), "aws"),
    (re.compile(rf"AWS\.URLSuffix|{_DATA % ('partition', 'dns_suffix')}"), "amazonaws.com"),
)
_TOKEN = re.compile(r"\$\{[^{}]*\}|«[^«»]*»|.", re.DOTALL)
_ARN = re.compile("arn" + r":((?:\$\{[^{}]*\}|[^:])*+)" * 4 + ":(.*)", re.DOTALL)


def symbol_of(reference: str) -> str | None:
    """Return the text for a reference to the deployment's account, region or partition."""
    return next((symbol for pattern, symbol in _SYMBOLS if pattern.fullmatch(reference)), None)


def generated_name(address: str) -> str:
    """Return the symbol for the name of a resource that states none."""
    return f"«{address}»"


def arn_of(kind: Kind, name: str, account: str) -> str:
    """Return the ARN of a resource in the deployment's own region."""
    service, start = _FORMS[kind]
    region = "" if kind in ("bucket", "role") else REGION
    return f"arn:aws:{service}:{region}:{'' if kind == 'bucket' else account or ACCOUNT}:{start}{name}"


def kind_of(arn: str, kinds: Iterable[Kind]) -> Kind | None:
    """Return which of the `kinds` a text is the ARN of."""
    parts = _ARN.fullmatch(arn)
    forms = ((kind, *_FORMS[kind]) for kind in kinds) if parts else ()
    return next(
        (kind for kind, service, start in forms if parts and parts[2] == service and parts[5].startswith(start)), None
    )


def account_of(arn: str) -> str:
    """Return the account in an ARN, or an empty string."""
    return parts[4] if (parts := _ARN.fullmatch(arn)) else ""


def exact_resource(arn: object) -> str:
    """Return the resource part of an ARN if it has no wildcard or placeholder, or else an empty string."""
    parts = _ARN.fullmatch(arn) if isinstance(arn, str) else None
    return parts[5] if parts and not re.search(r"[*?$]", parts[5]) else ""


def same_account(stated: str, actual: str) -> Verdict:
    """Compare accounts. An unset variable counts as the deployment's own account, but a number may be any account."""
    return True if "${" in stated else matches(stated, actual)


def arn_matches(pattern: str, arn: str) -> Verdict:
    """Return whether an ARN matches a pattern with ``*`` and ``?``. A stated region counts as the deployment's own."""
    stated, actual = _ARN.fullmatch(pattern), _ARN.fullmatch(arn)
    if not stated or not actual:
        return matches(pattern, arn)
    region = ("${" in stated[3] + actual[3] and bool(stated[3])) or matches(stated[3], actual[3])
    account = same_account(stated[4], actual[4]) if actual[4] else matches(stated[4], "")
    return all_of((matches(stated[2], actual[2]), region, account, matches(stated[5], actual[5])))


def matches(pattern: str, text: str, *, wildcards: bool = True) -> Verdict:
    """Return whether a text matches a pattern for all values of their placeholders, or for none. Else return None."""
    if pattern == text:
        return True
    wanted, given = _TOKEN.findall(pattern), _TOKEN.findall(text)
    if wildcards and _glob(wanted, given):
        return True
    if "${" not in pattern + text and not (wildcards and "«" in text and {"*", "?"}.intersection(wanted)):
        return False
    shared = len(os.path.commonprefix([wanted, given]))  # noqa: RUF071 - not paths
    wanted, given = wanted[shared:], given[shared:]
    if not wanted or not given:
        return None if all(token == "*" or token.startswith("${") for token in (*wanted, *given)) else False
    differs = _start_differs(wanted, given) or _start_differs(wanted[::-1], given[::-1])
    return False if differs else None


def _glob(pattern: list[str], text: list[str]) -> bool:
    """Match tokens. Only ``*`` and the same symbol match a symbol."""
    ends = {0}
    for token in pattern:
        if token == "*":
            ends = set(range(min(ends), len(text) + 1))
        else:
            ends = {at + 1 for at in ends if at < len(text) and token in (text[at], "?" * (len(text[at]) == 1))}
        if not ends:
            return False
    return len(text) in ends


def _start_differs(pattern: list[str], text: list[str]) -> bool:
    """Return whether the tokens differ before the first one that may stand for several characters."""
    for wanted, given in zip(pattern, text, strict=False):
        if wanted in ("*", "?") or wanted.startswith("${") or given.startswith("${"):
            return False
        if wanted != given:
            return not given.startswith("«") or wanted.startswith("«")
    return False
