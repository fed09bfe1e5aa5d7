"""Finds the links that AWS does not deploy, because it refuses them or keeps only one of several declarations.

For example, a bucket has one notification configuration, so two resources that set it overwrite each other. Such a
place is a *slot*, and each declaration that writes to it is a *claim*.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.findings import Severity
from momlint.findings.verdict import Condition
from momlint.readers.products.aws.arns import matches
from momlint.readers.products.aws.existence import entails
from momlint.readers.products.aws.link_problems import link_gap
from momlint.readers.products.aws.losses.assessment import Assessment, fault_at, go_together, refusal
from momlint.readers.products.aws.model import (
    AwsLink,
    AwsStack,
    Entity,
    Form,
    Language,
    ObjectFilter,
    Reference,
    Slot,
    SlotClaim,
    is_unknown,
)

MAX_TARGETS = 5
#: The largest batch that a poller collects without a batching window, or from a FIFO queue.
MAX_PLAIN_BATCH = 10
_FORMS: dict[Form, str] = {"arn": "ARN", "url": "URL", "name": "name", "invoke": "invoke ARN"}
#: The expression for a form, in Terraform and in a template.
_EXPRESSIONS: dict[Form, tuple[str, str]] = {
    "arn": ("its attribute `arn`", "`Fn::GetAtt` with `Arn`, or `Ref` for a topic"),
    "url": ("its attribute `url`", "`Ref`"),
    "name": ("its attribute `name`, or `id` for a bucket", "`Ref`"),
}
_ENDPOINT_PROTOCOLS = {"queue": "sqs", "function": "lambda"}
_REGIONAL_SENDERS = ("alarm", "bucket", "rule", "queue")
_WRAPPING_PROTOCOLS = ("lambda", "email", "email-json", "sms", "application")

_ADVICE: dict[Slot, str] = {
    "notifications": "put all the notifications of the bucket, and `eventbridge`, in one resource",
    "target": "give each target its own id",
    "rule": "give each rule its own name",
    "subscription": "keep one subscription, with a filter that accepts all the messages that the endpoint needs",
    "redrive": "keep one redrive policy",
}


def judge_refusals(stack: AwsStack) -> Iterator[tuple[AwsLink, Assessment]]:
    """Check the settings of each link, and the limits on the links of one rule or bucket."""
    for link in stack.links:
        for find in (_references, _regions, _rule, _subscription, _poller):
            for assessment in find(link, stack.part(link).language):
                yield link, assessment
    yield from _surplus_targets(stack)
    yield from _overlapping_notifications(stack)


def judge_replacements(stack: AwsStack) -> Iterator[tuple[AwsLink, Assessment]]:
    """Check each link that another declaration may replace. The order of the calls to AWS decides which one stays."""
    rivals: dict[tuple[Slot, Hashable], list[SlotClaim]] = defaultdict(list)
    for claim in stack.claims:
        rivals[claim.slot, claim.key].append(claim)
    for link in stack.links:
        of_rule = link.sender.settings.claims if link.sender else []
        for claim in (*link.settings.claims, *of_rule):
            claims = rivals[claim.slot, claim.key]
            if rival := next((other for other in claims if _clash(claim, other)), None):
                first, second = sorted((claim, rival), key=claims.index)
                why = _reason(second)
                fault = fault_at(second.at, "MOM817", why, _ADVICE[second.slot], (first.at, "the other one"))
                yield link, Assessment(Condition.START, None, rival.at, why, fault)
            elif claim.is_repeated:
                why = phrase("aws-repeated-claim", holder=claim.holder)
                yield link, Assessment(Condition.START, None, claim.at, why, link_gap(link, why))


def _references(link: AwsLink, language: Language) -> Iterator[Assessment]:
    """Refuse each reference in the wrong form, such as a queue's URL where AWS needs its ARN."""
    of_policies = link.target.settings.references if link.sender and not link.role else []
    for what, references in (("link", link.settings.references), ("policy", of_policies)):
        for reference in filter(_is_refused, references):
            given, wanted = _FORMS[reference.given], _FORMS[reference.wanted]
            in_terraform, in_template = _EXPRESSIONS[reference.wanted]
            advice = f"name it by {in_terraform if language == 'terraform' else in_template}"
            yield refusal(reference.at, what, phrase("aws-wrong-form", given=given, wanted=wanted), advice)


def _is_refused(reference: Reference) -> bool:
    # SQS also accepts the name of a queue as its URL.
    return reference.given != reference.wanted and (reference.given, reference.wanted) != ("name", "url")


