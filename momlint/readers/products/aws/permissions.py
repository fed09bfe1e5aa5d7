"""Checks that the service or role that moves a link's messages has the permissions it needs, including for KMS keys.

`checks_of` is the entry point. It returns one `Check` for each policy or key that must allow the link. A verdict is
True (allowed), False (refused) or None (unknown). AWS moves messages in one of three ways, and each has its function
here:

- `_as_service`: a service principal writes to the target, whose resource policy must admit it.
- `_as_role`: a service assumes a role, which must trust the service and have the permissions.
- `_as_linked_role`: a service uses its service-linked role, which only a denial can stop.

A *poll* is a link on which a function reads a queue. A *doubt* is the unknown value that decides whether a resource
exists (see `momlint.readers.products.aws.existence`). An *opening* is a file or resource that may add a grant which
momlint cannot see.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Literal, NamedTuple, TypeAlias

from momlint.base.phrasing import phrase
from momlint.readers.formats.conditions import Verdict, all_of, any_of, negated
from momlint.readers.products.aws.arns import ACCOUNT, account_of
from momlint.readers.products.aws.existence import entails, excludes, guard_of, narrower
from momlint.readers.products.aws.model import AwsLink, AwsService, AwsStack, Entity, IamPolicy, Kind
from momlint.readers.products.aws.policies import EVENTS, LOGS, IamRequest, PolicyDecision, agreed, decide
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
_POLL_ACTIONS = ("sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes")
#: The kinds that keep a single policy, so that a second policy replaces the first.
_ONE_POLICY = ("queue", "topic", "key")
_SERVICES: dict[Kind, AwsService] = {
    "topic": AwsService("sns.amazonaws.com"),
    "rule": AwsService(EVENTS, sets_owner=False),
    "alarm": AwsService("cloudwatch.amazonaws.com", sets_owner=True),
    "bucket": AwsService("s3.amazonaws.com", sets_owner=False),
    "logs": AwsService(LOGS),
    "function": AwsService("lambda.amazonaws.com", sets_source=None),
}
_ALARM_TO_FUNCTION = AwsService("lambda.alarms.cloudwatch.amazonaws.com")
_Part: TypeAlias = Literal["policy", "trust", "boundary", "key", "deny"]


class Check(NamedTuple):
    """The verdict of one policy or key on a link.

    `holder` is the entity that has the policy, and `why` explains a verdict that is not True. A refusal `is_certain`
    unless the grant is merely missing and a file that momlint does not read could supply it.
    """

    verdict: Verdict
    holder: Entity
    part: _Part
    at: Scalar
    why: str = ""
    is_certain: bool = False


class RequiredActions(NamedTuple):
    """The IAM actions that the sender or poller of a link performs on `resource`, and on that resource's KMS key."""

    resource: Entity
    actions: tuple[str, ...]
    key_actions: tuple[str, ...]


def is_poll(link: AwsLink) -> bool:
    """Return whether a function takes the messages of a link from a queue."""
    return link.sender is None and link.target.kind == "function"


def need_of(link: AwsLink) -> RequiredActions:
    """Return the grants that a link needs. It must have a sender or be a poll."""
    if is_poll(link):
        return RequiredActions(link.source, _POLL_ACTIONS, ("kms:Decrypt",))
    return RequiredActions(link.target, (ACTIONS[link.target.kind],), KEY_ACTIONS)


def service_of(link: AwsLink) -> str:
    """Return the service principal that moves a link's messages, or that assumes its role."""
    return _service(link).principal


def role_of(link: AwsLink) -> Entity | None:
    """Return the role that certainly moves a link's messages."""
    if is_poll(link):
        return link.target.role
    if link.sender is not None and link.sender.kind == "function":
        return link.sender.role
    # It is not documented that a role applies to dead letters, or a rule's role to its targets.
    return None if link.is_dead_letter or link.is_rule_role else link.role


def needs_service_grant(link: AwsLink) -> bool:
    """Return whether the target's policy must admit a service principal."""
    if link.sender is None or link.sender.kind == "function":
        return False
    return role_of(link) is None and not _service(link).has_linked_role


