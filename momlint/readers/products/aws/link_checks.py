"""Checks what a link needs for every message: a grant, a usable KMS key and a destination that accepts messages.

A link that may not exist is checked as if it exists. Only its `start` condition depends on the unknown value.

The target may be declared in another deployment. A queue or topic has one policy, so a policy here can admit or refuse.
The grants of a function, bus or role add up, so one here can admit, but its absence proves nothing.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from momlint.base.phrasing import phrase
from momlint.findings import Problem, Related, Severity
from momlint.findings.verdict import Condition
from momlint.readers.formats.conditions import Verdict
from momlint.readers.products.aws.advice import advice_for
from momlint.readers.products.aws.link_problems import link_fault, link_gap
from momlint.readers.products.aws.losses.assessment import Assessment
from momlint.readers.products.aws.model import AwsLink, AwsStack, Entity
from momlint.readers.products.aws.permissions import ACTIONS, Check, checks_of, has_policy, is_poll, role_of
from momlint.source.values import Scalar


def judge(link: AwsLink, stack: AwsStack, assessments: Sequence[Assessment]) -> Judgement:
    """Check the permissions of a link, and combine the result with its other assessments."""
    find_checks = checks_of_external if link.target.is_external else checks_of
    checks = find_checks(link, stack.account)
    return Judgement(link, assessments, checks or (), is_judged=checks is not None)


@dataclass(frozen=True)
class Judgement:
    """The verdicts on one link. It has no `checks` if its target cannot be analysed."""

    link: AwsLink
    assessments: Sequence[Assessment]
    checks: Sequence[Check] = ()
    #: Whether the deployment shows enough of the link's target to check the link.
    is_judged: bool = True

    @property
    def is_refused(self) -> bool:
        """Return whether a policy or key refuses the sender."""
        return any(check.verdict is False for check in self.checks)

    @property
    def is_admission_unknown(self) -> bool:
        """Return whether the verdict of a policy or key is unknown."""
        return any(check.verdict is None for check in self.checks)

    def conditions(self) -> Iterator[tuple[Condition, Verdict, Scalar, str]]:
        """Yield at least one verdict, with its location and reason, on each condition that does not depend on the
        message.
        """
        link = self.link
        at, target = link.at, link.target
        elsewhere = phrase("aws-declared-elsewhere", holder=target.title)
        if link.doubt:
            yield Condition.START, None, at, phrase("aws-depends-on", what="the link", name=link.doubt)
        else:
            yield Condition.START, True, at, phrase("aws-link-declared")
        for assessment in self.assessments:
            yield assessment.condition, assessment.verdict, assessment.at, assessment.why
        if not self.is_judged:
            for condition in (Condition.START, Condition.PERMISSION):
                yield condition, None, at, elsewhere
            return
        if is_poll(link) and not self.checks:
            yield Condition.PERMISSION, None, target.label, phrase("aws-function-role")
        elif not self.checks:
            yield Condition.PERMISSION, True, at, phrase("aws-no-grant-needed")
        for check in self.checks:
            why = phrase("aws-admits", holder=check.holder.title) if check.verdict else check.why
            yield Condition.PERMISSION, check.verdict, check.at, why

    def admission_problems(self, incoming: Sequence[AwsLink], stack: AwsStack) -> Iterator[Problem]:
        """Yield each refusal, or else the first unknown verdict. `incoming` are all the links to the same target."""
        link = self.link
        for check in self.checks:
            if check.verdict is False:
                help_ = advice_for(link, check, incoming, stack.part(check.holder).language)
                problem = _refusal(link, check.why, help_, _holder(check))
                if check.is_certain or link.is_dead_letter:
                    yield problem
                else:
                    yield replace(problem, severity=Severity.WARNING)
        unknown = next((check for check in self.checks if check.verdict is None), None)
        if unknown and not self.is_refused:
            yield link_gap(link, unknown.why, (_holder(unknown),))

    def loss_problems(self) -> list[Problem]:
        """Return the findings on a link that AWS refuses or replaces, or whose messages it drops."""
        return [assessment.fault for assessment in self.assessments if assessment.fault]


def replaced_policy(entity: Entity) -> Problem | None:
    """Report a queue or topic with two policies that both exist and that differ."""
    if entity.kind not in ("queue", "topic"):
        return None
    certain = [policy for policy in entity.policies if not policy.doubt]
    known = [policy for policy in certain if all(isinstance(statement, dict) for statement in policy.statements)]
    other = next((policy for policy in known if policy.statements != known[0].statements), None)
    if other is None:
        return None
    message, related = phrase("aws-two-policies", holder=entity.title), (known[0].at.related("the other policy"),)
    return Problem(
        code="MOM817",
        span=other.at.span,
        message=message,
        help="put all the statements in one policy",
        related=related,
        file=other.at.source.file,
    )


def _refusal(link: AwsLink, why: str, help_: str, related: Related) -> Problem:
    sender, target = (link.sender or link.source).title, link.target.title
    if link.is_dead_letter:
        message = phrase("aws-dead-letters-refused", sender=sender, target=target, why=why)
        return link_fault("MOM811", link, message, help_, (related,))
    return link_fault("MOM803", link, phrase("aws-refused", sender=sender, target=target, why=why), help_, (related,))


def _holder(check: Check) -> Related:
    return check.at.related(check.holder.title)


def checks_of_external(link: AwsLink, account: str) -> list[Check] | None:
    """Return the checks of a link to an external target, or None if the link cannot be analysed."""
    target = link.target
    if target.kind not in ACTIONS:
        return None
    if link.sender is None:
        # AWS needs no grant from the target, and refuses at deployment a link that it cannot serve.
        return [] if target.is_found or target.policies else None
    checks = checks_of(link, account)
    is_governed = has_policy(target, link)
    if is_governed and target.kind in ("queue", "topic"):
        return checks
    refusals = [check for check in checks if check.verdict is False and check.part in ("trust", "deny")]
    if refusals:
        return refusals
    # A role's own permission is enough only within its account.
    has_role_grant = role_of(link) is not None and target.is_found
    if (is_governed or has_role_grant) and all(check.verdict for check in checks):
        return checks
    return None
