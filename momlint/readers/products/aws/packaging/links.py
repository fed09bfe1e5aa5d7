"""Builds the links of a deployment: rule targets, subscriptions, notifications, redrive policies and pollers.

The Terraform and CloudFormation readers both extend `LinkReader`. In each method, `owner` is the resource that declares
the link. `entry` is the mapping inside it that has the link's settings, or None if the resource has them itself. A
*claim* records something of which AWS keeps only one, such as a target id, so that two declarations of it can be
reported.

The URL of an HTTP subscription may hold keys. `mark_webhook` and `without_paths` keep them out of excerpts and names.
"""

from __future__ import annotations

import re
from collections.abc import Hashable, Iterable, Sequence
from typing import Any, Literal, NamedTuple

from momlint.base.phrasing import phrase
from momlint.readers.formats.resources import Attribute, Attributes, Resource
from momlint.readers.formats.strings import Derived, LocatedString
from momlint.readers.products.aws.arns import arn_of, kind_of
from momlint.readers.products.aws.existence import narrower
from momlint.readers.products.aws.filters.model import FilterScope, is_placeholder
from momlint.readers.products.aws.filters.parsing import MalformedPattern, parse_pattern
from momlint.readers.products.aws.model import (
    AwsFilter,
    AwsLink,
    Entity,
    Form,
    Kind,
    Number,
    SlotClaim,
    TextSetting,
    is_unknown,
)
from momlint.readers.products.aws.packaging.attributes import (
    Field,
    document,
    doubt_of,
    first_block,
    outside_values,
    place_in,
    plain,
    texts,
)
from momlint.readers.products.aws.packaging.branches import branches_of
from momlint.readers.products.aws.packaging.buckets import object_filter, open_awaited_buckets, read_buckets
from momlint.readers.products.aws.packaging.entity_settings import (
    bus_key,
    bus_setting,
    claim_key,
    number_of,
    read_entity_settings,
    references_to,
)
from momlint.readers.products.aws.packaging.reader import NODES, Reader
from momlint.source.credentials import mark_value
from momlint.source.decoding import Text
from momlint.source.values import Invalid

_PROTOCOLS: dict[str, Kind] = {"sqs": "queue", "lambda": "function"}
_INPUTS = ("Input", "InputPath", "InputTransformer")

#: Matches a URL after its scheme. In ``https://example.com/hook?key=1``, the groups are ``example.com`` and
#: ``hook?key=1``.
_AFTER_HOST = re.compile(r"(?<=://)([^/?\s]*+)[/?](\S*+)")
#: A part of a path or query that is too long for a word, or that mixes letters and digits.
_KEY = re.compile(r"[\w+%-]{16,}+|(?=[\w+%-]*?\d)(?=[\w+%-]*?[^\W\d])[\w+%-]{6,}+")