def checks_of(link: AwsLink, account: str) -> list[Check]:
    """Return the checks of a link whose target can be analysed.

    A link from a queue to its dead-letter queue needs none. A poll with an unknown verdict has none either, because its
    grants are then assumed.
    """
    checks = [_if_encrypted(link, check) for check in _checks_with_every_key(link, account or ACCOUNT)]
    if is_poll(link) and all_of(check.verdict for check in checks) is None:
        return []
    return checks


def _if_encrypted(link: AwsLink, check: Check) -> Check:
    """Make the refusal by a key unknown if the link may exist without that key."""
    resource = link.source if is_poll(link) else link.target
    if check.verdict is not False or not _is_of_key(check) or entails(link.doubt, [resource.key_doubt]):
        return check
    return check._replace(verdict=None, why=phrase("aws-depends-on", what="its key", name=resource.key_doubt))


def _is_of_key(check: Check) -> bool:
    return check.part == "key" or check.holder.kind == "key"


def _checks_with_every_key(link: AwsLink, account: str) -> list[Check]:
    """Return the checks with the first KMS key. The key's verdict is unknown if another possible key disagrees."""
    checks = _checks(link, account)
    resource = link.source if is_poll(link) else link.target
    verdicts = {_key_verdict(_checks(_with_key(link, key), account)) for key in resource.other_keys}
    if verdicts <= {_key_verdict(checks)}:
        return checks
    why = phrase("aws-keys-differ", holder=resource.title)
    return [check._replace(verdict=None, why=why) if _is_of_key(check) else check for check in checks]


def _with_key(link: AwsLink, key: tuple[Entity, Scalar]) -> AwsLink:
    if is_poll(link):
        return replace(link, source=replace(link.source, key=key))
    return replace(link, target=replace(link.target, key=key))


def _key_verdict(checks: Iterable[Check]) -> Verdict:
    verdicts = [check.verdict for check in checks if _is_of_key(check)]
    return all_of(verdicts) if verdicts else None


def _checks(link: AwsLink, account: str) -> list[Check]:
    """Return the checks of a link, according to the identity that moves its messages."""
    if is_poll(link):
        return _poll_checks(link, account)
    if link.sender is None:
        return []
    if role := role_of(link):
        return [*_as_role(link, role, account)]
    if link.sender.kind == "function":
        why = phrase("aws-role-elsewhere", function=link.sender.title)
        return [Check(None, link.sender, "trust", link.sender.label, why)]
    if _service(link).has_linked_role:
        return [*_as_linked_role(link, account)]
    as_service = [*_as_service(link, account)]
    if link.role is None or all(check.verdict for check in as_service):
        return as_service
    # A role that may not apply can only make a refusal uncertain.
    if any(check.verdict is False for check in _as_role(link, link.role, account)):
        return as_service
    return [Check(None, link.role, "policy", link.role.label, phrase("aws-only-role-grants", role=link.role.title))]


def refusers(stack: AwsStack) -> list[Entity]:
    """Return the entities whose policies, or the lack of them, refuse a link to a declared target."""
    links = (link for link in stack.links if not link.target.is_external)
    checks = (check for link in links for check in checks_of(link, stack.account))
    return [*dict.fromkeys(check.holder for check in checks if check.verdict is False)]


def _service(link: AwsLink) -> AwsService:
    actor = link.sender or link.target
    if actor.kind == "alarm" and link.target.kind == "function":
        return _ALARM_TO_FUNCTION
    return actor.service or _SERVICES[actor.kind]


def _service_request(link: AwsLink, account: str) -> IamRequest:
    """Return the request that the link's service makes to deliver, or poll for, a message."""
    service, need, actor = _service(link), need_of(link), link.sender or link.target
    source = actor.arn
    if actor.kind == "logs":
        # Only a pattern that ends with a wildcard after the group's name is known to match.
        source = source.removesuffix(":*") + ":${stream}"
    return IamRequest(
        service.principal,
        action=need.actions[0],
        resource=need.resource.arn,
        account=account,
        service=service,
        source=source,
    )


