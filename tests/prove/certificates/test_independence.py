"""Test that the certificate checker stays small and independent."""

from __future__ import annotations

import ast
import io
import subprocess
import sys
import tokenize
from pathlib import Path

import pytest

from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

FOLDER = CHECKOUT / "momlint" / "prove" / "certificates" / "routed"
PACKAGE = "momlint.prove.certificates.routed"
CHECKER = ("costs", "form", "inputs")


@pytest.mark.slow
def test_the_checker_loads_few_modules() -> None:
    """In a fresh interpreter, the checker loads only its own modules and numpy."""
    code = """
import sys
before = set(sys.modules)
import momlint.prove.certificates.routed.costs
loaded = {name for name in set(sys.modules) - before}
print(sorted(name for name in loaded if name.partition(".")[0] == "momlint"))
print(sorted({name.partition(".")[0] for name in loaded} - set(sys.stdlib_module_names) - {"momlint", "numpy"}))
"""
    done = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, check=True, timeout=HANG_SECONDS
    )
    momlint, others = done.stdout.splitlines()
    assert ast.literal_eval(momlint) == [
        "momlint",
        "momlint.prove",
        "momlint.prove.certificates",
        PACKAGE,
        *(f"{PACKAGE}.{name}" for name in CHECKER),
        "momlint.version",
    ]
    assert [name for name in ast.literal_eval(others) if not name.startswith("_")] == []


@pytest.mark.slow
def test_the_checker_imports_only_allowed_modules() -> None:
    """Imports inside functions count. Type-checking imports do not."""
    for name in CHECKER:
        tree = ast.parse((FOLDER / f"{name}.py").read_text(encoding="utf-8"))
        for_types = {
            inner
            for node in ast.walk(tree)
            if isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING"
            for inner in ast.walk(node)
        }
        for node in ast.walk(tree):
            if node in for_types or not isinstance(node, ast.Import | ast.ImportFrom):
                continue
            modules = [node.module] if isinstance(node, ast.ImportFrom) else [alias.name for alias in node.names]
            for module in modules:
                assert module is not None
                allowed = {*sys.stdlib_module_names, "numpy"}
                assert module.partition(".")[0] in allowed or module in {f"{PACKAGE}.form", f"{PACKAGE}.inputs"}, (
                    name,
                    module,
                )
                assert "importlib" not in module


@pytest.mark.slow
def test_verifying_a_file_computes_no_path(tmp_path: Path) -> None:
    """For a topology without a table file, ``momlint verify`` loads no engine, planner or overlay."""
    topology = tmp_path / "estate.yaml"
    topology.write_text("momlint: 1\nbrokers: {1: , 2: }\nlinks: [{between: [1, 2]}]\nfailures: {colours: {1: []}}\n")
    certificate = str(tmp_path / "x.cert")
    check = [sys.executable, "-m", "momlint", "check", "-q", "--certificate", certificate, str(topology)]
    subprocess.run(check, check=True, timeout=HANG_SECONDS)
    code = f"""
import sys
from momlint.cli import main
assert main(["verify", {certificate!r}]) == 0
print([name for name in sys.modules if name.startswith((
    "momlint.prove.routed", "momlint.solvers.routed", "momlint.rules.routed", "momlint.model.routed",
    "momlint.prove.certificates.routed.making", "rustworkx", "networkx", "z3", "pysmt"))])
"""
    done = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, check=True, timeout=HANG_SECONDS
    )
    assert done.stdout.splitlines()[-1] == "[]"


def lines_of_code(path: Path) -> int:
    """Count the lines of a file, excluding blank lines, comments and docstrings."""
    text = path.read_text(encoding="utf-8")
    documented = (ast.Module, ast.ClassDef, ast.FunctionDef)
    docstrings = {
        line
        for node in ast.walk(ast.parse(text))
        if isinstance(node, documented) and ast.get_docstring(node) is not None
        for line in range(node.body[0].lineno, (node.body[0].end_lineno or 0) + 1)
    }
    idle = {tokenize.COMMENT, tokenize.NL, tokenize.NEWLINE, tokenize.INDENT, tokenize.DEDENT, tokenize.ENDMARKER}
    code = {
        line
        for token in tokenize.generate_tokens(io.StringIO(text).readline)
        if token.type not in idle
        for line in range(token.start[0], token.end[0] + 1)
    }
    return len(code - docstrings)


def test_the_checker_is_short() -> None:
    assert lines_of_code(FOLDER / "costs.py") < 90