def _regions(link: AwsLink, _language: Language) -> Iterator[Assessment]:
    """Check the regions of a link and its ends. Only a subscription or a target that is a bus may cross regions."""
    origin, target = link.sender or link.source, link.target
    region = origin.home_region
    if origin.member == link.member and _regions_differ(region, link.settings.region):
        why = phrase("aws-other-provider-region", own=link.settings.region, origin=origin.title, region=region)
        yield refusal(link.at, "link", why, f"create it with a provider for {region}", (origin.label, origin.title))
    is_regional = origin.kind in _REGIONAL_SENDERS and target.kind != "bus"
    if is_regional and origin.member == target.member and _regions_differ(region, target.home_region):
        why = phrase("aws-other-region", origin=origin.title, target=target.title, region=target.home_region)
        ends = (origin.label, origin.title), (target.label, target.title)
        yield refusal(link.at, "link", why, f"use a {target.kind} in {region}", *ends)


def _regions_differ(first: str, second: str) -> bool:
    return bool(first and second) and "${" not in first + second and first != second


def _rule(link: AwsLink, _language: Language) -> Iterator[Assessment]:
    """Refuse a scheduled rule on a custom bus, and a target on another bus than its rule."""
    rule = link.sender
    if rule is None or (bus := rule.settings.bus) is None:
        return
    schedule, stated = rule.settings.schedule, link.settings.bus
    if schedule and not is_unknown(schedule.value) and matches(bus.value, "default", wildcards=False) is False:
        advice = "put the rule and its targets on the default bus"
        yield refusal(schedule.at, "rule", phrase("aws-schedule-on-custom-bus"), advice, (bus.at, "its bus"))
    if stated and matches(bus.value, stated.value, wildcards=False) is False:
        why, advice = phrase("aws-target-on-other-bus", rule=rule.title), "give the target the rule's `event_bus_name`"
        yield refusal(stated.at, "target", why, advice, (bus.at, "the rule's bus"))


def _subscription(link: AwsLink, _language: Language) -> Iterator[Assessment]:
    """Refuse a protocol that does not fit the endpoint, unsupported raw delivery, and Firehose without a role."""
    settings = link.settings
    if settings.protocol is None or "${" in settings.protocol.value:
        return
    protocol, at = settings.protocol
    if settings.endpoint and _ENDPOINT_PROTOCOLS.get(settings.endpoint.value) != protocol:
        kind = settings.endpoint.value
        fitting = _ENDPOINT_PROTOCOLS.get(kind)
        advice = f"use the protocol `{fitting}`" if fitting else "subscribe a queue or a function instead"
        why = phrase("aws-wrong-protocol", protocol=protocol, kind=kind)
        yield refusal(at, "subscription", why, advice, (settings.endpoint.at, "the endpoint"))
    elif settings.is_raw and settings.raw_at and protocol in _WRAPPING_PROTOCOLS:
        why = phrase("aws-no-raw-delivery", protocol=protocol)
        yield refusal(settings.raw_at, "subscription", why, "remove the setting; the endpoint gets SNS's wrapper")
    if protocol == "firehose" and not settings.has_role:
        advice = "name a role that SNS may assume, and that may write to the stream"
        yield refusal(at, "subscription", phrase("aws-firehose-without-role"), advice)


def _poller(link: AwsLink, _language: Language) -> Iterator[Assessment]:
    """Check an event source mapping's batch settings, and the queue's visibility timeout."""
    queue, function = link.source, link.target
    if (queue.kind, function.kind) != ("queue", "function"):
        return
    yield from _batch(link)
    visibility, timeout = queue.settings.timeout, function.settings.timeout
    if visibility and timeout and visibility.value < timeout.value:
        # Lambda does not repeat this test when a timeout changes, so a mapping that exists goes on working.
        why = phrase("aws-short-visibility", queue=queue.title, visibility=visibility.value, timeout=timeout.value)
        advice = f"raise the visibility timeout to at least {timeout.value} seconds; AWS recommends six times that"
        related = (visibility.at, queue.title), (timeout.at, function.title)
        fault = fault_at(link.at, "MOM808", phrase("aws-new-mapping-refused", why=why), advice, *related)
        yield Assessment(Condition.START, None, visibility.at, why, replace(fault, severity=Severity.WARNING))