def _as_service(link: AwsLink, account: str) -> Iterator[Check]:
    """Check that the target's policy and KMS key admit the service principal."""
    target, request = link.target, _service_request(link, account)
    if target.kind == "bus":
        yield Check(None, target, "policy", target.label, phrase("aws-bus-without-role"))
        return
    check = _check_from(target, "policy", _decision_of(target, request, link), request.principal)
    has_default = target.kind == "topic" and not has_policy(target, link)
    yield _with_default_policy(link, request, check) if has_default else check
    if target.key:
        yield _service_key_check(link, *target.key, request)


def _with_default_policy(link: AwsLink, request: IamRequest, check: Check) -> Check:
    """Correct the check of a topic that may keep its default policy, which admits a service by its source's owner."""
    topic, sets_owner = link.target, _service(link).sets_owner
    if sets_owner is False:
        return check
    if sets_owner is None:
        why = phrase("aws-default-policy-unknown", topic=topic.title, principal=request.principal)
        return check._replace(verdict=None, why=why)
    assert link.sender is not None
    for policy in topic.policies:
        if not decide(policy.statements, request).verdict:
            why = phrase("aws-default-policy-replaced", doubt=policy.doubt, topic=topic.title)
            return check._replace(verdict=None, at=policy.at, why=why)
    is_own = _is_one_account(link.sender, topic)
    return check._replace(verdict=is_own or None, why=phrase("aws-default-policy-account", topic=topic.title))


def _service_key_check(link: AwsLink, key: Entity, at: Scalar, request: IamRequest) -> Check:
    if key.name.startswith(MANAGED_KEY):
        return Check(
            verdict=False,
            holder=key,
            part="key",
            at=at,
            why=phrase("aws-managed-key", key=key.name, principal=request.principal),
            is_certain=True,
        )
    if key.is_external:
        return Check(None, key, "key", at, phrase("aws-declared-elsewhere", holder=key.title))
    uses = _key_requests(need_of(link), key, request)
    return _check_from(key, "key", _both(_decision_of(key, use, link) for use in uses), request.principal)


def _key_requests(need: RequiredActions, key: Entity, request: IamRequest) -> list[IamRequest]:
    return [request._replace(action=action, resource=key.arn, encrypted=need.resource) for action in need.key_actions]


def _as_linked_role(link: AwsLink, account: str) -> Iterator[Check]:
    """Check a service-linked role. Its name may have a suffix, so only a denial of every principal is certain."""
    topic, principal = link.target, service_of(link)
    role = f"arn:aws:iam::{account}:role/aws-service-role/{principal}/${{name}}"
    request = IamRequest(role, ACTIONS[topic.kind], topic.arn, account, role=role)
    assert link.sender is not None
    allows = _is_one_account(link.sender, topic) or None
    yield _check_from(topic, "policy", PolicyDecision(allows, _decision_of(topic, request, link).denies), principal)
    if topic.key:
        key, at = topic.key
        yield Check(None, key, "key", at, phrase("aws-key-with-linked-role", key=key.title, principal=principal))


def _poll_checks(link: AwsLink, account: str) -> list[Check]:
    role = role_of(link)
    if role is None or link.source.is_external:
        return []
    checks = [*_as_role(link, role, account)]
    if all_of(check.verdict for check in checks) is None:
        return []
    return [check for check in checks if check.verdict is not None]


def _as_role(link: AwsLink, role: Entity, account: str) -> Iterator[Check]:
    """Check a role's trust policy, its permissions, its permissions boundary and its use of the KMS key."""
    if role.is_external or role.trust is None:
        yield Check(None, role, "trust", role.label, phrase("aws-declared-elsewhere", holder=role.title))
        return
    need, by_service = need_of(link), _service_request(link, account)
    yield _trust_check(role, role.trust, by_service)
    request = IamRequest(role.arn, "", need.resource.arn, account_of(role.arn) or account, role=role.arn)
    by_action = [[*_action_checks(link, role, request._replace(action=action))] for action in need.actions]
    yield from min(by_action, key=_certainty_of_grant)
    if role.boundary:
        yield _boundary_check(role, role.boundary, need, request._replace(principal=""))
    if not need.resource.key:
        return
    key, at = need.resource.key
    by_role = _role_key_check(link, role, request, key, at)
    # EventBridge's guide does not say whether the role or the service uses the key.
    is_settled = by_service.principal != EVENTS or (
        not key.is_external and by_role.verdict is _service_key_check(link, key, at, by_service).verdict
    )
    yield by_role if is_settled else Check(None, key, "key", at, phrase("aws-key-with-role", key=key.title))


