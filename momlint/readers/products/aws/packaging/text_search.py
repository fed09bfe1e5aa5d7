"""Searches the text of a repository for files that may attach a policy to a resource, or send events to a bus.

Such a file becomes the resource's `opening`, which makes a missing grant uncertain. For the files that a run has read,
`momlint.readers.products.aws.joining.planning` replaces this search with exact results.
"""

from __future__ import annotations

import glob
import re
from collections.abc import Collection, Iterator, Mapping
from functools import cache
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.phrasing import fields_of, phrase, reason_of
from momlint.readers.formats.callers import CachedSearch, files_matching_below
from momlint.readers.formats.cloudformation.templates import parse_template
from momlint.readers.formats.filesystem import root_of
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.terraform import MODULE_SUFFIXES
from momlint.readers.products.aws.model import AwsStack, Entity, Kind
from momlint.readers.products.aws.permissions import refusers
from momlint.source.decoding import Text, decode
from momlint.source.values import Invalid, PackagingFile, Table, Value, folder_of, join, walk

#: For each kind, the resource types that attach a policy or send events to it, and the keys that name it there.
_ATTACHMENTS: dict[Kind, tuple[str, tuple[str, ...]]] = {
    "queue": ("aws_sqs_queue_policy|AWS::SQS::Queue(?:Inline)?Policy", ("queue_url", "Queues", "Queue")),
    "topic": ("aws_sns_topic_policy|AWS::SNS::Topic(?:Inline)?Policy", ("arn", "Topics", "TopicArn")),
    "function": ("aws_lambda_permission|AWS::Lambda::Permission", ("function_name", "FunctionName")),
    "key": ("aws_kms_key_policy|aws_kms_grant", ("key_id",)),
    "role": (r"aws_iam_role_policy\w*|AWS::IAM::\w*Policy", ("role", "Roles", "RoleName")),
    "bus": (
        "aws_cloudwatch_event_target|aws_cloudwatch_event_(?:bus_policy|permission)|AWS::Events::(?:Rule|EventBusPolicy)",
        ("arn", "Arn", "event_bus_name", "EventBusName"),
    ),
}
_ANY_TYPE = "|".join(types for types, _ in _ATTACHMENTS.values())
_IS_ATTACHMENT = cache(lambda type_: re.fullmatch(_ANY_TYPE, type_) is not None)
HOLDERS = frozenset(_ATTACHMENTS)
_BLOCK = r'(?ms)^[ \t]*resource\s+"?(?:%s)"?\s.*?(?:^\}|\Z)'
#: A Terraform expression whose value comes from outside its module, or is a name.
_FOREIGN = re.compile(r'\b(?:var|local|data|each)\.|^"[^$]*"|^"(?:arn|https):')


class _Attachment(NamedTuple):
    """A policy or target in `file` for a resource that is declared elsewhere.

    `is_named` means that the file spells out that resource's name. Otherwise a caller supplies it.
    """

    file: str
    text: str
    is_named: bool


def suspects_in(stack: AwsStack) -> list[Entity]:
    """Return a stack's own entities that refuse a link, and its buses whose rules may wait for forwarded events."""
    buses = (
        link.source
        for link in stack.links
        if link.source.kind == "bus" and "aws." in repr(link.selector and link.selector.pattern)
    )
    declared = {entity for entity in stack.entities if entity.kind in HOLDERS and not entity.is_external}
    return [entity for entity in dict.fromkeys((*refusers(stack), *buses)) if entity in declared]


def open_to(entity: Entity, file: str) -> None:
    """Record that another deployment may affect an entity, unless something else already may."""
    entity.opening = entity.opening or (entity.label, phrase("aws-other-deployment", file=file))


def searched_file(entity: Entity) -> str:
    """Return the file that `open_to` has recorded for an entity, or an empty string."""
    if entity.opening is None:
        return ""
    _, why = entity.opening
    return str(fields_of(why)["file"]) if reason_of(why) == "aws-other-deployment" else ""


def files_with_grants(resources: ResourceSet) -> set[str]:
    """Return the files of a deployment that the search may find, and whose grants its stack has."""
    attachments = [resource for resource in resources.resources if _IS_ATTACHMENT(resource.type)]
    unread = {resource.name.source.file for resource in attachments if resource.type == "aws_kms_grant"}
    return {resource.name.source.file for resource in attachments} - unread


