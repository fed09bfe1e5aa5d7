"""Decides whether the target of a link admits its sender, and whether the sender can use the target's key."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Literal, NamedTuple

from momlint.base.phrasing import phrase
from momlint.formats.verdicts import Verdict, all_of, any_of, negated
from momlint.products.aws.arns import ACCOUNT
from momlint.products.aws.model import Entity, Kind, Link, Policy
from momlint.products.aws.policies import Decision, Request, decide
from momlint.source.values import Scalar

ACTIONS: dict[Kind, str] = {
    "queue": "sqs:SendMessage",
    "topic": "sns:Publish",
    "function": "lambda:InvokeFunction",
    "bus": "events:PutEvents",
}
KEY_ACTIONS = ("kms:GenerateDataKey", "kms:Decrypt")
ASSUME_ROLE = "sts:AssumeRole"
MANAGED_KEY = "alias/aws/"
_ONE_POLICY = ("queue", "topic", "key")
_SERVICES: dict[Kind, str] = {"topic": "sns", "rule": "events", "alarm": "cloudwatch", "bucket": "s3"}


class Check(NamedTuple):
    """The verdict of one policy or key on a link. `holder` has the policy, and `why` explains any but True.

    A refusal `is_declared` if a policy or key causes it, and not the lack of one.
    """

    verdict: Verdict
    holder: Entity
    part: Literal["policy", "trust", "key", "deny"]
    at: Scalar
    why: str = ""
    is_declared: bool = False


def service_of(link: Link) -> str:
    """Return the service principal that sends a link's messages."""
    assert link.sender is not None
    is_alarm_action = link.sender.kind == "alarm" and link.target.kind == "function"
    return f"{'lambda.alarms.' * is_alarm_action}{_SERVICES[link.sender.kind]}.amazonaws.com"


def checks_of(link: Link, account: str) -> list[Check]:
    """Return the checks of a link that has a sender and a declared target."""
    assert link.sender is not None
    request = Request(
        service_of(link),
        ACTIONS[link.target.kind],
        link.target.arn,
        link.sender.arn,
        account or ACCOUNT,
        link.target.kind == "topic",
    )
    as_service = [*_as_service(link, request)]
    if link.role is None:
        return as_service
    as_role = [*_as_role(link, link.role, request)]
    if not (link.is_dead_letter or link.is_rule_role):
        return as_role
    # It is not documented that the role applies here, so it can only make a refusal uncertain.
    if all_of(check.verdict for check in as_service) is not True and all(
        check.verdict is not False for check in as_role
    ):
        return [Check(None, link.role, "policy", link.role.label, phrase("aws-only-role-grants", role=link.role.title))]
    return as_service


def _as_service(link: Link, request: Request) -> Iterator[Check]:
    target, sender = link.target, link.sender
    assert sender is not None
    if target.kind == "bus":
        yield Check(None, target, "policy", target.label, phrase("aws-bus-without-role"))
        return
    has_default = target.kind == "topic" and all(policy.doubt not in ("", link.doubt) for policy in target.policies)
    check = _judged(target, "policy", _decided(target, request, link), request.principal)
    if has_default and sender.kind == "alarm":
        # The default policy admits the alarms of the topic's account.
        is_certain = sender.provider == target.provider and (not target.policies or _always(target, request))
        check = check._replace(verdict=is_certain or None, why=phrase("aws-policy-unknown", holder=target.title))
    yield check
    if target.key:
        yield _key_check(link, *target.key, request)


def _key_check(link: Link, key: Entity, at: Scalar, request: Request) -> Check:
    if key.name.startswith(MANAGED_KEY):
        return Check(False, key, "key", at, phrase("aws-managed-key", key=key.name, principal=request.principal), True)
    if key.is_external:
        return Check(None, key, "key", at, phrase("aws-declared-elsewhere", holder=key.title))
    requests = (request._replace(action=action, resource=key.arn) for action in KEY_ACTIONS)
    return _judged(key, "key", _both(_decided(key, use, link) for use in requests), request.principal)


