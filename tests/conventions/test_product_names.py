"""Product code stays in the product's folder. Import contracts cannot see the modules that strings name."""

from __future__ import annotations

import ast
from pathlib import Path

import pytest

from momlint.model.facts.clients import CLIENT_PROTOCOLS
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.facts.syntaxes import SYNTAXES
from momlint.readers.products.registry import MANAGED_SERVICES, PRODUCTS
from tests.support.paths import CHECKOUT

SOURCE = CHECKOUT / "momlint"
#: The products, the topic syntaxes and the protocols of clients.
NAMES = {*PRODUCTS, *MANAGED_SERVICES, *FORWARDING, *SYNTAXES, *CLIENT_PROTOCOLS}
MAX_COMPARISONS = 7


def code_of(file: Path) -> str:
    """Return a module without its comments and docstrings, which may give a product as an example."""
    tree = ast.parse(file.read_text(encoding="utf-8"))
    for node in ast.walk(tree):
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
            node.value.value = ""
    return ast.unparse(tree)


def files_with(word: str, folder: Path) -> list[str]:
    files = (file for file in folder.rglob("*.py") if word in file.read_text(encoding="utf-8").lower())
    files = (file for file in files if word in code_of(file).lower())
    return sorted(file.relative_to(SOURCE).as_posix() for file in files)


def lines_that_compare_names(code: str) -> list[int]:
    """Return the line of each comparison and each `case` that has one of `NAMES`, alone or in a collection."""
    lines = []
    for node in ast.walk(ast.parse(code)):
        if isinstance(node, ast.Compare):
            operands = [node.left, *node.comparators]
        elif isinstance(node, ast.MatchValue):
            operands = [node.value]
        else:
            continue
        for operand in tuple(operands):
            if isinstance(operand, ast.Tuple | ast.List | ast.Set):
                operands += operand.elts
        if any(isinstance(operand, ast.Constant) and operand.value in NAMES for operand in operands):
            lines.append(node.lineno)
    return lines


def is_shared(file: Path) -> bool:
    """Return whether a module is outside `readers/`, and has no word of `NAMES` in its path."""
    path = file.relative_to(SOURCE).with_suffix("")
    words = {word for part in path.parts for word in part.split("_")}
    return path.parts[0] != "readers" and words.isdisjoint(NAMES)


@pytest.mark.parametrize(
    ("code", "lines"),
    [
        ('product == "nats"', [1]),
        ('syntax not in (None, "kafka")', [1]),
        ('"rabbitmq" in kinds', [1]),
        ('match kind:\n    case "emqx": pass', [2]),
        ('kind == "gateway"', []),
        ('FORWARDING["nats"].returns is False', []),
    ],
)
def test_comparisons_with_names_are_found(code: str, lines: list[int]) -> None:
    assert lines_that_compare_names(code) == lines


def test_shared_code_asks_for_facts_and_not_for_names() -> None:
    """See "State the facts of a product" in docs/contributing/recipes.md."""
    comparisons = []
    for file in filter(is_shared, sorted(SOURCE.rglob("*.py"))):
        code = file.read_text(encoding="utf-8")
        if any(f'"{name}"' in code for name in NAMES):
            comparisons += [f"{file.relative_to(SOURCE)}:{line}" for line in lines_that_compare_names(code)]
    assert len(comparisons) <= MAX_COMPARISONS, comparisons


def test_formats_name_no_module_of_a_product() -> None:
    assert files_with("momlint.readers.products", SOURCE / "readers" / "formats") == []


@pytest.mark.slow
def test_few_files_outside_its_folder_name_rabbitmq() -> None:
    files = files_with("rabbit", SOURCE)
    outside = [file for file in files if "rabbitmq" not in file]
    assert len(outside) < len(files)
    # A topology file can name the product, so its facts, settings, comparison and wording are among these.
    assert len(outside) <= 24, outside
    assert [file for file in outside if file.startswith(("readers/formats/", "readers/inputs/"))] == []
