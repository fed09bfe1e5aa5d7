"""Instances of the modules that are not in the repository."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cached_property
from typing import Any

from momlint.readers.formats.resources import Resource
from momlint.readers.formats.terraform.blocks import HclBlock
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.evaluation import ExpressionScope, reference_name
from momlint.readers.formats.terraform.resources import resource_of
from momlint.readers.formats.terraform.values import NotKnown, Opaque


class RemoteModule(Opaque):
    """One instance. Each output is the reference ``ADDRESS.OUTPUT``. See `ResourceInstance` for the arguments."""

    def __init__(self, block: HclBlock, scope: ExpressionScope, module: tuple[str, ...], key: tuple[str, ...]) -> None:
        self.address = ".".join(("module", *module, block.labels[0], *key))
        self.name = "-".join((*module, block.labels[0], *key))
        self.block, self.uncertain = block, scope.premise.name
        self.inputs = Body(block, scope, self.address)
        self._local_address = ".".join(("module", block.labels[0], *key))

    def __getitem__(self, name: str) -> Any:
        run = self.inputs.scope.run
        # `--var` also accepts the address as the calling module writes it.
        override = run.overrides.get(reference_name(f"{self._local_address}.{name}"))
        return run.reference(f"{self.address}.{name}") if override is None else override

    def names(self) -> Iterable[str]:
        """Raise `NotKnown`, because only the module declares its outputs."""
        raise NotKnown(reference_name(self.address), is_operand=True)

    @cached_property
    def resource(self) -> Resource:
        """Return the call as a generic resource, whose attributes are its inputs."""
        return resource_of(self, "module", self.inputs)