def _as_role(link: Link, role: Entity, request: Request) -> Iterator[Check]:
    target = link.target
    if role.is_external or role.trust is None:
        yield Check(None, role, "trust", role.label, phrase("aws-declared-elsewhere", holder=role.title))
        return
    trusts = decide(role.trust.statements, request._replace(action=ASSUME_ROLE, resource="")).verdict
    why = (
        phrase("aws-policy-unknown", holder=role.title)
        if trusts is None
        else phrase("aws-untrusting-role", role=role.title)
    )
    yield Check(trusts, role, "trust", role.trust.at, why, is_declared=True)
    as_role = request._replace(principal=role.arn, source="")
    own, granted = _decided(role, as_role._replace(principal=""), link), _decided(target, as_role, link)
    if role.provider != target.provider:
        # Another account needs both grants, and the same account in another region needs only one.
        to_account = _decided(target, as_role._replace(principal=f"arn:aws:iam::{request.account}:root"), link)
        is_granted = own.allows and (granted.allows or to_account.allows)
        allows = True if is_granted else False if own.allows is granted.allows is False else None
    else:
        allows = any_of((own.allows, granted.allows))
    if granted.denies is not False:
        yield _judged(target, "policy", Decision(True, granted.denies), role.title)
    if allows is False and target.opening and not target.policies:
        yield _judged(target, "policy", Decision(False, False), role.title)
    else:
        yield _judged(role, "policy", Decision(allows, own.denies), request.action)._replace(
            is_declared=bool(own.denies)
        )
    if target.key:
        # AWS's guides do not say whether the role or the service uses the key.
        key, at = target.key
        uses = (as_role._replace(action=action, resource=key.arn) for action in KEY_ACTIONS)
        by_role = _judged(key, "key", _both(_key_use(key, role, use, link) for use in uses), role.title)
        is_agreed = not key.is_external and by_role.verdict is _key_check(link, key, at, request).verdict
        yield by_role if is_agreed else Check(None, key, "key", at, phrase("aws-key-with-role", key=key.title))


def _key_use(key: Entity, role: Entity, request: Request, link: Link) -> Decision:
    """Decide a role's use of a key. The role's policies count only if the key's policy, or its default, trusts IAM."""
    direct, own = _decided(key, request, link), _decided(role, request._replace(principal=""), link)
    root = request._replace(principal=f"arn:aws:iam::{request.account}:root")
    delegates = _decided(key, root, link).allows if key.policies else True
    through_iam = all_of((delegates, own.allows or (None if role.opening else own.allows)))
    return Decision(any_of((direct.allows, through_iam)), any_of((direct.denies, own.denies)))


def _both(decisions: Iterable[Decision]) -> Decision:
    allows, denies = zip(*decisions, strict=True)
    return Decision(all_of(allows), any_of(denies))


def _always(holder: Entity, request: Request) -> bool:
    return all(decide(policy.statements, request).verdict for policy in holder.policies)


def _decided(holder: Entity, request: Request, link: Link) -> Decision:
    """Combine an entity's policies. Those of a queue, topic or key replace each other, and the others add up."""
    decisions = [decide(policy.statements, request) for policy in holder.policies]
    exists = [policy.doubt in ("", link.doubt) or None for policy in holder.policies]
    denies = [all_of(pair) for pair in zip(exists, (decision.denies for decision in decisions), strict=True)]
    if holder.kind in _ONE_POLICY and len(decisions) > 1:
        allows = {decision.allows for decision in decisions} | (set() if any(exists) else {False})
        return Decision(_agreed([*allows]), _agreed(denies))
    allowing = (all_of(pair) for pair in zip(exists, (decision.allows for decision in decisions), strict=True))
    return Decision(any_of(allowing), any_of(denies))


def _agreed(verdicts: Sequence[Verdict]) -> Verdict:
    return verdicts[0] if len({*verdicts}) == 1 else None


def _judged(holder: Entity, part: Literal["policy", "key"], decision: Decision, subject: str) -> Check:
    """Explain a decision. `subject` is the principal, or the action if `holder` is a role."""
    policy: Policy | None = holder.policies[-1] if holder.policies else None
    at, title = policy.at if policy else holder.label, holder.title
    if decision.denies:
        return Check(False, holder, "deny", at, phrase("aws-denied", holder=title, subject=subject), is_declared=True)
    # A policy from elsewhere would replace the declared one of a queue, topic or key, which is a fault in itself.
    if decision.allows is False and holder.opening and not (policy and holder.kind in _ONE_POLICY):
        return Check(
            None, holder, part, holder.opening[0], phrase("aws-grant-elsewhere", holder=title, why=holder.opening[1])
        )
    if decision.allows is False:
        if policy:
            refusal = phrase("aws-not-allowed", holder=title, subject=subject)
        else:
            refusal = phrase("aws-no-policy", holder=title, subject=subject)
        # A function's permissions add up, so one may also be added by other means.
        is_declared = policy is not None and holder.kind != "function" and not holder.opening
        return Check(False, holder, part, at, refusal, is_declared)
    verdict = all_of((decision.allows, negated(decision.denies)))
    return Check(verdict, holder, part, at, phrase("aws-policy-unknown", holder=title))
