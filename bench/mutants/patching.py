"""Changes the code of imported modules in memory. No file changes, and no module is imported again."""

from __future__ import annotations
import __future__

import ast
import gc
import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator
from importlib import import_module
from pathlib import Path
from types import CodeType, FunctionType


class LoadedModule:
    """An imported module, with all its functions and methods."""

    def __init__(self, path: str) -> None:
        self.source = Path(path).read_text(encoding="utf-8")
        self.module = import_module(path.removesuffix(".py").replace("/", "."))
        self.functions: list[FunctionType] = []

    def mutate(self, source: str) -> None:
        """Make the module behave as if it had another source, which has the same top-level statements."""
        tree = ast.parse(source)
        self._replace_bodies(tree)
        for statement, old, new in zip(tree.body, _outlines(self.source), _outlines(source), strict=True):
            if old != new:
                self._execute(statement)

    def trace(self) -> set[int]:
        """Return a set, to which each statement of a function then adds its first line when it runs."""
        lines: set[int] = set()
        vars(self.module)["executed_lines"] = lines
        tree = ast.parse(self.source)
        for node in [*ast.walk(tree)]:
            if isinstance(node, ast.Module | ast.ClassDef):
                continue
            for _, block in ast.iter_fields(node):
                if isinstance(block, list) and block and isinstance(block[0], ast.stmt):
                    block[:] = _with_probes(block)
        self._replace_bodies(tree)
        return lines

    def _compile(self, tree: ast.Module) -> CodeType:
        return compile(tree, str(self.module.__file__), "exec", flags=__future__.annotations.compiler_flag)

    def _replace_bodies(self, tree: ast.Module) -> None:
        codes = {code.co_qualname: code for code in _nested(self._compile(tree))}
        for function in self.functions:
            function.__code__ = codes[function.__code__.co_qualname]

    def _execute(self, statement: ast.stmt) -> None:
        """Run a top-level statement again, and pass what it defines to the modules that imported the old value."""
        names = vars(self.module)
        before = dict(names)
        exec(self._compile(ast.Module([statement], [])), names)
        for name, old in before.items():
            if names[name] is old:
                continue
            for module_name, importer in sys.modules.items():
                if module_name.startswith(("momlint.", "tests.")) and vars(importer).get(name) is old:
                    setattr(importer, name, names[name])


def load(paths: Iterable[str]) -> dict[str, LoadedModule]:
    """Import some modules, and find their functions. The garbage collector also knows those behind a decorator."""
    modules = {path: LoadedModule(path) for path in paths}
    functions = defaultdict(list)
    gc.unfreeze()
    for value in gc.get_objects():
        # Lambdas and inner functions get their code from the statement that creates them.
        if type(value) is FunctionType and "<" not in value.__code__.co_qualname:
            functions[value.__code__.co_filename].append(value)
    gc.freeze()
    for loaded in modules.values():
        loaded.functions = functions[str(loaded.module.__file__)]
        if not loaded.functions:
            raise RuntimeError(f"found no function of {loaded.module.__name__}")
    return modules


def _nested(code: CodeType) -> Iterator[CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from _nested(constant)


def _outlines(source: str) -> list[str]:
    """Return each top-level statement without the bodies of its functions."""
    tree = ast.parse(source)
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef):
            node.body = []
    return [ast.dump(statement) for statement in tree.body]


def _with_probes(block: list[ast.stmt]) -> list[ast.stmt]:
    probed = []
    for statement in block:
        probed += [*ast.parse(f"executed_lines.add({statement.lineno})").body, statement]
    return probed
