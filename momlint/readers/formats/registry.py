"""Lists the packaging formats."""

from __future__ import annotations

from typing import Final, NamedTuple

#: The format of instructions for people. They count only if no other file links their brokers.
DOCUMENT: Final = "document"
DOCUMENT_SUFFIXES: Final = (".md", ".txt", ".rst", ".adoc", "readme")


class Format(NamedTuple):
    """A packaging format. Functions are named as ``module:function``, so that they load only when needed.

    `detect` is ``(name, data, products) -> bool``, and receives the files that have one of the `suffixes`. `read` is
    ``(files, access, variables, products) -> list[Project]``. If the format `renders`, `read` also takes the keyword
    arguments ``render`` and ``values``. If it `joins_roots`, files from several paths on the command line can form one
    project. If it `reads_together`, reading each file alone would lose links.

    If it `has_clients`, its containers may be the clients of a broker.

    A format can have `pieces`, which takes the arguments of `read` and returns plain records. `read_piece` takes one of
    them in place of the files, and then the name of a variant or None. With a name, it may omit the other variants. The
    projects of all pieces are those of `read`, and no piece needs another.
    """

    suffixes: tuple[str, ...]
    detect: str
    read: str
    renders: bool = False
    joins_roots: bool = False
    reads_together: bool = False
    has_clients: bool = True
    pieces: str = ""
    read_piece: str = ""


_YAML: Final = (".yaml", ".yml")

#: Detection tries the formats in this order.
FORMATS: Final = {
    # A plan may contain the resources of other formats.
    "terraform": Format(
        (".tf", ".tofu", ".tfvars", ".json"),
        "momlint.readers.formats.terraform:detect",
        "momlint.readers.formats.terraform.reading:read",
        joins_roots=True,
        reads_together=True,
        pieces="momlint.readers.formats.terraform.reading:pieces",
        read_piece="momlint.readers.formats.terraform.reading:read_piece",
    ),
    # A service contains a template.
    "serverless": Format(
        (*_YAML, ".json", "serverless.ts", "serverless.js", "serverless.cjs", "serverless.mjs"),
        "momlint.readers.formats.serverless:detect",
        "momlint.readers.formats.serverless.projects:read",
    ),
    "cloudformation": Format(
        (*_YAML, ".json", ".template"),
        "momlint.readers.formats.cloudformation:detect",
        "momlint.readers.formats.cloudformation.projects:read",
        pieces="momlint.readers.formats.cloudformation.projects:pieces",
        read_piece="momlint.readers.formats.cloudformation.projects:read_piece",
    ),
    "ansible": Format(
        _YAML,
        "momlint.readers.formats.ansible:detect",
        "momlint.readers.formats.ansible.projects:read",
        reads_together=True,
    ),
    "compose": Format(
        (*_YAML, ".json"), "momlint.readers.formats.compose:detect", "momlint.readers.formats.compose.projects:read"
    ),
    "ecs": Format((".json",), "momlint.readers.formats.ecs:detect", "momlint.readers.formats.ecs.projects:read"),
    "helm": Format(
        (*_YAML, ".gotmpl"),
        "momlint.readers.formats.helm:detect",
        "momlint.readers.formats.helm.projects:read",
        renders=True,
    ),
    "kubernetes": Format(
        (*_YAML, ".json", "kustomization"),
        "momlint.readers.formats.kubernetes:detect",
        "momlint.readers.formats.kubernetes.projects:read",
        joins_roots=True,
        reads_together=True,
        renders=True,
    ),
    "helm-values": Format(
        _YAML, "momlint.readers.formats.helm.values:detect", "momlint.readers.formats.helm.values:read"
    ),
    DOCUMENT: Format(
        DOCUMENT_SUFFIXES,
        "momlint.readers.formats.documents:detect",
        "momlint.readers.formats.documents:read",
        has_clients=False,
    ),
    # A script may have no suffix.
    "script": Format(("",), "momlint.readers.formats.scripts:detect", "momlint.readers.formats.scripts.projects:read"),
    "helm-command": Format(
        (*_YAML, ".sh", ".bash", ".ps1", ".mk", "makefile"),
        "momlint.readers.formats.helm:detect_command",
        "momlint.readers.formats.helm.projects:read_commands",
    ),
}
