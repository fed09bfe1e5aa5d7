"""Lists the instances of the stores in a root module, each under its full address."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any

from momlint.deployments.changes.effects.addresses import AddressStep, Steps, address_of, without_keys
from momlint.deployments.changes.effects.records import (
    FieldValue,
    ManagedObject,
    ManagedObjects,
    Protection,
    Unread,
    location_of,
)
from momlint.deployments.changes.effects.table import kinds
from momlint.deployments.changes.effects.terraform.fields import FieldReader
from momlint.deployments.changes.effects.terraform.sqs_module import is_sqs_module, queues_of
from momlint.deployments.changes.effects.terraform.statements import lifecycle_setting
from momlint.deployments.changes.effects.terraform.suppliers import SupplierSearch
from momlint.readers.formats.conditions import digest
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.modules import Module, RemoteModule
from momlint.readers.formats.terraform.parsing import HclBlock
from momlint.readers.formats.terraform.resources import ResourceInstance
from momlint.readers.formats.terraform.values import Unknown
from momlint.readers.formats.terraform.variables import ModuleEnvironment


class InstanceReader:
    """Adds the stores of one environment to `result`. It enters only the calls in `store_modules`."""

    def __init__(
        self, scope: str, result: ManagedObjects, environment: ModuleEnvironment, store_modules: Mapping[str, str]
    ) -> None:
        self._scope, self._result, self._environment, self._store_modules = scope, result, environment, store_modules

    def read(self, module: Module, path: Steps = (), call: HclBlock | None = None) -> None:
        """Read one instance of a module. `call` is the block of the root module that leads to it."""
        for block in module.declared.all("resource"):
            if block.labels[0] in kinds():
                for steps, instance in self._instances(module, block, (*path, AddressStep(".".join(block.labels)))):
                    self._add_resource(module, instance, steps, call)
        for block in module.declared.all("module"):
            called = (*path, AddressStep(f"module.{block.labels[0]}"))
            if without_keys(address_of(called)) not in self._store_modules:
                continue
            if module.source_of(block):
                for steps, instance in self._instances(module, block, called):
                    self.read(instance, steps, call or block)
            elif is_sqs_module(block):
                for steps, instance in self._instances(module, block, called):
                    self._add_queues(module, instance, steps, call)
            else:
                self._add_unread(module, block, called)

    def _instances(self, module: Module, block: HclBlock, steps: Steps) -> Iterator[tuple[Steps, Any]]:
        expansion = module.expansion(block)
        if isinstance(expansion, Unknown):
            self._add_unread(module, block, steps)
        elif isinstance(expansion, list | dict):
            keyed = expansion if isinstance(expansion, dict) else dict(enumerate(expansion))
            for key, instance in keyed.items():
                yield (*steps[:-1], steps[-1]._replace(key=json.dumps(key, ensure_ascii=False))), instance
        elif expansion is not None:
            yield steps, expansion

    def _add_unread(self, module: Module, block: HclBlock, steps: Steps) -> None:
        address = address_of(steps)
        parts = [supplier.digest for supplier in self._search(module, block, steps).of_block()]
        parts.append(self._store_modules.get(without_keys(address), ""))
        self._result.unread.append(Unread(self._scope, address, location_of(block.at), digest("".join(parts))))

    def _add_resource(self, module: Module, instance: ResourceInstance, steps: Steps, call: HclBlock | None) -> None:
        kind = kinds()[instance.type]
        reader = FieldReader(self._search(module, instance.block, steps), kind.documents)
        fields = reader.read(instance, [*instance.names()])
        self._add(reader, steps, fields, module.provider_of(instance)[1], call)

    def _add_queues(self, module: Module, remote: RemoteModule, steps: Steps, call: HclBlock | None) -> None:
        reader = FieldReader(self._search(module, remote.block, steps), documents=())
        queues = queues_of(reader.read(remote.inputs, [*remote.inputs.names()]))
        if queues is None:
            self._add_unread(module, remote.block, steps)
            return
        for step, fields in queues.items():
            self._add(reader, (*steps, step), fields, module.provider_passed(remote.inputs, "aws")[1], call)

    def _search(self, module: Module, block: HclBlock, steps: Steps) -> SupplierSearch:
        return SupplierSearch(module, block, self._environment, [step.key.strip('"') for step in steps if step.key])

    def _add(
        self,
        reader: FieldReader,
        steps: Steps,
        fields: Mapping[str, FieldValue],
        provider: Body | None,
        call: HclBlock | None,
    ) -> None:
        type_, block = steps[-1].block.partition(".")[0], reader.search.block
        kind = kinds()[type_]
        name = fields[kind.name_field].value if kind.name_field in fields else None
        if name and not re.fullmatch(kind.valid_name, name):
            return  # The broker has refused to create it.

        settings = {} if provider is None else reader.read(provider, kind.connection, "provider.")
        connection = [*settings.values()]
        connection.append(fields.get(kind.namespace, FieldValue(kind.defaults.get(kind.namespace, ""))))
        is_retained = lifecycle_setting(block, "destroy") == "false"
        managed = ManagedObject(
            kind=type_,
            scope=self._scope,
            address=address_of(steps),
            name=name,
            at=location_of(block.at),
            fields={**fields, **settings},
            # A URL may hold a password.
            broker=digest(repr(sorted(value.value or value.written for value in connection))),
            protections=frozenset([Protection.RETAINED] if is_retained else []),
            ignored_fields=frozenset(_ignored_fields(block)),
            traits=frozenset({"triggered"} if _has_trigger(block) else ()),
            called_at=location_of(call.at) if call else None,
            deployed_by=self._environment.file or reader.search.module.run.folder,
        )
        self._result.objects.append(managed)


def _has_trigger(block: HclBlock) -> bool:
    return any(inner.type == "lifecycle" and "replace_triggered_by" in inner.arguments for inner in block.blocks)


def _ignored_fields(block: HclBlock) -> Iterator[str]:
    """Yield the fields in ``ignore_changes``. ``settings[0].arguments["x"]`` becomes ``settings.arguments.x``."""
    for inner in block.blocks:
        if inner.type == "lifecycle" and "ignore_changes" in inner.arguments:
            listed = inner.arguments["ignore_changes"].expression
            if listed.kind != "tuple":
                yield "*"
                continue
            for item in listed.operands:
                yield ".".join(word for word in re.findall(r"[\w*-]+", item.at.value) if not word.isdigit())
