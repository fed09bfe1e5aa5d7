"""Reports the blocks and arguments that can reach a broker and that no allow-list accepts."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping

from momlint.findings import Problem
from momlint.readers.formats.allow_lists import AllowList, allow_lists, not_read
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.declarations import Declarations
from momlint.readers.formats.terraform.parsing import HclBlock


def in_module(module: Declarations, types: Iterable[str]) -> Iterator[Problem]:
    """Report the top-level blocks of a module. `types` are the prefixes of the resource types that have a reader."""
    removable = re.compile(rf"(?:^|\.)(?:{'|'.join(types)})\w*\.|^(?:\.?module\.[\w-]+)+$")
    for block in module.others:
        # OpenTofu keeps the object by default.
        is_kept = not any(inner.type == "lifecycle" and inner.literal("destroy") == "true" for inner in block.blocks)
        if block.type != "removed" or (removable.search(block.literal("from")) and is_kept):
            yield not_read(block.at, block.type)


def in_call(call: HclBlock, called: Declarations) -> Iterator[Problem]:
    """Report the arguments of a module call that are neither meta-arguments nor variables."""
    for name in allow_lists("terraform")["module"].gaps(call.names()):
        if ("variable", name) not in called.blocks:
            yield not_read(call.name_at(name), name)
    yield from in_lifecycle(call)


def in_lifecycle(owner: HclBlock) -> Iterator[Problem]:
    """Report the keys in the ``lifecycle`` block of a resource or module call."""
    for block in (block for block in owner.blocks if block.type == "lifecycle"):
        yield from (
            not_read(block.name_at(name), name) for name in allow_lists("terraform")["lifecycle"].gaps(block.names())
        )


def in_body(body: Body, section: str, lists: Mapping[str, AllowList], meta: str = "") -> Iterator[Problem]:
    """Report the arguments of a resource or provider, if `lists` has its `section`. The section `meta` adds to it."""
    names = lists[section].gaps(body) if section in lists else []
    if meta:
        names = allow_lists("terraform")[meta].gaps(names)
    for name in names:
        yield not_read(body.block.name_at(name), name)
    for name in body:
        if f"{section}.{name}" in lists:
            for inner in body.blocks(name):
                yield from in_body(inner, f"{section}.{name}", lists)
