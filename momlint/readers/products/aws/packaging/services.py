"""Adds a finished `AwsStack` to its project as one `Service`, so that it is built and checked like a broker container.

`note_unread_grants` finds what could give a missing grant outside the declarations that momlint reads. Such a grant is
only possible, so the refusal is a warning. A declaration that may be the grant is an `Entity.opening`.
"""

from __future__ import annotations

import glob
import re
from collections.abc import Collection, Iterator

from momlint.base.access import Access
from momlint.base.labels import reserve
from momlint.base.phrasing import phrase
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.callers import files_matching
from momlint.readers.formats.cloudformation.templates import parse_template
from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import ContainerFiles
from momlint.readers.formats.model import Service
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.terraform import MODULE_SUFFIXES
from momlint.readers.products.aws.model import AwsStack, Entity, Kind
from momlint.readers.products.aws.packaging.members import StackMember, joinable
from momlint.readers.products.aws.packaging.text_search import note_other_deployments
from momlint.readers.products.aws.permissions import refusers
from momlint.source.decoding import decode
from momlint.source.gaps import Effect, has_effect
from momlint.source.values import Invalid, Table, folder_of, walk

#: A command for a local emulator changes nothing in AWS.
_EMULATOR_LINE = re.compile(r"(?m)^.*(?:\bawslocal\b|--endpoint-url).*")
#: The start of a block that marks a root module: ``provider "aws" {``, ``backend "s3" {`` or ``cloud {``.
_CONFIGURES_ROOT = re.compile(r'(?m)^[ \t]*(?:provider[ \t]+"?aws\b"?|backend[ \t]+"[\w-]+"|cloud)[ \t]*\{')
#: An ``output`` block of Terraform, up to the first closing brace that starts a line.
_OUTPUT = re.compile(r"(?ms)^[ \t]*output\s.*?(?:^\}|\Z)")
_RESOURCE = re.compile(r"^module\.[\w-]+|aws_\w+\.[\w-]+")


def add_member(member: StackMember) -> None:
    """Add a stack to its project. A stack that is read again for a join gets no service of its own."""
    stack, resources = member.stack, member.resources
    project = resources.project
    service = None if resources.joined else service_for(stack, resources)
    project.joinable = joinable(member, service.name if service else "")
    if service is not None:
        note_openings(stack, resources, ())
        service.problems = [problem for problem in project.problems if has_effect(problem, Effect.GUESS)]
        project.problems[:] = [problem for problem in project.problems if problem not in service.problems]
        project.services.append(service)


def service_for(stack: AwsStack, resources: ResourceSet) -> Service | None:
    """Return the service that stands for a stack, or None if it has no link and declares no topic, queue or bus."""
    kinds = {entity.kind for entity in stack.entities if not entity.is_external}
    if not stack.links and kinds.isdisjoint(("topic", "queue", "bus")):
        return None
    first = stack.links[0].at if stack.links else stack.entities[0].label
    name = first.with_value(reserve("aws", {service.name for service in resources.project.services}))
    container = Container(
        service=name.sourced(),
        image="",
        entrypoint=(),
        command=(),
        environment={},
        paths=(),
        opaque=(),
        product="aws",
        declared=stack,
    )
    return Service(name.value, container, ContainerFiles((), "/", resources.access))


def note_openings(stack: AwsStack, resources: ResourceSet, read: Collection[str]) -> None:
    """Record what else in the repository may give a missing grant. Skip the files in `read`."""
    note_other_deployments(stack, resources, read)
    note_unread_grants(stack, resources)


def _calls(service: str, *operations: str) -> str:
    """Return a pattern for the calls of some operations, such as ``AddPermission``, by AWS's CLI or by an SDK.

    It matches neither an action in a policy, nor a CDK method, whose first argument is an id.
    """
    forms = []
    for operation in operations:
        words = re.findall("[A-Z][a-z]*", operation)
        command, function = "-".join(words).lower(), "_".join(words).lower()
        method = operation[0].lower() + operation[1:]
        forms.append(rf"""{service}["',\s\\]+{command}|{function}\((?!\s*(?:id=|f?["']))""")
        forms.append(rf"""{method}\((?!\s*["'`])|{operation}(?:Command|Input|Request|Async)""")
    return "|".join(forms)


