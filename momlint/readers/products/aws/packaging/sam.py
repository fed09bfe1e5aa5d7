"""Expands the events of SAM functions and state machines into links and the grants that SAM creates for them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.base.phrasing import phrase
from momlint.readers.formats.resources import Attributes, Resource, strings_in
from momlint.readers.formats.strings import LocatedString
from momlint.readers.products.aws.admission import ACTIONS, service_of
from momlint.readers.products.aws.model import AwsLink, Entity, IamPolicy, Kind
from momlint.readers.products.aws.packaging.buckets import object_filter
from momlint.readers.products.aws.packaging.entity_settings import DEFAULT_VISIBILITY
from momlint.readers.products.aws.packaging.fields import Field, doubt_of
from momlint.readers.products.aws.packaging.links import LinkReader
from momlint.readers.products.aws.packaging.reader import NODES
from momlint.readers.products.aws.packaging.sam_resources import (
    FUNCTION,
    RULE_EVENTS,
    STATE_MACHINE,
    alias_suffix,
    events_of,
)
from momlint.readers.products.aws.packaging.template_branches import possible_mappings
from momlint.readers.products.aws.packaging.values import EMPTY, block, items, text
from momlint.readers.products.aws.settings import Number

_LINK_EVENTS = (*RULE_EVENTS, "SNS", "SQS", "S3", "CloudWatchLogs")
#: The kinds of entity to which a connector can attach a policy.
_OPENED: tuple[Kind, ...] = (*NODES, "role")


def filters_of(mapping: Resource) -> list[Field]:
    """Return the patterns of an event source mapping."""
    stated = Field.of(mapping, "FilterCriteria")
    entries = stated.value if stated.text else block(mapping.attributes, "FilterCriteria").get("Filters")
    return Field.each(mapping, "Pattern", entries, stated.at)


class SamEvents:
    """Declares the rules and queues that SAM generates, because a policy may refer to them by their logical ids."""

    def __init__(self, reader: LinkReader) -> None:
        self._reader, self._catalogue = reader, reader.catalogue
        #: Each event as a resource with the logical id that SAM gives it, and the receiver of its messages.
        self._events: list[tuple[Resource, Entity]] = []
        for owner in reader.of_type(f"{FUNCTION}|{STATE_MACHINE}"):
            receiver = self._receiver(owner)
            self._note_unknown_events(owner)
            for event in events_of(owner):
                self._events.append((event, receiver))
                if event.type in RULE_EVENTS:
                    stated = text(event.attributes, "RuleName") or text(event.attributes, "Name")
                    self._catalogue.declare("rule", event, stated, bus=reader.bus(event))
                    if role := self._role_of(event, receiver):
                        reader.used_roles.add(role)

    def _receiver(self, owner: Resource) -> Entity:
        """Return the entity to which SAM sends events. For a function with an alias, that is the alias."""
        if owner.type == STATE_MACHINE:
            return Entity("endpoint", owner.name)
        function, suffix = self._reader.entity(owner), alias_suffix(owner)
        if not suffix:
            return function
        alias = self._catalogue.by_address[owner.address + suffix]
        self._catalogue.add_names(alias, f"{owner.address}.Alias")
        return alias

    def _role_of(self, event: Resource, receiver: Entity) -> Entity | None:
        """Return the role that SAM generates for the rule of a state machine."""
        return None if receiver.kind == "function" else self._catalogue.by_address[f"{event.address}Role"]

    def _note_unknown_events(self, owner: Resource) -> None:
        for _, events in possible_mappings(self._reader, owner, "Events"):
            for name in events:
                for _, entry in possible_mappings(self._reader, owner, name, events):
                    if text(entry, "Type") in _LINK_EVENTS:
                        self._reader.entries(owner, "Properties", entry)

    def add_links(self) -> None:
        """Add the links of the events that involve a topic, queue, bus or bucket."""
        reader = self._reader
        for event, receiver in self._events:
            is_disabled = text(event.attributes, "State") == "DISABLED" or text(event.attributes, "Enabled") == "false"
            match event.type:
                case _ if is_disabled or not event.attributes:
                    pass
                case "SNS":
                    self._subscribe(event, receiver)
                case "SQS":
                    reader.mapping(
                        event, reader.resolve(Field.of(event, "Queue"), event, "queue"), receiver, filters_of(event)
                    )
                case "S3":
                    bucket = reader.resolve(Field.of(event, "Bucket"), event, "bucket")
                    link = reader.notification(event, bucket, receiver)
                    link.settings.objects = object_filter(event, event.attributes)._replace(owner=bucket.address)
                    self._grant(link, event)
                case "ScheduleV2":
                    reader.not_read(event.name, event.type)
                case type_ if type_ in RULE_EVENTS:
                    self._add_rule(event, receiver)
        self._note_connectors()

    def _subscribe(self, event: Resource, function: Entity) -> None:
        """Subscribe a function to a topic, either directly or through the queue of ``SqsSubscription``."""
        reader, stated = self._reader, event.attributes.get("SqsSubscription")
        topic = reader.resolve(Field.of(event, "Topic"), event, "topic")
        if not stated or stated == "false":
            self._grant(reader.subscription(event, topic, "lambda", function), event)
            return
        if isinstance(stated, Attributes):
            queue = reader.resolve(Field.of(event, "QueueArn", stated), event, "queue")
        else:
            queue = self._queue(event)
            queue.settings.timeout = Number(DEFAULT_VISIBILITY, event.name)
        self._grant(reader.subscription(event, topic, "sqs", queue), event)
        if not isinstance(stated, Attributes) or text(stated, "Enabled") != "false":
            reader.mapping(event, queue, function, ())

    def _add_rule(self, event: Resource, receiver: Entity) -> None:
        reader, stated = self._reader, block(event.attributes, "DeadLetterConfig")
        link = reader.target(event, reader.rule(event, Field.of(event, "Pattern")), receiver)
        link.role, link.is_rule_role = self._role_of(event, receiver), False
        self._grant(link, event)
        if text(stated, "Type") == "SQS":
            reader.dead_letters(event, link, self._queue(event, text(stated, "QueueLogicalId")))
            self._grant(reader.stack.links[-1], event)
        else:
            reader.dead_letters(event, link, Field.of(event, "Arn", stated))

    def _queue(self, event: Resource, id_: LocatedString | None = None) -> Entity:
        """Declare a queue that SAM generates for an event."""
        address = str(id_ or f"{event.address}Queue")
        return self._catalogue.declare("queue", Resource("", address, event.name.with_value(address), EMPTY), "")

    def _grant(self, link: AwsLink, event: Resource) -> None:
        """Add the policy with which SAM lets a link's sender write to a declared target."""
        assert link.sender is not None
        if not link.target.is_external:
            statement = {
                "Effect": "Allow",
                "Principal": {"Service": service_of(link)},
                "Action": ACTIONS[link.target.kind],
                "Resource": link.target.arn,
                "Condition": {"ArnEquals": {"aws:SourceArn": link.sender.arn}},
            }
            link.target.policies.append(IamPolicy(event.name, (statement,), doubt_of(event)))

    def _note_connectors(self) -> None:
        """Report the connectors, which may grant anything to their source, their destination and the roles of both."""
        reader = self._reader
        resources = {resource.address: resource for resource in reader.of_type(".*")}
        for connector in reader.of_type("AWS::Serverless::Connector"):
            reader.not_read(connector.name, connector.type)
            prefix = connector.address[: connector.address.rfind(".") + 1]
            ends = [*items(connector.attributes.get("Source")), *items(connector.attributes.get("Destination"))]
            opened = [*self._named(connector, ("Source", "Destination"), _OPENED)]
            for stated in ends:
                name = text(stated, "Id") if isinstance(stated, Attributes) else "${end}"
                if "${" in name:
                    opened += reader.stack.entities
                elif prefix + name in self._catalogue.by_address:
                    opened.append(self._catalogue.by_address[prefix + name])
                if end := resources.get(prefix + name):
                    opened += self._named(end, ("Role", "RoleArn", "Targets"), ("role",))
            for entity in opened:
                if entity.kind in _OPENED:
                    entity.opening = connector.name, phrase("aws-connector")

    def _named(self, owner: Resource, names: Sequence[str], kinds: Sequence[Kind]) -> Iterator[Entity]:
        """Yield the declared entities that some properties of a resource name."""
        for value in strings_in(tuple(owner.attributes.get(name) for name in names)):
            yield from filter(None, (self._catalogue.find(value, (kind,), owner) for kind in kinds))
