"""Reports the modules, nested stacks and Git submodules that may declare links, and whose source is not available.

A missing local source is always reported, because the repository is then incomplete. A remote source is reported only
if it receives a topic, queue, bus or function in a form that a link needs. A submodule counts if it is not checked out,
and may hold templates or modules.
"""

from __future__ import annotations

import glob
import re
from collections.abc import Iterator
from typing import Final

from momlint.base.access import Access
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.cloudformation import NESTING
from momlint.readers.formats.filesystem import exists, open_source, root_of
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.resources import REFERENCE, Attribute, Attributes, Resource
from momlint.readers.formats.strings import LocatedString
from momlint.readers.products.aws.model import Kind
from momlint.readers.products.aws.packaging.attributes import text
from momlint.readers.products.aws.packaging.catalogue import EntityCatalogue
from momlint.readers.products.aws.symbols import words_in
from momlint.source.gaps import Effect, gap
from momlint.source.values import Scalar, join

_ENDS: Final[tuple[Kind, ...]] = ("topic", "queue", "bus", "function")
_CALLS: Final = re.compile("|".join(("module", *NESTING, ".*::MODULE")))
_LOCAL_MODULE: Final = re.compile(r"\.\.?(?:[/\\]|$)")
_LOCAL_TEMPLATE: Final = re.compile(r"[\w./\\-]+\.(?:ya?ml|json|template)")
#: Splits ``IAMRole-s3`` into ``IAM``, ``Role`` and ``s3``.
_WORD: Final = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+\d*")
#: Words in the name of a source that only grants access to the resources that it receives, stores their names or
#: calls them from code.
_WITHOUT_LINKS: Final = frozenset(
    {"iam", "irsa", "role", "roles", "policy", "policies", "serviceaccount", "kms", "secret", "secrets", "ssm"}
    | {"label", "dashboard", "apigateway", "gateway", "alb", "cloudfront", "cognito", "appsync", "ecs", "eks", "step"}
)
#: Words in the name of a source that may declare links, whatever its other words are.
_WITH_LINKS: Final = frozenset({"sns", "sqs", "eventbridge", "event", "events", "alarm", "alarms", "notification"})
#: Inputs that hold permissions, or values for a program.
_PASSIVE_INPUT: Final = re.compile(
    r"(?i)(?!redrive|filter)\w*?(?:polic(?:y|ies)|statements?|allowed_triggers|environment|env_?var|secrets?|tags"
    r"|description|depends_on)\w*"
)
_FETCH: Final = "fetch it, for example with `git submodule update --init`, or widen the folder with `--root`"
_CHECK_OUT: Final = "run `git submodule update --init`"
_OR_REVIEW: Final = "or review its links and then suppress this note"

#: A line of ``.gitmodules`` such as ``path = infra/shared``. The group is the path.
_PATH = re.compile(r"(?m)^[ \t]*path[ \t]*=[ \t]*(.*\S)")
#: Words in the path of a submodule that holds infrastructure, and not a library.
_INFRASTRUCTURE = frozenset(
    {"cfn", "cloudformation", "deploy", "deployment", "iac", "infra", "infrastructure", "serverless"}
    | {"stack", "stacks", "template", "templates", "terraform"}
)


def unread_sources(resources: ResourceSet, catalogue: EntityCatalogue) -> Iterator[Problem]:
    """Yield a gap for each unread module, template or submodule that may declare links."""
    for call in resources.resources:
        if not (call.exists and _CALLS.fullmatch(call.type)):
            continue
        reason = _of_module(call, catalogue) if call.type == "module" else _of_nested_stack(call, catalogue, resources)
        if reason:
            why, help_ = reason
            message = phrase("aws-unread-source", name=call.address, why=why)
            yield gap(
                call.name.span, message, help_, file=call.name.source.file, effect=Effect.LINK, cause=_remote(call)
            )
    for submodule in absent_submodules(resources.project.file, resources.access):
        if holds_infrastructure(submodule.value):
            resources.project.texts[submodule.source.file] = submodule.source.text
            message = phrase("aws-unread-source", name=submodule.value, why=phrase("aws-absent-submodule"))
            yield gap(submodule.span, message, _CHECK_OUT, file=submodule.source.file, effect=Effect.LINK)