#: For each kind, the API calls and the resource types without a reader that give a grant.
_GRANTS: dict[Kind, str] = {
    "queue": _calls("sqs", "SetQueueAttributes") + "|awscc_sqs_queue_inline_policy",
    "topic": _calls("sns", "SetTopicAttributes") + "|awscc_sns_topic_(?:inline_)?policy",
    "function": _calls("lambda", "AddPermission") + "|awscc_lambda_permission|lambda_policy:",
    "key": _calls("kms", "PutKeyPolicy"),
    "role": _calls("iam", "PutRolePolicy", "AttachRolePolicy") + "|awscc_iam_(?:role|managed)_policy",
}
_ANY_GRANT = "|".join(_GRANTS.values())


def note_unread_grants(stack: AwsStack, resources: ResourceSet) -> None:
    """Set `Entity.unread_grant` for each entity of a stack that refuses a link."""
    entities = {*stack.entities}
    for entity in refusers(stack):
        if entity in entities and not (entity.is_external or entity.unread_grant):
            entity.unread_grant = next(_unread_grants(entity, stack, resources), "")


def _unread_grants(entity: Entity, stack: AwsStack, resources: ResourceSet) -> Iterator[str]:
    if stack.language == "terraform":
        yield from _beyond_module(entity, resources)
    else:
        yield from _beyond_template(entity)
    for file, text in files_matching(_ANY_GRANT, resources.project.file, resources.access).items():
        # The other attributes of queues and topics are set by the same calls as their policies.
        has_policy = entity.kind not in ("queue", "topic") or re.search("[Pp]olicy|file://", text)
        if has_policy and entity.kind in _GRANTS and re.search(_GRANTS[entity.kind], _EMULATOR_LINE.sub("", text)):
            yield phrase("aws-script-may-grant", file=file)


def _beyond_module(entity: Entity, resources: ResourceSet) -> Iterator[str]:
    """Yield a phrase for each outside user of the root module's outputs that may attach a policy to an entity."""
    project = resources.project
    texts = _module_texts(project.file, resources.access)
    name = _RESOURCE.search(entity.address)
    outputs = (output for text in texts for output in _OUTPUT.findall(text))
    if name is None or not any(re.search(rf"{re.escape(name[0])}(?![\w-])", output) for output in outputs):
        return
    is_deployed = project.variant.endswith("terragrunt.hcl") or any(map(_CONFIGURES_ROOT.search, texts))
    if not is_deployed:
        yield phrase("aws-caller-may-grant")
    elif entity.kind == "role":
        yield phrase("aws-role-is-exported")


def _module_texts(file: str, access: Access) -> list[str]:
    """Return the texts of the root module that has a file. A plan has none."""
    if not file.endswith(MODULE_SUFFIXES):
        return []
    names = access.find(f"{glob.escape(folder_of(file))}/*")
    return [decode(access.read(name))[0].text for name in names if name.endswith(MODULE_SUFFIXES)]


def _beyond_template(entity: Entity) -> Iterator[str]:
    """Yield a phrase if a macro in the entity's template, or a user of its exported role, may add a grant."""
    try:
        template = parse_template(entity.label.source)
        if _has_macro(template):
            yield phrase("aws-macro-may-grant")
        if entity.kind == "role" and _is_exported(entity, template):
            yield phrase("aws-role-is-exported")
    except Invalid:
        # The reader has accepted the file, so it is a template that another tool completes.
        yield phrase("aws-macro-may-grant")


def _is_exported(entity: Entity, template: Table) -> bool:
    name = re.compile(rf"(?<![\w.]){re.escape(entity.address.rpartition('.')[2])}\b")
    outputs = (output for output in template.table("Outputs").values() if isinstance(output, Table))
    exports = (output.get("Value") for output in outputs if "Export" in output)
    return any(name.search(word.value) for export in exports for _, word in walk(export))


def _has_macro(template: Table) -> bool:
    transforms = allow_lists("cloudformation")["transform"]
    for transform in template.entries("Transform"):
        macro = transform.scalar("Name") if isinstance(transform, Table) else transform
        if macro and transforms.status(macro.value) == "gap":
            return True
    paths = (path for path, _ in walk(template.get("Resources")))
    return any("Fn::Transform" in path or path[0].startswith("Fn::") for path in paths if path)
