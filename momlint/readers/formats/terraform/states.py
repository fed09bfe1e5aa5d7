"""Names the state of a root module, and the other states whose outputs it reads.

One root module can read another's outputs through ``terraform_remote_state`` or a Terragrunt ``dependency``. Both sides
compute an `ExchangeKey` from the backend's settings or from the folder, so that they can be matched later.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from momlint.base.read_cache import real_path
from momlint.readers.formats.resources import Attributes
from momlint.readers.formats.stack_outputs import ExchangeKey, Provided, ValueExchange
from momlint.readers.formats.terraform import MODULE_SUFFIXES, is_plan
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.evaluation import reference_name
from momlint.readers.formats.terraform.modules import Module
from momlint.readers.formats.terraform.parsing import HclBlock, parse
from momlint.readers.formats.terraform.resources import as_map, attribute_of
from momlint.readers.formats.terraform.terragrunt import UNIT, TerragruntFile, open_unit
from momlint.readers.formats.terraform.values import Unknown
from momlint.readers.formats.terraform.variables import ModuleEnvironment
from momlint.source.values import Invalid, folder_of

#: By backend, the settings that together identify a state. The last one must be stated.
_SETTINGS = {
    "azurerm": ("storage_account_name", "container_name", "key"),
    "consul": ("path",),
    "gcs": ("bucket", "prefix"),
    "http": ("address",),
    "s3": ("bucket", "key"),
}
_HOSTED = ("remote", "cloud")


def exchange_of(modules: Sequence[Module], environment: ModuleEnvironment) -> ValueExchange:
    """Return what the first of the `modules`, the root, exchanges with others. A plan already has the values."""
    if is_plan(environment.file):
        return ValueExchange()
    root = modules[0]
    unit = _unit(environment.file, root)
    exchange = ValueExchange(provides=[partial(_outputs, root, unit)], is_unit=unit is not None)
    exchange.finders.append(partial(_remote_states, modules))
    if unit is not None:
        exchange.finders.append(partial(_dependencies, unit))
    return exchange


def _unit(file: str, root: Module) -> TerragruntFile | None:
    try:
        return open_unit(file, root.run) if os.path.basename(file) == UNIT else None
    except Invalid:
        return None  # The inputs of a malformed unit are unknown, which is reported if a link depends on them.


def _outputs(root: Module, unit: TerragruntFile | None) -> Iterator[Provided]:
    """Yield a root module's outputs under each key by which another can read them: its folder and its state.

    The ``remote_state`` of a Terragrunt unit replaces the module's backend.
    """
    places = {block.labels[0]: block.at for block in root.declared.all("output")}
    outputs = Attributes(places, lambda name: attribute_of(root[name], places[name]))
    if not places:
        return
    yield ExchangeKey("folder", real_path(unit.run.folder if unit else root.declared.folder)), outputs
    yield from ((key, outputs) for key in _own_states(root, unit))


def state_of(root: Module, environment: ModuleEnvironment) -> str:
    """Return a text that identifies the remote state of a root module. It is empty if the files do not name one."""
    return "".join(map(repr, _own_states(root, _unit(environment.file, root))))


def _own_states(root: Module, unit: TerragruntFile | None) -> list[ExchangeKey]:
    keys = [
        _state_key(block.labels[0] if block.labels else block.type, Body(block, root.scope, ""), root)
        for block in _backends(root)
    ]
    if unit:
        for state in unit.bodies("remote_state"):
            keys = [_state_key(state.string("backend"), state.given("config"), root)]
    return [key for key in keys if key and key.kind == "state"]


def _backends(root: Module) -> Iterator[HclBlock]:
    malformed = {problem.file for problem in root.declared.problems}
    for file in root.declared.files:
        if file.endswith(MODULE_SUFFIXES) and file not in malformed:
            for settings in (block for block in root.run.files.parsed(file, parse).blocks if block.type == "terraform"):
                yield from (block for block in settings.blocks if block.type in ("backend", "cloud"))


def _remote_states(modules: Sequence[Module]) -> Iterator[tuple[str, ExchangeKey]]:
    """Yield the reference name and the state's key for each ``terraform_remote_state`` and ``tfe_outputs`` source."""
    for module in modules:
        for block in module.declared.all("data"):
            if block.labels[0] == "terraform_remote_state":
                for state in module.instances(block):
                    if key := _state_key(state.string("backend"), as_map(state.given("config")), modules[0]):
                        yield reference_name(f"{state.address}.outputs"), key
            elif block.labels[0] == "tfe_outputs":
                for state in module.instances(block):
                    key = ExchangeKey("state", f"{_text(state, 'organization')}/{_text(state, 'workspace')}")
                    for name in ("values", "nonsensitive_values"):
                        yield reference_name(f"{state.address}.{name}"), key


def _dependencies(unit: TerragruntFile) -> Iterator[tuple[str, ExchangeKey]]:
    for dependency in unit.bodies("dependency"):
        path = dependency.string("config_path")
        # A dependency gives outputs only if it has a valid path and a name, and does not set ``skip_outputs``.
        if path and "\0" not in path and dependency.block.labels and dependency.given("skip_outputs") in (None, False):
            folder = unit.path(path.removesuffix(UNIT) or ".")
            yield (
                reference_name(f"dependency.{dependency.block.labels[0]}.outputs"),
                ExchangeKey("folder", real_path(folder)),
            )


def _state_key(backend: str, settings: Any, root: Module) -> ExchangeKey | None:
    """Return the key of the state that a backend's settings select, or None if they leave it open."""
    if not isinstance(settings, Mapping):
        return None
    if backend == "local":
        path = _stated(settings, "path")
        is_known = isinstance(path, str) and "${" not in path and "\0" not in path
        return ExchangeKey("folder", real_path(folder_of(os.path.join(root.run.folder, path)))) if is_known else None
    if backend in _HOSTED:
        return _workspace_key(settings)
    if backend not in _SETTINGS or _stated(settings, _SETTINGS[backend][-1]) is None:
        return None
    return ExchangeKey("state", "/".join(_text(settings, name) for name in _SETTINGS[backend]))


def _workspace_key(settings: Mapping[str, Any]) -> ExchangeKey | None:
    workspaces = as_map(_stated(settings, "workspaces"))
    if not isinstance(workspaces, Mapping):
        return None
    organisation = _text(settings, "organization")
    if _stated(workspaces, "name") is not None:
        return ExchangeKey("state", f"{organisation}/{_text(workspaces, 'name')}")
    if _stated(workspaces, "prefix") is not None:
        return ExchangeKey("state", f"{organisation}/{_text(workspaces, 'prefix')}${{terraform.workspace}}")
    return None


def _stated(settings: Mapping[str, Any], name: str) -> Any:
    return settings.given(name) if isinstance(settings, Body) else settings.get(name)


def _text(settings: Mapping[str, Any], name: str) -> str:
    """Return a setting. One that is unknown, or that ``-backend-config`` must supply, is a placeholder."""
    value = _stated(settings, name)
    if isinstance(value, Unknown) and value.is_reference:
        return f"${{{value.name}}}"
    return str(value) if isinstance(value, str) else f"${{backend.{name}}}"