def _remote(call: Resource) -> str:
    """Return the source of a remote Terraform module without its version, or else an empty string."""
    source = text(call.attributes, "source") if call.type == "module" else ""
    return "" if _LOCAL_MODULE.match(source) else source.partition("?")[0]


def _of_module(call: Resource, catalogue: EntityCatalogue) -> tuple[str, str] | None:
    """Return why the links of a Terraform module are missing, and the advice."""
    source = text(call.attributes, "source")
    if _LOCAL_MODULE.match(source):
        return phrase("aws-source-missing"), _FETCH
    if kind := _received_end(call, source.partition("?")[0], catalogue):
        return phrase("aws-source-remote", kind=kind), f"check a plan from `terraform show -json`, {_OR_REVIEW}"
    return None


def _of_nested_stack(call: Resource, catalogue: EntityCatalogue, resources: ResourceSet) -> tuple[str, str] | None:
    """Return why the links of a nested stack or CloudFormation module are missing, and the advice."""
    url = text(call.attributes, NESTING[call.type]) if call.type in NESTING else ""
    if submodule := _absent_submodule(url, call, resources):
        return phrase("aws-in-absent-submodule", path=submodule), _CHECK_OUT
    if _LOCAL_TEMPLATE.fullmatch(url):
        return phrase("aws-source-missing"), _FETCH
    if kind := _received_end(call, url.rpartition("/")[2], catalogue):
        return phrase("aws-source-remote", kind=kind), f"add its template to the repository, {_OR_REVIEW}"
    return None


def _absent_submodule(url: str, call: Resource, resources: ResourceSet) -> str:
    """Return the path of the Git submodule that a template's URL leads into, if it is not checked out."""
    for submodule in absent_submodules(call.name.source.file, resources.access):
        if re.search(rf"(?:^|[/}}]){re.escape(submodule.value)}/", url):
            return submodule.value
    return ""


def _received_end(call: Resource, name: str, catalogue: EntityCatalogue) -> Kind | None:
    """Return the kind of the first resource that the remote source `name` receives, and that it could link."""
    words = {word.lower() for word in _WORD.findall(name)}
    if words & _WITHOUT_LINKS and not words & _WITH_LINKS:
        return None
    for value in _active_inputs(call.attributes):
        for reference in (value, *(match[0] for match in REFERENCE.finditer(value))):
            kind = catalogue.kind_in(reference, _ENDS, call)
            if kind and _is_linkable(reference, kind, catalogue):
                return kind
    return None


def _active_inputs(value: Attribute) -> Iterator[LocatedString]:
    """Yield the strings in a value, apart from those below a passive input."""
    pending = [value]
    for current in pending:
        if isinstance(current, LocatedString):
            yield current
        elif isinstance(current, Attributes):
            pending += (current[name] for name in current if not _PASSIVE_INPUT.fullmatch(name))
        elif current:
            pending += current


def _is_linkable(reference: str, kind: Kind, catalogue: EntityCatalogue) -> bool:
    """Return whether a link can be declared with a value. Only a rule names its resource without the ARN."""
    expanded, words = catalogue.expand(reference), reference.lower()
    # A value that only equals the name of a bus, such as a shared prefix, does not refer to the bus.
    if kind == "bus" and REFERENCE.fullmatch(reference) and (expanded != reference or "bus" in words):
        return True
    return expanded.startswith("arn:") or words.endswith("arn}")


def absent_submodules(file: str, access: Access) -> Iterator[Scalar]:
    """Yield the path of each empty or missing submodule in the repository of a file, located in ``.gitmodules``."""
    root = root_of(file, access)
    index = join(root, ".gitmodules")
    if not exists(access, index):
        return
    source = open_source(index, access)
    for path in _PATH.finditer(source.text.text):
        if not access.find(f"{glob.escape(join(root, path[1]))}/*"):
            yield Scalar(path[1], source, *path.span(1))


def holds_infrastructure(path: str) -> bool:
    """Return whether the path of a submodule suggests that it holds templates or modules."""
    return not _INFRASTRUCTURE.isdisjoint(words_in(path))
