"""Evaluates IAM policy statements for one request. What it does not model gives an unknown verdict (None)."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from functools import cached_property
from typing import Any, NamedTuple

from momlint.formats.verdicts import Verdict, all_of, any_of, negated
from momlint.products.aws.arns import account_of, arn_matches, exact_resource, matches, same_account
from momlint.products.aws.model import Statement, is_unknown

EVENTS = "events.amazonaws.com"
_KEYS = frozenset(
    {"Sid", "Effect", "Principal", "NotPrincipal", "Action", "NotAction", "Resource", "NotResource", "Condition"}
)
_DISPUTED = (("sns:Publish", "aws:sourcearn"), ("lambda:InvokeFunction", "aws:sourceaccount"))
_OPERATOR = re.compile(r"(?:ForAnyValue:|(ForAllValues:))?(Arn|String)(Not)?(Equals|Like)(IgnoreCase)?(IfExists)?")


class Request(NamedTuple):
    """A call by a service or by the role with the ARN `principal`. `source` is the ARN for which a service acts.

    In a role's own policies, the statements name no principal, and `principal` is empty.
    """

    principal: str
    action: str
    resource: str
    source: str
    account: str
    is_for_topic: bool = False


class Decision(NamedTuple):
    """Whether some statement allows a request, and whether one denies it."""

    allows: Verdict
    denies: Verdict

    @property
    def verdict(self) -> Verdict:
        """Return whether the request succeeds."""
        return all_of((self.allows, negated(self.denies)))


class Statements(tuple[Statement, ...]):
    """The statements of a document. A policy that names many senders is not searched once for each of them."""

    def about(self, source: str) -> Iterable[Statement]:
        """Return the statements that may apply to a request for `source`."""
        name = exact_resource(source)
        return (*self._by_source[""], *self._by_source[name]) if name else self

    @cached_property
    def _by_source(self) -> dict[str, list[Statement]]:
        found = defaultdict(list)
        for statement in self:
            match statement:
                case {"Condition": {"ArnEquals": {"aws:SourceArn": arns}} | {"ArnLike": {"aws:SourceArn": arns}}}:
                    names = {*map(exact_resource, arns if isinstance(arns, list) else [arns])}
                case _:
                    names = {""}
            for name in names:
                found[name].append(statement)
        return found


def decide(statements: Iterable[Statement], request: Request) -> Decision:
    """Evaluate statements. One that is unknown as a whole may allow or deny anything."""
    allows, denies = [], []
    for statement in statements.about(request.source) if isinstance(statements, Statements) else statements:
        is_read = isinstance(statement, Mapping) and _KEYS.issuperset(statement)
        effect = str(statement.get("Effect")) if is_read else "${}"
        applies = _applies(statement, request) if is_read else None
        allows.append(all_of((applies, matches(effect, "Allow", wildcards=False))))
        denies.append(all_of((applies, matches(effect, "Deny", wildcards=False))))
    return Decision(any_of(allows), any_of(denies))


def fault_in(statement: Statement) -> str:
    """Return the element that a statement lacks or gets wrong, or an empty string."""
    if not isinstance(statement, Mapping) or any("${" in key or key.startswith("Fn::") for key in statement):
        return ""
    if statement.get("Effect") not in ("Allow", "Deny") and "${" not in str(statement.get("Effect")):
        return "Effect"
    if not {"Action", "NotAction"}.intersection(statement):
        return "Action"
    return next((key for key in statement if key not in _KEYS), "")


def _applies(statement: Mapping[str, Any], request: Request) -> Verdict:
    def element(name: str, test: Callable[[Any], Verdict], otherwise: Verdict) -> Verdict:
        if name in statement:
            return test(statement[name])
        return negated(test(statement[f"Not{name}"])) if f"Not{name}" in statement else otherwise

    action = element("Action", _any(lambda action: matches(action.lower(), request.action.lower())), None)
    if action is False:
        return False
    # A trust policy has no resource. It is unknown what a missing one means in another policy.
    resource = element(
        "Resource", _any(lambda arn: arn_matches(arn, request.resource)), None if request.resource else True
    )
    principal = element("Principal", lambda stated: _is_principal(stated, request), None if request.principal else True)
    return all_of((action, resource, principal, _holds(statement.get("Condition", {}), request)))


def _any(test: Callable[[str], Verdict]) -> Callable[[Any], Verdict]:
    """Return a test for a string or a list, which holds if `test` accepts one of its strings."""

    def accepts(stated: Any) -> Verdict:
        items = stated if isinstance(stated, list) else [stated]
        return any_of(None if isinstance(item, list | Mapping) else test(str(item)) for item in items)

    return accepts


def _is_principal(stated: Any, request: Request) -> Verdict:
    if not isinstance(stated, Mapping):
        return True if stated == "*" else None

    def is_service(name: str) -> Verdict:
        regional = re.sub(r"\.(?:\$\{region\}|[a-z]{2}(?:-[a-z]+)+-\d)\.", ".", name.lower())
        return (
            None
            if regional != name.lower() and regional == request.principal
            else matches(name.lower(), request.principal)
        )

    def is_identity(name: str) -> Verdict:
        if name == "*":
            return True
        if is_unknown(name) and name != request.account and not name.endswith((".arn}", ".Arn}")):
            return None
        if not request.principal.startswith("arn:"):
            return False  # A grant to an account does not cover the services that act for it.
        return arn_matches(
            name if name.startswith("arn:") or name.endswith("rn}") else f"arn:aws:iam::{name}:root", request.principal
        )

    tests = {"Service": is_service, "AWS": is_identity}
    return any_of(_any(tests[kind])(names) for kind, names in stated.items() if kind in tests)


def _holds(conditions: Any, request: Request) -> Verdict:
    if not isinstance(conditions, Mapping) or not all(isinstance(keys, Mapping) for keys in conditions.values()):
        return None
    return all_of(
        _condition(operator, key.lower(), values, request)
        for operator, keys in conditions.items()
        for key, values in keys.items()
    )


def _condition(operator: str, key: str, values: Any, request: Request) -> Verdict:
    if key == "aws:securetransport" and operator in ("Bool", "BoolIfExists"):
        return _any(lambda value: matches(value.lower(), "true"))(values)
    parts = _OPERATOR.fullmatch(operator)
    if not parts or not request.source or key not in ("aws:sourcearn", "aws:sourceaccount", "aws:sourceowner"):
        return None
    for_all, type_, is_negated, comparison, ignores_case, if_exists = parts.groups()
    is_set = _is_set(key, request)
    if is_set is False:
        return bool(for_all or is_negated or if_exists)

    def accepts(value: str) -> Verdict:
        if key != "aws:sourcearn":
            is_bucket = request.source.startswith("arn:aws:s3:")
            return same_account(value, request.account if is_bucket else account_of(request.source) or "${source}")
        if type_ == "String" and comparison == "Equals" and {"*", "?"}.intersection(value):
            return False
        return (
            arn_matches(value.lower(), request.source.lower()) if ignores_case else arn_matches(value, request.source)
        )

    verdict = all_of((is_set, _any(accepts)(values)))
    return negated(verdict) if is_negated else verdict


def _is_set(key: str, request: Request) -> Verdict:
    """Return whether a service supplies a key about its source, or None if AWS's guides do not settle it."""
    service = request.principal.partition(".")[0]
    if key == "aws:sourceowner":
        return {"cloudwatch": True, "events": False, "s3": False}.get(service)
    if service != "events":
        return True
    if request.action.startswith("kms:"):
        return not request.is_for_topic
    return None if (request.action, key) in _DISPUTED else True
