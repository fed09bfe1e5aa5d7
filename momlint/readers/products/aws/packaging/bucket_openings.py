"""Finds the other deployments of a repository that may make a bucket send its events to EventBridge."""

from __future__ import annotations

import re

from momlint.base.phrasing import phrase
from momlint.readers.formats.callers import files_matching
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.products.aws.model import AwsStack, Entity

_WRITERS = "aws_s3_bucket_notification|modules/notification|Custom::S3BucketNotifications"
#: A ``resource`` or ``module`` block of Terraform, up to the first closing brace that starts a line.
_BLOCK = re.compile(r"(?ms)^[ \t]*(?:resource|module)\s.*?(?:^\}|\Z)")
#: A line such as ``eventbridge = true``. Any value but ``false`` may enable the events.
_SWITCH = re.compile(r"(?m)^[ \t]*eventbridge[ \t]*=[ \t]*+(?!false\b)")
#: A line such as ``bucket = aws_s3_bucket.uploads.id``. The group is the expression.
_BUCKET = re.compile(r"(?m)^[ \t]*bucket[ \t]*=[ \t]*(.*)")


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
        for file, text in files.items():
            if file not in own_files and _may_switch_on(text, bucket):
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