def note_other_deployments(stack: AwsStack, resources: ResourceSet, read: Collection[str]) -> None:
    """Set the `opening` of each entity whose refusal or dead filter may be fixed by a file that is not in `read`."""
    suspects = [entity for entity in suspects_in(stack) if not entity.opening]
    if not suspects:
        return
    own_texts = {resource.name.source.file: resource.name.source.text.text for resource in resources.resources}
    folders = {folder_of(file) for file in own_texts if file.endswith(MODULE_SUFFIXES)}
    for file in (file for folder in folders for file in resources.access.find(f"{glob.escape(folder)}/*.tf")):
        own_texts[join("", file)] = decode(resources.access.read(file))[0].text
    top = root_of(resources.project.file, resources.access)
    for entity in suspects:
        for attachment in _attachments(top, resources.access, entity.kind):
            # A stack lacks the policies of the roles that its own links do not use.
            is_read = attachment.file in read and entity.kind != "role"
            if attachment.file not in own_texts and not is_read and _may_name(attachment, entity, own_texts):
                open_to(entity, attachment.file)
                break


def _may_name(attachment: _Attachment, entity: Entity, own_texts: Mapping[str, str]) -> bool:
    """Return whether a file has the entity's name, or takes a value that the entity's deployment exports."""
    literal_part = max(re.split(r"\$\{[^{}]*\}|«[^«»]*»", entity.name), key=len)
    whole_word = rf"(?<![\w.]){re.escape(literal_part.strip('-_'))}(?![\w])"
    if len(literal_part) > 2 and re.search(whole_word, attachment.text):
        return True
    if attachment.is_named:
        return False
    # The resources of a remote module are exported through its call.
    declaration = re.search(r"aws_\w+\.[\w-]+", entity.address) or re.match(r"module\.[\w-]+", entity.address)
    subject = re.escape(declaration[0] if declaration else entity.address)
    export = rf'(?s)(?:\bOutputs"?\s*:|^output\s|SSM::Parameter|aws_ssm_parameter).*\b{subject}\b'
    return any(re.search(export, text, re.MULTILINE) for text in own_texts.values())


@CachedSearch
def _attachments(top: str, access: Access, kind: Kind) -> list[_Attachment]:
    types, keys = _ATTACHMENTS[kind]
    attachments: list[_Attachment] = []
    for file, text in files_matching_below(top, access, _ANY_TYPE).items():
        if not re.search(types, text):
            continue
        if file.endswith(MODULE_SUFFIXES):
            references = _in_module(text, types, keys)
        else:
            references = _in_template(file, text, types, keys)
        attachments += (_Attachment(file, text, is_named) for is_named in set(references))
    return attachments


def _in_module(text: str, types: str, keys: tuple[str, ...]) -> Iterator[bool]:
    """For each reference from a Terraform file to a resource elsewhere, yield whether it spells out the name."""
    for resource in re.findall(_BLOCK % types, text):
        for value in re.findall(rf"(?m)^[ \t]*(?:{'|'.join(keys)})[ \t]*=[ \t]*(.*)", resource):
            if _FOREIGN.search(re.sub(r"\[.*?\]", "", value)):
                yield not re.search(r"\b(?:var|local|each)\.|remote_state|ssm_parameter|cloudformation", value)


def _in_template(file: str, text: str, types: str, keys: tuple[str, ...]) -> Iterator[bool]:
    """For each reference from a template to a resource elsewhere, yield whether it spells out the name."""
    try:
        entries = parse_template(PackagingFile(file, Text(text), folder_of(file))).table("Resources")
    except Invalid:
        return  # Its own check reports it, if it is a template.
    for entry in entries.values():
        if isinstance(entry, Table) and re.fullmatch(types, getattr(entry.get("Type"), "value", "")):
            yield from _outside_references(entry.get("Properties"), keys, entries)


def _outside_references(properties: Value, keys: tuple[str, ...], entries: Table) -> Iterator[bool]:
    """For each value under one of `keys` that names a resource outside `entries`, yield whether it is spelt out."""
    values: dict[tuple[str, ...], list[str]] = {}
    for path, scalar in walk(properties):
        if "PolicyDocument" not in path and not {*keys}.isdisjoint(path):
            values.setdefault(path, []).append(scalar.value)
    for path, words in values.items():
        if path[-1] in ("Ref", "Fn::GetAtt"):
            names = words[:1] if path[-1] == "Fn::GetAtt" else words
            yield from (False for name in names if name.partition(".")[0] not in entries and "::" not in name)
        else:
            yield "Fn::ImportValue" not in path and not any("{{resolve:" in word for word in words)