def _certainty_of_grant(checks: Iterable[Check]) -> int:
    """Rank some checks together: 0 if refused, 1 if unknown and 2 if allowed."""
    return (False, None, True).index(all_of(check.verdict for check in checks))


def _trust_check(role: Entity, trust: IamPolicy, request: IamRequest) -> Check:
    trusts = decide(trust.statements, request._replace(action=ASSUME_ROLE, resource="")).verdict
    if trusts is None:
        why = phrase("aws-policy-unknown", holder=role.title)
    elif request.principal == EVENTS:
        why = phrase("aws-untrusting-role", role=role.title)
    else:
        why = phrase("aws-role-refuses-service", role=role.title, principal=request.principal)
    return Check(trusts, role, "trust", trust.at, why, is_certain=True)


def _boundary_check(role: Entity, boundary: IamPolicy, need: RequiredActions, request: IamRequest) -> Check:
    uses = [request._replace(action=action) for action in need.actions]
    verdicts = {use.action: decide(boundary.statements, use).verdict for use in uses}
    for action, verdict in verdicts.items():
        if verdict is False:
            why = phrase("aws-outside-boundary", role=role.title, action=action)
            return Check(verdict=False, holder=role, part="boundary", at=boundary.at, why=why, is_certain=True)
    allows = all_of(verdicts.values())
    if need.resource.key:
        # It is not documented whether a boundary that omits KMS stops every use of a key.
        key_uses = _key_requests(need, need.resource.key[0], request)
        allows = all_of((allows, *(decide(boundary.statements, use).verdict or None for use in key_uses)))
    return Check(allows, role, "boundary", boundary.at, phrase("aws-policy-unknown", holder=role.title))


def _action_checks(link: AwsLink, role: Entity, request: IamRequest) -> Iterator[Check]:
    """Check one action of a role. Across accounts both sides must grant it. Otherwise either side is enough."""
    resource = need_of(link).resource
    by_role = _decision_of(role, request._replace(principal=""), link)
    by_resource = _decision_of(resource, request, link)
    if _is_one_account(role, resource):
        allows = any_of((by_role.allows, by_resource.allows))
    elif by_role.allows and (by_resource.allows or _decision_of(resource, _for_account(request), link).allows):
        allows = True
    else:
        allows = False if by_role.allows is False and by_resource.allows is False else None
    if by_resource.denies is not False:
        yield _check_from(resource, "policy", PolicyDecision(allows=True, denies=by_resource.denies), role.title)
    if allows is False and resource.opening and not resource.policies:
        yield _check_from(resource, "policy", PolicyDecision(allows=False, denies=False), role.title)
    else:
        check = _check_from(role, "policy", PolicyDecision(allows, by_role.denies), request.action)
        may_be_granted = check.part == "policy" and resource.receiver and not resource.policies
        yield check._replace(is_certain=False) if may_be_granted else check


def _role_key_check(link: AwsLink, role: Entity, request: IamRequest, key: Entity, at: Scalar) -> Check:
    """Check a role's use of a key. The role's policies count only if the key's policy, or its default, trusts IAM."""
    need = need_of(link)
    if key.name.startswith(MANAGED_KEY):
        # It admits every identity of the account that may use the queue or topic.
        is_own = key.name == MANAGED_KEY + need.actions[0].partition(":")[0] and _is_one_account(role, need.resource)
        return Check(is_own or None, key, "key", at, phrase("aws-policy-unknown", holder=key.title))
    if key.is_external:
        return Check(None, key, "key", at, phrase("aws-declared-elsewhere", holder=key.title))
    checks = []
    for use in _key_requests(need, key, request):
        by_key, by_role = _decision_of(key, use, link), _decision_of(role, use._replace(principal=""), link)
        delegates = _decision_of(key, _for_account(use), link).allows if key.policies else True
        if key.opening and by_key.allows is False:
            by_key = by_key._replace(allows=None)  # A KMS grant admits a role without a statement.
        is_key_silent = by_key.allows is False and by_key.denies is False
        if delegates and is_key_silent and service_of(link) != EVENTS:
            checks.append(_check_from(role, "key", by_role, use.action))
        else:
            # A role with an opening may get the permission from elsewhere.
            role_allows = None if role.opening and not by_role.allows else by_role.allows
            through_iam = all_of((delegates, role_allows))
            decision = PolicyDecision(any_of((by_key.allows, through_iam)), any_of((by_key.denies, by_role.denies)))
            checks.append(_check_from(key, "key", decision, role.title))
    return min(checks, key=lambda check: _certainty_of_grant([check]))


