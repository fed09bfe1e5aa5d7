"""Names the brokers and clients in manifests that cannot be evaluated.

The text may be malformed or an unrendered template, so this module searches it without parsing. For example,
``kind: StatefulSet`` with ``image: rabbitmq:4`` is a broker, and a Deployment with ``AMQP_URL`` is a client.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from momlint.findings import Problem
from momlint.readers.formats.distributions import Distribution
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import CONFIG_KINDS, SCALERS, WORKLOADS, document_ranges, without_blobs
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.model import UnreadWorkload
from momlint.source.values import Invalid, PackagingFile, Scalar, walk

_KIND: Final = re.compile(r"""(?m)(?:^ {0,4}|^\{.{0,80}?)["']?(kind["']? *: *["']?(\w+))""")
_GROUP: Final = re.compile(r"""apiVersion["']? *: *["']?([\w.-]+)/""")
_NAME: Final = re.compile(r"""(?s)metadata["']? *:.{0,2000}?(?<![\w/.-])name["']? *: *["']?([^\s"',]+)""")
_IMAGE: Final = re.compile(r"""\bimage["']? *: *["']?([^\s"',]+)""")
#: A command or arguments that are neither empty nor only options.
_COMMAND: Final = re.compile(r"""\b(?:command|args)["']? *:\s*+(?:\[|- )?+\s*+["']?+[^\]$-]""")
#: The blocks whose images and commands are not those of a running container.
_SIDE_STEP: Final = r"initContainers|\w+Probe|lifecycle"
_SIDE_STEPS: Final = re.compile(rf"(?m)^( *+)(?:{_SIDE_STEP}):.*(?:\n(?:\1[ -].*| *$))*+")
#: What lies between the name and the value of an ``env`` entry.
_BEFORE_VALUE: Final = re.compile(r"""(?<=\S),?\s++["']?value["']? *:""")
#: A line that only names an image or an object, such as ``name: kafka-cluster``.
_LABEL: Final = re.compile(
    r"""[ "'-]*+[\w./-]*(?:image|repository|\bname|Name|app|instance|/cluster)["']?: [a-z0-9./:"'}\] -]*"""
)
_JOBS: Final = ("Job", "CronJob")


class Cause(NamedTuple):
    """Why some workloads were not read. The fields are those of `UnreadWorkload`."""

    reason: str
    advice: str = ""
    has_gap: bool = False

    def of(self, name: str, at: Scalar, distribution: Distribution | None) -> UnreadWorkload:
        """Return a workload that was not read for this cause."""
        return UnreadWorkload(name, at.source.file, at.span, distribution, self.reason, self.advice, self.has_gap)


CHANGED: Final = Cause(
    "it depends on a patch, a command or a GitOps setting that momlint cannot apply",
    "check the manifests as they are deployed, or pass a chart's values with `--values FILE`",
)


def invalid(error: Invalid, *, has_gap: bool = False) -> Cause:
    """Return the cause for a malformed object."""
    return Cause(f"its manifest is invalid: {error}", "correct the file, or exclude it", has_gap)


def failed(problem: Problem, *, has_gap: bool) -> Cause:
    """Return the cause for an object, an overlay or a release that `problem` has stopped."""
    return Cause(problem.message[:], problem.help, has_gap)


class UnparsedDocument(NamedTuple):
    """The text of one object. `at` is its ``kind``. `name` is empty if it is not a literal."""

    kind: str
    name: str
    at: Scalar
    text: str


def document_at(source: PackagingFile, start: int, text: str) -> UnparsedDocument:
    """Describe the document `text`, which starts at an offset of a file. A text that is no object has no kind."""
    kind = re.search(r"(?m)^(kind: *(\w+))", text) or _KIND.search(text)
    at = Scalar("", source, start + kind.start(1), start + kind.end(1)) if kind else Scalar("", source)
    text = re.sub(r"(?m)^[ \t]*#.*", "", without_blobs(text))
    return UnparsedDocument(kind[2] if kind else "", name_in(text), at, text)


def name_in(text: str) -> str:
    """Return the ``metadata.name`` of an object, or an empty string if it is not a literal."""
    match = _NAME.search(text)
    name = match[1].rstrip("}") if match else ""
    return name if re.fullmatch(r"[\w.-]+", name) else ""


def documents_in(source: PackagingFile) -> list[UnparsedDocument]:
    """Split a file into documents."""
    text = source.text.text
    return [document_at(source, start, text[start:end]) for start, end in document_ranges(text)]


def unread_documents(
    documents: Sequence[UnparsedDocument], cause: Cause, products: Products, default_name: str = ""
) -> list[UnreadWorkload]:
    """Return the brokers and clients among documents that are applied together. A base follows its patches."""
    holders = (document for document in documents if document.kind in (*CONFIG_KINDS, "Kustomization", ""))
    config_objects = {document.name for document in holders if holds_address(document.text, products)}
    workloads: dict[object, UnreadWorkload] = {}
    for document in documents:
        distribution = _broker_of(document.kind, document.text, products)
        if distribution or _is_client(document, config_objects, products):
            name = document.name or default_name or os.path.basename(document.at.source.file).partition(".")[0]
            key = (document.kind, document.name) if document.name else document.at
            if distribution or key not in workloads or not workloads[key].distribution:
                workloads[key] = cause.of(name, document.at, distribution)
    return [*workloads.values()]


def in_malformed(document: UnparsedDocument, cause: Cause, products: Products) -> list[UnreadWorkload]:
    """Return the workload of a malformed document. A ConfigMap or Secret with an address stands for its users."""
    if document.kind in CONFIG_KINDS and not cause.has_gap and holds_address(document.text, products):
        return [cause.of(document.name or document.kind, document.at, None)]
    return unread_documents([document], cause, products)


def unread_object(
    resource: KubernetesObject, config_objects: Iterable[KubernetesObject], cause: Cause, products: Products
) -> Iterator[UnreadWorkload]:
    """Yield a parsed object if it is a broker or a client. `config_objects` are those that it uses."""
    text = _text_of(resource)
    distribution = _broker_of(resource.kind, text, products)
    texts = (text, *map(_text_of, config_objects))
    if distribution or any(holds_address(part, products) for part in texts):
        yield cause.of(resource.name.value, resource.name, distribution)


def holds_address(text: str, products: Products) -> bool:
    """Return whether one setting in a text looks like the address of a broker."""
    if not products.may_hold_address(text.encode(errors="replace")):
        return False
    # Each setting gets a line of its own, also in JSON.
    lines = re.split(r"[\n{\[]|, ", _BEFORE_VALUE.sub(":", text).replace("${", "$"))
    settings = (line for line in lines if ":" in line or "=" in line)
    return any(
        products.may_hold_address(line.encode(errors="replace")) for line in settings if not _LABEL.fullmatch(line)
    )


def _text_of(resource: KubernetesObject) -> str:
    values = ((path, value) for path, value in walk(resource.body) if not re.search(_SIDE_STEP, " ".join(path)))
    return "\n".join(f"{path[-1]}: {value.value}" for path, value in values)


def _broker_of(kind: str, text: str, products: Products) -> Distribution | None:
    """Return the broker that a custom resource or a workload starts."""
    if kind not in WORKLOADS:
        group = _GROUP.search(text)
        return products.distributions.of_resource(group[1], kind) if group else None
    if kind in _JOBS:
        return None
    text = _SIDE_STEPS.sub("", text)
    for image in _IMAGE.findall(text):
        distribution = products.distributions.of_image(image if "{" in image else image.rstrip("}]"))
        if distribution and (kind == "StatefulSet" or _starts_server(distribution, text)):
            return distribution
    return None


def _starts_server(distribution: Distribution, text: str) -> bool:
    """Return false for a workload that seems to run a command-line tool from a broker's image."""
    ports = (rf"""containerPort["']?: *{port}""" for port in (*distribution.ports, r"\$"))
    programs = (rf"{re.escape(program)}\b(?!:)" for program in distribution.programs)
    signs = "|".join((*ports, *programs, *distribution.variables))
    return not _COMMAND.search(text) or re.search(signs, text) is not None


def _is_client(document: UnparsedDocument, config_objects: set[str], products: Products) -> bool:
    """Return whether a workload or one of its config objects holds an address.

    `config_objects` names the objects that hold one. An empty name may be any.
    """
    if document.kind not in (*WORKLOADS, *SCALERS):
        return False
    uses_config = re.search(r"configMap|secret(?:Key)?Ref|secretName", document.text)
    if uses_config and not config_objects.isdisjoint(["", *re.findall(r"[\w.-]+", document.text)]):
        return True
    return holds_address(document.text, products)
