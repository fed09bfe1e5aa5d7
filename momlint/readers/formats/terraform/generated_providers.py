"""Reads the provider blocks that a Terragrunt unit writes into its module with ``generate``."""

from __future__ import annotations

import re
from contextlib import suppress

from momlint.readers.formats.terraform.blocks import HclBlock, parse
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.evaluation import RootEvaluation
from momlint.readers.formats.terraform.terragrunt_files import open_unit
from momlint.source.decoding import Text
from momlint.source.values import Invalid, Scalar

_HEREDOC = re.compile(r"(?s)\s*<<-?(\w+)\r?\n(?P<contents>.*\n)[ \t]*\1\s*")


def generated_providers(unit: str, run: RootEvaluation) -> dict[str, Body]:
    """Return the providers by their full name, such as ``aws.east``. One that cannot be read stays unconfigured."""
    generators: dict[tuple[str, ...], Body] = {}
    with suppress(Invalid):  # The inputs of a malformed unit are unknown too.
        generators = {body.block.labels: body for body in open_unit(unit, run).bodies("generate")}
    providers = {}
    for generator in generators.values():
        contents = generator.block.arguments.get("contents")
        if contents is None or generator.block.literal("disable") not in ("", "false"):
            continue
        for block in _blocks_in(contents.at):
            if block.type == "provider":
                name = ".".join(filter(None, (*block.labels, block.literal("alias"))))
                providers[name] = Body(block, generator.scope, name)
    return providers


def _blocks_in(heredoc: Scalar) -> list[HclBlock]:
    """Parse a here-document in place, so that its values keep their locations."""
    text = heredoc.source.text.text
    match = _HEREDOC.fullmatch(text, heredoc.start, heredoc.end)
    if match is None or "provider" not in match["contents"]:
        return []
    padding = re.sub(r"[^\r\n]", " ", text[: match.start("contents")])
    try:
        return parse(heredoc.source._replace(text=Text(padding + match["contents"]))).blocks
    except Invalid:
        return []  # It has template directives, so it is HCL only after Terragrunt has rendered it.