def _for_account(request: IamRequest) -> IamRequest:
    """Return the same request with the whole account as its principal."""
    return request._replace(principal=f"arn:aws:iam::{request.account}:root")


def _is_one_account(first: Entity, second: Entity) -> bool:
    """Return whether two entities are known to be in one account."""
    accounts = {account_of(first.arn), account_of(second.arn)}
    if "" not in accounts:
        return len(accounts) == 1
    return first.provider == second.provider and all(end.is_found or not end.is_external for end in (first, second))


def _both(decisions: Iterable[PolicyDecision]) -> PolicyDecision:
    """Combine the decisions on several requests, all of which must succeed."""
    allows, denies = zip(*decisions, strict=True)
    return PolicyDecision(all_of(allows), any_of(denies))


def has_policy(holder: Entity, link: AwsLink) -> bool:
    """Return whether an entity has a policy whenever a link exists."""
    return entails(link.doubt, (policy.doubt for policy in holder.policies))


def _decision_of(holder: Entity, request: IamRequest, link: AwsLink) -> PolicyDecision:
    """Combine an entity's policies. Those of a queue, topic or key replace each other, and the others add up."""
    policies = [policy for policy in holder.policies if not excludes(link.doubt, policy.doubt)]
    decisions = [
        decide(policy.statements, request._replace(guard=guard_of(narrower(link.doubt, policy.doubt))))
        for policy in policies
    ]
    allows, denies = [decision.allows for decision in decisions], [decision.denies for decision in decisions]
    if holder.kind in _ONE_POLICY and len(decisions) > 1:
        absent = [] if has_policy(holder, link) else [False]
        return PolicyDecision(agreed([*allows, *absent]), agreed([*denies, *absent]))
    return PolicyDecision(_in_any(policies, allows, link), _in_any(policies, denies, link))


def _in_any(policies: Sequence[IamPolicy], verdicts: Sequence[Verdict], link: AwsLink) -> Verdict:
    """Return whether a policy with a true verdict exists whenever a link does."""
    if entails(link.doubt, (policy.doubt for policy, verdict in zip(policies, verdicts, strict=True) if verdict)):
        return True
    return False if any_of(verdicts) is False else None


def _check_from(holder: Entity, part: _Part, decision: PolicyDecision, subject: str) -> Check:
    """Turn a decision into a check with a reason. `subject` is the principal, or the action if `holder` is a role."""
    policy: IamPolicy | None = holder.policies[-1] if holder.policies else None
    at, title = policy.at if policy else holder.label, holder.title
    if decision.denies:
        return Check(
            verdict=False,
            holder=holder,
            part="deny",
            at=at,
            why=phrase("aws-denied", holder=title, subject=subject),
            is_certain=True,
        )
    if decision.allows is not False:
        verdict = all_of((decision.allows, negated(decision.denies)))
        return Check(verdict, holder, part, at, phrase("aws-policy-unknown", holder=title))
    # A policy from elsewhere would replace the declared one of a queue, topic or key, which is a fault in itself.
    is_complete = policy is not None and holder.kind in _ONE_POLICY
    if holder.opening and not is_complete:
        place, why = holder.opening
        return Check(None, holder, part, place, phrase("aws-grant-elsewhere", holder=title, why=why))
    if holder.is_external and not is_complete:
        return Check(None, holder, part, at, phrase("aws-declared-elsewhere", holder=title))
    if policy:
        refusal = phrase("aws-not-allowed", holder=title, subject=subject)
    else:
        refusal = phrase("aws-no-policy", holder=title, subject=subject)
    is_certain = not (holder.opening or holder.receiver) and (is_complete or holder.unread_grant == "")
    return Check(verdict=False, holder=holder, part=part, at=at, why=refusal, is_certain=is_certain)