class LinkReader(Reader):
    """Adds links between the entities that a `Reader` has declared."""

    def finish(self) -> None:
        """Read the settings that concern several links, and add the deployment to the project."""
        read_entity_settings(self)
        read_buckets(self)
        open_awaited_buckets(self.stack, self._resources)
        super().finish()

    def rule(self, owner: Resource, pattern: Field, role: Field | None = None) -> EnabledRule:
        """Read the pattern and the role of a declared rule."""
        entity = self.entity(owner)
        own_role = self.resolve(role, owner, "role") if role and role.text else None
        if not pattern.is_set:
            return EnabledRule(entity, entity, None, own_role)
        return EnabledRule(
            entity, self.catalogue.buses[entity], self._selector(pattern, FilterScope.EVENT, "body"), own_role
        )

    def external_rule(self, name: Field, owner: Resource, bus: Entity) -> EnabledRule:
        """Return a rule that is declared elsewhere, so that its pattern is unknown."""
        entity = self.resolve(name, owner, "rule")
        scope = "" if bus.name == "default" else f"{bus.name}/"
        entity.arn = arn_of("rule", scope + entity.name, self.stack.account, self.catalogue.places.of(owner).region)
        return EnabledRule(entity, entity, None)

    def add_target(self, owner: Resource, rule: EnabledRule, entry: Attributes | None = None) -> None:
        """Add the links to a rule's target and to its dead-letter queue."""
        arn = self.field(owner, "Arn", entry)
        link = self.target(owner, rule, arn, entry)
        self._note_reference(link, link.target, arn)
        self._claim_target(owner, rule, link, entry)
        if (role := self.field(owner, "RoleArn", entry)).text:
            link.role, link.is_rule_role = self.resolve(role, owner, "role"), False
        if link.target.fifo is not None or link.target.is_external:  # A join may resolve it to a FIFO queue.
            link.sets_group = self._sets_group(owner, entry)
        for branch, stated in branches_of(owner, self.field(owner, "DeadLetterConfig", entry)):
            queue = stated if stated.text else self.field(owner, "Arn", first_block(stated.value))
            self.dead_letters(branch, link, queue)

    def _claim_target(self, owner: Resource, rule: EnabledRule, link: AwsLink, entry: Attributes | None) -> None:
        """Claim the target's id within its rule. A Terraform target also names the rule and its bus."""
        id_ = Field.of(owner, "target_id" if entry is None else "Id", entry)
        holder: Hashable = rule.entity
        if entry is None:
            name = Field.of(owner, "rule")
            link.settings.bus = bus_setting(self, owner)
            link.settings.region = self.catalogue.places.of(owner).region
            self._note_reference(link, rule.entity, name, "name")
            if rule.entity.is_external:
                holder = link.settings.rule_key = bus_key(self, owner), claim_key(name, owner)
        content = [plain(self.field(owner, name, entry).value, self.catalogue.expand) for name in ("Arn", *_INPUTS)]
        key = holder, claim_key(id_, owner)
        claim = SlotClaim(
            slot="target", key=key, content=repr(content), at=id_.at, holder=rule.entity.title, doubt=doubt_of(owner)
        )
        claim.is_repeated = bool(id_.text) and "${" not in id_.text and self.repeats_on(owner, rule.entity)
        self._claim(link, claim)

    def _sets_group(self, owner: Resource, entry: Attributes | None) -> bool | None:
        """Return whether a rule's target sets a message group id, or None if that is unknown."""
        stated = Field.of(owner, "sqs_target" if self.stack.language == "terraform" else "SqsParameters", entry)
        group = self.field(owner, "MessageGroupId", first_block(stated.value)).text
        if texts(stated.value) or is_unknown(group):
            return None
        return bool(group)

    def target(
        self, owner: Resource, rule: EnabledRule, target: Entity | Field, entry: Attributes | None = None
    ) -> AwsLink:
        """Add the link from a rule's bus to one of its targets, with the rule's role."""
        link = self._link(owner, rule.source, target, NODES, rule.entity)
        link.selector, link.role, link.is_rule_role = rule.selector, rule.role, True
        inputs = (self.field(owner, name, entry) for name in _INPUTS)
        link.keeps_body = not any(field.is_set for field in inputs)
        return link

    def dead_letters(self, owner: Resource, of: AwsLink, queue: Entity | Field) -> None:
        """Add the link that carries what another link fails to deliver."""
        if isinstance(queue, Entity) or queue.text:
            link = self._link(owner, of.source, queue, ("queue",), of.sender)
            link.selector, link.role, link.is_dead_letter = of.selector, of.role, True
            link.keeps_body, link.doubt = of.keeps_body, narrower(of.doubt, link.doubt)
            self._note_reference(link, link.target, queue)

    def subscribe(self, owner: Resource, entry: Attributes | None = None) -> None:
        """Add a subscription resource, or an `entry` in a topic's own list."""
        topic = self.resolve(self.field(owner, "TopicArn"), owner, "topic") if entry is None else self.entity(owner)
        protocol, endpoint = self.field(owner, "Protocol", entry), self.field(owner, "Endpoint", entry)
        link = self.subscription(owner, topic, protocol.text, endpoint, entry)
        link.settings.protocol = TextSetting(protocol.text.lower(), protocol.at) if protocol.text else None
        link.settings.has_role = self.field(owner, "SubscriptionRoleArn", entry).is_set
        if self.stack.language == "terraform":
            link.settings.region = self.catalogue.places.of(owner).region
        if kind := kind_of(self.catalogue.expand(endpoint.text), NODES):
            link.settings.endpoint = TextSetting(kind, endpoint.at)

    def subscription(
        self, owner: Resource, topic: Entity, protocol: str, endpoint: Entity | Field, entry: Attributes | None = None
    ) -> AwsLink:
        """Add a subscription with the options in `entry`, or else in `owner`."""
        stated_endpoint = endpoint
        options = ("FilterPolicy", "FilterPolicyScope", "RawMessageDelivery", "RedrivePolicy")
        policy, scope, raw, redrive = (self.field(owner, name, entry) for name in options)
        if isinstance(endpoint, Field) and protocol.lower() not in _PROTOCOLS:
            mark_webhook(endpoint.text, [endpoint.at.source.text, *self._resources.project.texts.values()])
        if isinstance(endpoint, Field) and protocol.lower() not in _PROTOCOLS and "${" not in protocol:
            # An address may hold personal data or a token, so the endpoint has the name of its subscription.
            label = f"{without_paths(owner.name.value)}-{re.sub(r'[^a-z]', '', protocol.lower())}"
            endpoint = Entity("endpoint", endpoint.at.with_value(label))
        kinds = [_PROTOCOLS[protocol.lower()]] if protocol.lower() in _PROTOCOLS else [*_PROTOCOLS.values()]
        link = self._link(owner, topic, endpoint, kinds, topic)
        link.settings.is_raw = False if raw.switch is None else raw.switch.value
        link.settings.raw_at = raw.at
        link.keeps_body = bool(link.settings.is_raw)
        if policy.is_set and "${" in scope.text:
            link.unknown = phrase("aws-value-unknown", what="the filter's scope")
        elif policy.is_set and scope.text == "MessageBody":
            link.selector = self._selector(policy, FilterScope.BODY, "body")
        elif policy.is_set:
            link.selector = self._selector(policy, FilterScope.ATTRIBUTES, "attributes")
        self._claim_endpoint(owner, link, protocol.lower(), stated_endpoint)
        for branch, stated in branches_of(owner, redrive):
            self.dead_letters(branch, link, self._redrive_target(stated))
        return link

    def _claim_endpoint(self, owner: Resource, link: AwsLink, protocol: str, endpoint: Entity | Field) -> None:
        """Claim the subscription's topic and endpoint. A topic keeps one subscription for each endpoint."""
        topic = Field.of(owner, "Topic") if owner.type == "SNS" else self.field(owner, "TopicArn")
        self._note_reference(link, link.source, topic)
        if protocol in _PROTOCOLS:
            self._note_reference(link, link.target, endpoint)
        receiver = endpoint if isinstance(endpoint, Entity) else claim_key(endpoint, owner, link.target)
        key = claim_key(topic, owner, link.source), protocol, receiver
        filter_ = (link.selector.pattern, link.selector.reads) if link.selector else None
        content = filter_, link.settings.is_raw
        self._claim(
            link,
            SlotClaim(
                slot="subscription",
                key=key,
                content=content,
                at=link.at,
                holder=link.source.title,
                doubt=doubt_of(owner),
            ),
        )

    def notification(self, owner: Resource, sender: Entity, target: Entity | Field, *kinds: Kind) -> AwsLink:
        """Add a link from a bucket or an alarm."""
        link = self._link(owner, sender, target, kinds, sender)
        # Some other services take the name of a topic.
        if sender.kind != "service":
            self._note_reference(link, link.target, target)
        return link

    def bucket_notification(self, owner: Resource, bucket: Entity, target: Field, kind: Kind, entry: Attribute) -> None:
        """Add the link for one `entry` in a bucket's notification configuration."""
        self.notification(owner, bucket, target, kind).settings.objects = object_filter(owner, entry)

    def alarms(self, types: str) -> None:
        """Add the links from alarms to topics and functions. Their other actions carry no messages."""
        for owner in self.of_type(types):
            if self.field(owner, "ActionsEnabled").text == "false":
                continue
            actions = [self.field(owner, f"{state}Actions") for state in ("Alarm", "OK", "InsufficientData")]
            for branch, action in branches_of(owner, *actions):
                is_other = re.search(r"arn:[^:]*:(?!sns|lambda)|autoscaling|Policy", action.text)
                if action.text and (not is_other or self.catalogue.find(action.text, NODES, owner)):
                    self.notification(branch, self.entity(owner), action, "topic", "function")

    def redrive(self, owner: Resource, queue: Entity) -> None:
        """Add the link from a queue to its dead-letter queue."""
        for branch, policy in branches_of(owner, self.field(owner, "RedrivePolicy")):
            self._redrive(branch, queue, policy)

    def _redrive(self, owner: Resource, queue: Entity, policy: Field) -> None:
        target, url = self._redrive_target(policy), self.field(owner, "QueueUrl")
        if not target.text:
            return
        link = self._link(owner, queue, target, ("queue",), None)
        link.is_dead_letter, link.settings.attempts = True, self._attempts(policy)
        self._note_reference(link, link.target, target)
        self._note_reference(link, queue, url, "url")
        # A policy that is wholly unknown may be null.
        if is_unknown(policy.text):
            return
        self._claim(
            link,
            SlotClaim(
                slot="redrive",
                key=claim_key(url, owner, queue),
                content=link.target,
                at=policy.at,
                holder=queue.title,
                doubt=link.doubt,
            ),
        )

    def mapping(
        self, owner: Resource, source: Entity | Field, function: Entity | Field, filters: Sequence[Field]
    ) -> None:
        """Add the link from a queue to a function that polls it. Other event sources are not read."""
        stated = Field.of(owner, "Queue" if owner.type == "SQS" else "EventSourceArn")
        if isinstance(source, Field):
            stated = source
            if not self.catalogue.kind_in(source.text, ("queue",), owner):
                return
            source = self.resolve(source, owner, "queue")
        link = self._link(owner, source, function, ("function",), None)
        self._note_reference(link, source, stated)
        if not self.field(owner, "ProvisionedPollerConfig").is_set:
            link.settings.batch_size = number_of(self.field(owner, "BatchSize"), 10)
            link.settings.batch_window = number_of(self.field(owner, "MaximumBatchingWindowInSeconds"), 0)
        if not filters:
            return
        try:
            patterns = [document(field.value, field.at) for field in filters]
        except Invalid:
            patterns = ["${pattern}"]
        # A filter that reads only the record's `body` applies directly to the message.
        is_body = all(
            isinstance(pattern, dict) and [*pattern] == ["body"] and isinstance(pattern["body"], dict)
            for pattern in patterns
        )
        patterns = [pattern["body"] for pattern in patterns] if is_body else patterns
        value = {"$or": patterns} if len(patterns) > 1 else patterns[0]
        link.selector = self._parsed(value, filters[0], FilterScope.EVENT, "body" if is_body else "envelope")

    def _link(
        self, owner: Resource, source: Entity, target: Entity | Field, kinds: Sequence[Kind], sender: Entity | None
    ) -> AwsLink:
        """Add a link to the stack. A `target` that is a field is resolved to an entity of one of the `kinds`."""
        at, unknown = owner.name, ""
        if isinstance(target, Field):
            at, value = target.at, target.text
            target = self.resolve(target, owner, *kinds)
            if target is source and target.is_external:  # The default bus of another account or region.
                target = Entity("endpoint", at.with_value(owner.name.value))
            if target.is_external and isinstance(value, Derived) and not self.catalogue.kinds.isdisjoint(kinds):
                unknown = phrase("aws-depends-on", what="its destination", name=value.unknown)
        self.stack.links.append(AwsLink(at, source, target, sender, doubt=doubt_of(owner), unknown=unknown))
        return self.stack.links[-1]

    def _note_reference(self, link: AwsLink, entity: Entity, stated: Entity | Field, wanted: Form = "arn") -> None:
        """Record the form (ARN, URL or name) in which a field of a link names an entity."""
        if isinstance(stated, Field):
            link.settings.references += references_to(entity, stated, wanted, self.catalogue)

    def _claim(self, link: AwsLink, claim: SlotClaim) -> None:
        link.settings.claims.append(claim)
        self.stack.claims.append(claim)

    def _attempts(self, policy: Field) -> Number | None:
        parsed = self._document(policy, "redrive policy", {})
        count = str(parsed.get("maxReceiveCount")) if isinstance(parsed, dict) else ""
        return Number(int(count), policy.at) if re.fullmatch("[0-9]{1,9}", count) else None

    def _redrive_target(self, policy: Field) -> Field:
        parsed = self._document(policy, "redrive policy", {}) if policy.is_set else {}
        if not isinstance(parsed, dict):
            return policy
        return Field(LocatedString([policy.at.with_value(str(parsed.get("deadLetterTargetArn") or ""))]), policy.at)

    def _selector(self, field: Field, scope: FilterScope, reads: Literal["body", "attributes"]) -> AwsFilter:
        return self._parsed(self._document(field, "filter", "${filter}"), field, scope, reads)

    def _parsed(
        self, value: Any, field: Field, scope: FilterScope, reads: Literal["body", "attributes", "envelope"]
    ) -> AwsFilter:
        """Parse a filter. A malformed one is reported, and counts as unknown."""
        if isinstance(value, str) and "${" in value and not is_placeholder(value):
            value = "${filter}"
        try:
            pattern = parse_pattern(value, scope)
        except MalformedPattern as error:
            self._reject(place_in(field.value, field.at, error.path), "filter", error.why)
            pattern = parse_pattern("${filter}", scope)
        return AwsFilter(pattern, reads, field.at, outside_values(field.value, field.at))


class EnabledRule(NamedTuple):
    """A rule that is not disabled. The `source` of a scheduled rule is the rule itself."""

    entity: Entity
    source: Entity
    selector: AwsFilter | None
    role: Entity | None = None


def mark_webhook(url: str, texts: Iterable[Text]) -> None:
    """Mark the path and query of a URL as a credential, and also each key in them, which a variable may supply."""
    match = _AFTER_HOST.search(url)
    if match is None:
        return
    texts = list(texts)
    known = re.sub(r"\$\{[^{}]*\}", " ", match[2])
    secrets = _KEY.findall(known)
    if re.search(r"[/?=]", match[2]):
        secrets.append(match[2])
    for secret in secrets:
        mark_value(secret, texts)


def without_paths(name: str) -> str:
    """Cut each URL in a name after its host. A URL is part of a name if it is a key of ``for_each``."""
    return _AFTER_HOST.sub(r"\1", name)
