"""Reads what the notifications of a bucket select, and whether it sends its events to EventBridge.

Another deployment of the repository may also make a bucket send them. `open_awaited_buckets` finds such deployments.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.readers.formats.callers import files_matching
from momlint.readers.formats.conditions import Verdict, any_of
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.resources import Attribute, Attributes, Resource, strings_in
from momlint.readers.products.aws.filters.model import MessagePattern, TextTest
from momlint.readers.products.aws.model import AwsLink, AwsStack, Entity, ObjectFilter, SlotClaim
from momlint.readers.products.aws.packaging.attributes import Field, block, doubt_of, items, plain, text, texts
from momlint.readers.products.aws.packaging.entity_settings import claim_key, references_to
from momlint.readers.products.aws.packaging.reader import Reader

_NOTIFICATION = "aws_s3_bucket_notification"
_CDK_NOTIFICATIONS = "Custom::S3BucketNotifications"

_WRITERS = "aws_s3_bucket_notification|modules/notification|Custom::S3BucketNotifications"
#: A ``resource`` or ``module`` block of Terraform, up to the first closing brace that starts a line.
_BLOCK = re.compile(r"(?ms)^[ \t]*(?:resource|module)\s.*?(?:^\}|\Z)")
#: A line such as ``eventbridge = true``. Any value but ``false`` may enable the events.
_SWITCH = re.compile(r"(?m)^[ \t]*eventbridge[ \t]*=[ \t]*+(?!false\b)")
#: A line such as ``bucket = aws_s3_bucket.uploads.id``. The group is the expression.
_BUCKET = re.compile(r"(?m)^[ \t]*bucket[ \t]*=[ \t]*(.*)")


def read_buckets(reader: Reader) -> None:
    """Fill in the settings of the buckets, of their notifications and of the rules that name them."""
    links_by_owner: dict[str, list[AwsLink]] = {}
    for link in reader.stack.links:
        if link.settings.objects:
            links_by_owner.setdefault(link.settings.objects.owner, []).append(link)
    for owner in reader.of_type(_NOTIFICATION):
        _claim_bucket(reader, owner, links_by_owner.get(owner.address, []))
    _read_event_switches(reader)
    _note_named_buckets(reader)


def object_filter(owner: Resource, entry: Attribute) -> ObjectFilter:
    """Return what one notification selects. It lists no events if its filter is unknown."""
    if not isinstance(entry, Attributes) or any("${" in value for value in strings_in(entry.get("Filter"))):
        return ObjectFilter(owner.address, (), "", "")
    if owner.type == _NOTIFICATION:
        events = texts(entry.get("events"))
        return ObjectFilter(owner.address, tuple(events), text(entry, "filter_prefix"), text(entry, "filter_suffix"))
    key = block(entry, "Filter")
    rules = block(key, "S3Key").get("Rules") or block(key, "Key").get("FilterRules")
    affixes = {text(rule, "Name").lower(): text(rule, "Value") for rule in items(rules) if isinstance(rule, Attributes)}
    events = texts(entry.get("Event") or entry.get("Events"))
    return ObjectFilter(owner.address, tuple(events), affixes.get("prefix", ""), affixes.get("suffix", ""))


def _claim_bucket(reader: Reader, owner: Resource, links: list[AwsLink]) -> None:
    """Record that a Terraform resource writes the whole notification configuration of its bucket."""
    field = Field.of(owner, "bucket")
    bucket = reader.resolve(field, owner, "bucket")
    effect = [plain(owner.attributes.get(name)) for name in ("topic", "queue", "lambda_function", "eventbridge")]
    key = claim_key(field, owner, bucket)
    claim = SlotClaim(
        slot="notifications", key=key, content=repr(effect), at=field.at, holder=bucket.title, doubt=doubt_of(owner)
    )
    claim.is_repeated = reader.repeats_on(owner, bucket)
    reader.stack.claims.append(claim)
    for link in links:
        link.settings.claims.append(claim)
        link.settings.references += references_to(bucket, field, "name", reader.catalogue)


def _read_event_switches(reader: Reader) -> None:
    """Set `sends_events` for each declared bucket, from all the resources that may switch its events on."""
    switches: dict[Entity, list[Verdict]] = {}
    for owner in reader.of_type("aws_s3_bucket"):
        switches[reader.entity(owner)] = []
    for owner in reader.of_type("AWS::S3::Bucket"):
        switches[reader.entity(owner)] = [_switch_of(owner)]
    for owner in reader.of_type(f"{_NOTIFICATION}|{_CDK_NOTIFICATIONS}"):
        name = text(owner.attributes, "bucket" if owner.type == _NOTIFICATION else "BucketName")
        bucket, switch = reader.catalogue.find(name, ("bucket",), owner), _switch_of(owner)
        if bucket in switches:
            switches[bucket].append(None if switch and owner.doubt else switch)
        elif switch is not False:
            # Its bucket may be any bucket whose name is not known to differ.
            for other, stated in switches.items():
                if "${" in name + other.name:
                    stated.append(None)
    for bucket, stated in switches.items():
        bucket.settings.sends_events = any_of(stated)


def _switch_of(owner: Resource) -> Verdict:
    """Return whether a resource switches on the events of its bucket."""
    if owner.type == _NOTIFICATION:
        switch = Field.of(owner, "eventbridge").switch
        return False if switch is None else switch.value
    configuration = Field.of(owner, "NotificationConfiguration")
    stated = Field.of(owner, "EventBridgeConfiguration", block(owner.attributes, "NotificationConfiguration"))
    if configuration.text or stated.text:
        return None
    if not isinstance(stated.value, Attributes):
        return False
    enabled = Field.of(owner, "EventBridgeEnabled", stated.value)
    if not enabled.is_set:
        return True
    return False if enabled.switch is None else enabled.switch.value


def _note_named_buckets(reader: Reader) -> None:
    """Record on each rule the declared buckets that its pattern names."""
    declared = [entity for entity in reader.stack.entities if entity.kind == "bucket" and not entity.is_external]
    buckets = {text: bucket for bucket in declared for text in (bucket.name, bucket.arn)}
    for link in reader.stack.links:
        if buckets and link.sender and link.sender.kind == "rule" and link.selector:
            for value in _bucket_values(link.selector.pattern):
                if bucket := buckets.get(reader.catalogue.expand(value)):
                    link.sender.settings.buckets[value] = bucket.settings


def _bucket_values(pattern: MessagePattern) -> Iterator[str]:
    """Yield the exact values of the fields in which an event names its bucket."""
    for field, tests in pattern.conditions:
        if field in ("body.detail.bucket.name", "body.resources"):
            yield from (test.parts[0] for test in tests if isinstance(test, TextTest) and len(test.parts) == 1)


def open_awaited_buckets(stack: AwsStack, resources: ResourceSet) -> None:
    """Set the `opening` of each bucket that a rule names but that sends no events, if another file may enable them."""
    awaited = {bucket for entity in stack.entities for bucket in entity.settings.buckets.values()}
    silent = [
        entity
        for entity in stack.entities
        if entity.settings in awaited and entity.settings.sends_events is False and not entity.opening
    ]
    if not silent:
        return
    own_files = {resource.name.source.file for resource in resources.resources}
    files = files_matching(_WRITERS, resources.project.file, resources.access)
    for bucket in silent:
        for file, content in files.items():
            if file not in own_files and _may_switch_on(content, bucket):
                bucket.opening = bucket.label, phrase("aws-other-notification", file=file)
                break


def _may_switch_on(text: str, bucket: Entity) -> bool:
    if "Custom::S3BucketNotifications" in text:
        return "EventBridgeConfiguration" in text
    bucket_lines = (_BUCKET.search(block) for block in _BLOCK.findall(text) if _SWITCH.search(block))
    return any(bucket_line and _may_name(bucket_line[1].strip(), bucket) for bucket_line in bucket_lines)


def _may_name(expression: str, bucket: Entity) -> bool:
    """Return whether an expression may name the bucket. A different literal or a local resource does not."""
    if literal := re.match(r'"([^"$]*)"', expression):
        return literal[1] == bucket.name or "${" in bucket.name
    return not expression.startswith("aws_s3_bucket.")
