"""Builds the import graph of a package. Imports inside functions and for type checking count too."""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import networkx as nx


def import_graph(package: Path) -> nx.DiGraph[str]:
    """Build the import graph of a package. Nodes are full module names, and edges point to the imported module.

    ``from a import b`` counts as an import of ``a.b`` if that is a module, and of ``a`` otherwise.
    """
    files = {}
    for file in sorted(package.rglob("*.py")):
        name = ".".join(file.relative_to(package.parent).with_suffix("").parts)
        files[name.removesuffix(".__init__")] = file
    graph: nx.DiGraph[str] = nx.DiGraph()
    graph.add_nodes_from(files)
    for name, file in files.items():
        inside = name if file.name == "__init__.py" else name.rpartition(".")[0]
        for imported in _imported(ast.parse(file.read_bytes(), str(file)), inside):
            module = imported
            while module and module not in files:
                module = module.rpartition(".")[0]
            if module and module != name:
                graph.add_edge(name, module)
    return graph


def _imported(tree: ast.AST, package: str) -> Iterator[str]:
    """Yield the full name of everything that a module in `package` imports."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            above = package.split(".")[: len(package.split(".")) - node.level + 1] if node.level else []
            module = ".".join([*above, *([node.module] if node.module else [])])
            yield from (f"{module}.{alias.name}" for alias in node.names)


def by_folder(graph: nx.DiGraph[str], folder: str) -> nx.DiGraph[str]:
    """Return the import graph of the direct children of `folder`, with each subpackage as one node."""

    def unit(module: str) -> str | None:
        if module == folder:
            return "__init__"
        return module[len(folder) + 1 :].partition(".")[0] if module.startswith(f"{folder}.") else None

    units: nx.DiGraph[str] = nx.DiGraph()
    units.add_nodes_from(sorted(found for found in map(unit, graph) if found is not None))
    for importer, imported in graph.edges:
        importing_unit, imported_unit = unit(importer), unit(imported)
        if importing_unit is not None and imported_unit is not None and importing_unit != imported_unit:
            units.add_edge(importing_unit, imported_unit)
    return units


def cycles(graph: nx.DiGraph[str]) -> list[list[str]]:
    """Return each set of modules that form an import cycle."""
    return sorted(sorted(found) for found in nx.strongly_connected_components(graph) if len(found) > 1)


def folders(graph: nx.DiGraph[str]) -> list[str]:
    """Return the packages with more than one child, outermost first."""
    children = Counter(name.rpartition(".")[0] for name in graph)
    return sorted((name for name in graph if children[name] > 1), key=lambda name: (name.count("."), name))