def _batch(link: AwsLink) -> Iterator[Assessment]:
    """Refuse the batch settings of an event source mapping that Lambda rejects.

    A FIFO queue allows neither a batch above `MAX_PLAIN_BATCH` nor a batching window. For a standard queue, a larger
    batch needs a window. A size or window of None is unknown, and is not refused.
    """
    size, window, fifo = link.settings.batch_size, link.settings.batch_window, link.source.fifo
    is_large = size is not None and size.value > MAX_PLAIN_BATCH
    if fifo and fifo.value and size and is_large:
        why = phrase("aws-fifo-batch", limit=MAX_PLAIN_BATCH)
        yield refusal(size.at, "mapping", why, f"lower the batch size to {MAX_PLAIN_BATCH}")
    elif fifo and fifo.value and window and window.value:
        yield refusal(window.at, "mapping", phrase("aws-fifo-window"), "remove the batching window")
    elif size and is_large and window and not window.value:
        why = phrase("aws-batch-without-window", limit=MAX_PLAIN_BATCH)
        yield refusal(size.at, "mapping", why, f"lower the batch size to {MAX_PLAIN_BATCH}, or set a batching window")


def _surplus_targets(stack: AwsStack) -> Iterator[tuple[AwsLink, Assessment]]:
    """Refuse each target that exceeds its rule's limit whenever that target exists."""
    # For each rule, the targets so far, each with the unknown value that decides whether it exists.
    doubts: dict[Entity, dict[Hashable, str]] = defaultdict(dict)
    for link in stack.links:
        claim = next((claim for claim in link.settings.claims if claim.slot == "target"), None)
        # Count only the targets of declared rules. The dead-letter queue of a target does not count.
        if claim is None or link.is_dead_letter or link.sender is None or link.sender.is_external:
            continue
        earlier = doubts[link.sender]
        earlier.setdefault(claim.key, claim.doubt)
        if sum(entails(claim.doubt, [doubt]) for doubt in earlier.values()) > MAX_TARGETS:
            why = phrase("aws-too-many-targets", rule=link.sender.title, limit=MAX_TARGETS)
            yield link, refusal(link.at, "target", why, "move some targets to a second rule with the same pattern")


def _overlapping_notifications(stack: AwsStack) -> Iterator[tuple[AwsLink, Assessment]]:
    """Find two notifications in one configuration that select the same event of one object. S3 refuses both."""
    earlier: dict[tuple[int, str], list[tuple[AwsLink, ObjectFilter]]] = defaultdict(list)
    for link in stack.links:
        if (selected := link.settings.objects) is None:
            continue
        others = earlier[link.member, selected.owner]
        overlapping = (other for other, other_filter in others if _overlap(selected, other_filter))
        if other := next((other for other in overlapping if go_together(link.doubt, other.doubt)), None):
            why = phrase("aws-overlapping-notifications", bucket=link.source.title)
            advice = "give them prefixes or suffixes that exclude each other, or notify a topic that both subscribe to"
            assessment = refusal(link.at, "notification", why, advice, (other.at, "the other notification"))
            for refused, cause in ((link, other), (other, link)):
                is_certain = entails(refused.doubt, [cause.doubt])
                yield refused, assessment if is_certain else assessment._replace(verdict=None)
        others.append((link, selected))


def _overlap(first: ObjectFilter, second: ObjectFilter) -> bool:
    """Return whether two notifications certainly select the same event of some object key."""
    if "${" in first.prefix + first.suffix + second.prefix + second.suffix:
        return False
    return (
        any(_covers(event, other) or _covers(other, event) for event in first.events for other in second.events)
        and (first.prefix.startswith(second.prefix) or second.prefix.startswith(first.prefix))
        and (first.suffix.endswith(second.suffix) or second.suffix.endswith(first.suffix))
    )


def _covers(event: str, other: str) -> bool:
    """Return whether a known type of event, such as ``s3:ObjectCreated:*``, includes another."""
    return "${" not in event and (event == other or (event.endswith(":*") and other.startswith(event[:-1])))


def _clash(claim: SlotClaim, other: SlotClaim) -> bool:
    """Return whether two claims differ, and one of them exists only together with the other."""
    return claim.content != other.content and go_together(claim.doubt, other.doubt)


def _reason(claim: SlotClaim) -> str:
    match claim.slot:
        case "notifications":
            return phrase("aws-two-notifications", holder=claim.holder)
        case "target":
            return phrase("aws-two-targets", holder=claim.holder)
        case "rule":
            return phrase("aws-two-rules", holder=claim.holder)
        case "subscription":
            return phrase("aws-two-subscriptions", holder=claim.holder)
        case "redrive":
            return phrase("aws-two-redrive-policies", holder=claim.holder)
