"""Evaluates IAM policy statements for one request. What it does not model gives an unknown verdict (None)."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cached_property, partial
from typing import Any, NamedTuple

from momlint.readers.formats.guards import both, is_possible
from momlint.readers.formats.verdicts import Verdict, all_of, any_of, negated
from momlint.readers.products.aws.arns import arn_matches, exact_resource, matches
from momlint.readers.products.aws.conditions import REGION_LABEL, IamRequest, any_string, holds
from momlint.readers.products.aws.doubts import ConditionalStatement
from momlint.readers.products.aws.model import Statement, is_unknown

#: CloudWatch Logs is the one sender that also accepts a principal with a region.
LOGS = "logs.amazonaws.com"
_KEYS = frozenset(
    {"Sid", "Effect", "Principal", "NotPrincipal", "Action", "NotAction", "Resource", "NotResource", "Condition"}
)


class PolicyDecision(NamedTuple):
    """Whether some statement allows a request, and whether one denies it."""

    allows: Verdict
    denies: Verdict

    @property
    def verdict(self) -> Verdict:
        """Return whether the request succeeds."""
        return all_of((self.allows, negated(self.denies)))


class Statements(tuple[Statement, ...]):
    """The statements of a document, indexed by source ARN so that a policy with many senders is searched quickly."""

    def about(self, source: str) -> Iterable[Statement]:
        """Return the statements that may apply to a request for `source`."""
        name = exact_resource(source)
        return (*self._by_source[""], *self._by_source[name]) if name else self

    @cached_property
    def _by_source(self) -> dict[str, list[Statement]]:
        by_source = defaultdict(list)
        for statement in self:
            match statement:
                case {"Condition": {"ArnEquals": {"aws:SourceArn": arns}} | {"ArnLike": {"aws:SourceArn": arns}}}:
                    names = {*map(exact_resource, arns if isinstance(arns, list) else [arns])}
                case _:
                    names = {""}
            for name in names:
                by_source[name].append(statement)
        return by_source


def decide(statements: Iterable[Statement], request: IamRequest) -> PolicyDecision:
    """Evaluate statements. One that is unknown as a whole may allow or deny anything."""
    allows, denies = [], []
    if isinstance(statements, Statements):
        statements = statements.about(request.source)
    for statement in statements:
        if isinstance(statement, ConditionalStatement):
            decision = _agreement(statement, request)
            allows.append(decision.allows)
            denies.append(decision.denies)
            continue
        is_read = isinstance(statement, Mapping) and _KEYS.issuperset(statement)
        effect = str(statement.get("Effect")) if is_read else "${}"
        applies = _applies(statement, request) if is_read else None
        allows.append(all_of((applies, matches(effect, "Allow", wildcards=False))))
        denies.append(all_of((applies, matches(effect, "Deny", wildcards=False))))
    return PolicyDecision(any_of(allows), any_of(denies))


def _agreement(branches: ConditionalStatement, request: IamRequest) -> PolicyDecision:
    """Return what holds in every case that can occur with the link."""
    summary = decide(branches.summary, request)
    cases = (case for case in branches.cases if is_possible(case[0], request.guard))
    decisions = [decide(statements, request._replace(guard=both(guard, request.guard))) for guard, statements in cases]
    allows = agreed([decision.allows for decision in decisions]) if summary.allows is None else summary.allows
    denies = agreed([decision.denies for decision in decisions]) if summary.denies is None else summary.denies
    return PolicyDecision(allows, denies)


def agreed(verdicts: Sequence[Verdict]) -> Verdict:
    """Return the common verdict, or None if the verdicts differ."""
    return verdicts[0] if len({*verdicts}) == 1 else None


def fault_in(statement: Statement) -> str:
    """Return the element that a statement lacks or gets wrong, or an empty string."""
    if not isinstance(statement, Mapping) or any("${" in key or key.startswith("Fn::") for key in statement):
        return ""
    if statement.get("Effect") not in ("Allow", "Deny") and "${" not in str(statement.get("Effect")):
        return "Effect"
    if not {"Action", "NotAction"}.intersection(statement):
        return "Action"
    return next((key for key in statement if key not in _KEYS), "")


def _applies(statement: Mapping[str, Any], request: IamRequest) -> Verdict:
    """Return whether a statement's action, resource, principal and conditions all match a request."""

    def element(name: str, test: Callable[[Any], Verdict], otherwise: Verdict) -> Verdict:
        """Test an element such as ``Action``, or else its negation ``NotAction``."""
        if name in statement:
            return test(statement[name])
        return negated(test(statement[f"Not{name}"])) if f"Not{name}" in statement else otherwise

    action = element("Action", partial(any_string, lambda name: matches(name.lower(), request.action.lower())), None)
    if action is False:
        return False
    # A trust policy has no resource. It is unknown what a missing one means in another policy.
    is_resource = partial(any_string, lambda arn: arn_matches(arn, request.resource))
    resource = element("Resource", is_resource, None if request.resource else True)
    principal = element("Principal", partial(_is_principal, request), None if request.principal else True)
    return all_of((action, resource, principal, holds(statement.get("Condition", {}), request)))


def _is_principal(request: IamRequest, stated: Any) -> Verdict:
    if not isinstance(stated, Mapping):
        return True if stated == "*" else None
    tests = {"Service": _is_service, "AWS": _is_identity}
    return any_of(any_string(partial(tests[kind], request), names) for kind, names in stated.items() if kind in tests)


def _is_service(request: IamRequest, name: str) -> Verdict:
    service, name = request.service, name.lower()
    if service is None:
        return False
    if name == service.principal:
        return True
    general = REGION_LABEL.sub("", name).removesuffix(".cn")
    if general == service.principal:
        return general == LOGS or None
    return None if general in service.synonyms else matches(name, service.principal)


def _is_identity(request: IamRequest, name: str) -> Verdict:
    """Return whether a name under ``Principal.AWS`` covers the caller."""
    if name == "*":
        return True
    is_account = name == request.account or name.startswith("${account")
    if is_unknown(name) and not is_account and not name.endswith((".arn}", ".Arn}")):
        return None
    if request.service:
        return False  # A grant to an account does not cover the services that act for it.
    is_arn = name.startswith("arn:") or name.endswith("rn}")
    return arn_matches(name if is_arn else f"arn:aws:iam::{name}:root", request.principal)
