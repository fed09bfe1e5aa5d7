"""Keeps moved modules and renamed definitions importable under their old names, with a `DeprecationWarning`.

An old name gives the same module object as the new name. Every run imports this module, so it imports only `sys` and
the tables until an old name is used.
"""

import sys

from momlint.compat.old_definitions import RENAMED_IN
from momlint.compat.old_modules import MOVED_MODULES, RENAMED

# Importing this from `typing` would slow down `momlint --version`.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Sequence
    from importlib.machinery import ModuleSpec
    from types import ModuleType
    from typing import Any


def current_name(old_name: str) -> str | None:
    """Return the current name of a moved module, or None if no entry covers `old_name`."""
    prefix = old_name
    while prefix:
        if prefix in MOVED_MODULES:
            next_name = MOVED_MODULES[prefix] + old_name[len(prefix) :]
            return current_name(next_name) or next_name
        prefix = prefix.rpartition(".")[0]
    return None


class _MovedImporter:
    """A meta path finder and loader for old module names."""

    def find_spec(self, name: str, path: "Sequence[str] | None" = None, target: object = None) -> "ModuleSpec | None":
        """Return a spec if `name` is the old name of an existing module, or if the module has renamed definitions."""
        if name in RENAMED_IN:
            return _spec_with_old_definitions(name, path)
        new_name = current_name(name)
        if new_name is None:
            return None
        from importlib.util import find_spec, spec_from_loader

        return spec_from_loader(name, self) if find_spec(new_name) else None  # type: ignore[arg-type]

    def create_module(self, spec: "ModuleSpec") -> None:
        """Let Python create a placeholder module."""

    def exec_module(self, placeholder: "ModuleType") -> None:
        """Warn, and replace the placeholder with the module under its current name."""
        import warnings
        from importlib import import_module

        old_name = placeholder.__name__
        new_name = current_name(old_name)
        assert new_name is not None
        warnings.warn(f"{old_name} has moved to {new_name}", DeprecationWarning, stacklevel=2)
        module = import_module(new_name)
        _resolve_old_attributes(module, old_name)
        sys.modules[old_name] = module


def _spec_with_old_definitions(name: str, path: "Sequence[str] | None") -> "ModuleSpec | None":
    from importlib.machinery import PathFinder

    spec = PathFinder.find_spec(name, path)
    if spec is not None:
        spec.loader = _RenamingLoader(spec.loader)  # type: ignore[assignment]
    return spec


class _RenamingLoader:
    """Loads a module with its usual loader, and then makes it resolve the old names of its definitions."""

    def __init__(self, loader: "Any") -> None:
        self._loader = loader

    def __getattr__(self, name: str) -> object:
        return getattr(self._loader, name)

    def exec_module(self, module: "ModuleType") -> None:
        """Run the module, and give it a ``__getattr__`` for its old names."""
        assert module.__spec__ is not None
        module.__loader__ = module.__spec__.loader = self._loader
        self._loader.exec_module(module)
        namespace = vars(module)
        fallback = namespace.get("__getattr__")
        new_names = RENAMED_IN[module.__name__]

        def old_definition(name: str) -> object:
            if name in new_names:
                import warnings

                warning = f"{module.__name__}.{name} has moved to {module.__name__}.{new_names[name]}"
                warnings.warn(warning, DeprecationWarning, stacklevel=2)
                return getattr(module, new_names[name])
            if fallback is not None:
                return fallback(name)
            raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

        namespace["__getattr__"] = old_definition


def _resolve_old_attributes(module: "ModuleType", old_name: str) -> None:
    """Make `module` resolve the old names of its definitions and submodules."""
    from importlib import import_module

    namespace = vars(module)
    fallback = namespace.get("__getattr__")

    def old_attribute(name: str) -> object:
        next_name = RENAMED.get(name, "")
        next_name = RENAMED_IN.get(module.__name__, {}).get(next_name, next_name)
        if next_name in namespace:
            return namespace[next_name]
        # `from package import submodule` searches under the package's current name, which the table does not list.
        if current_name(f"{old_name}.{name}") != f"{module.__name__}.{name}":
            return import_module(f"{old_name}.{name}")
        if fallback is not None:
            return fallback(name)
        raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

    namespace["__getattr__"] = old_attribute


def install() -> None:
    """Make the old names importable."""
    # The importer must come first. Otherwise Python loads the submodules of a moved package a second time.
    if not any(isinstance(finder, _MovedImporter) for finder in sys.meta_path):
        sys.meta_path.insert(0, _MovedImporter())
