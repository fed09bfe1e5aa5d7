"""Loads the sample scripts, and evaluates them."""

from __future__ import annotations

from pathlib import Path

from momlint.base.access import Access
from momlint.readers.formats.scripts.projects import run_script
from momlint.readers.inputs.packagings import known_products
from momlint.source.decoding import Text
from momlint.source.values import PackagingFile, Scalar

CASES = Path(__file__).with_name("shell_cases.txt").read_text().split("---\n")
PRELUDE = "#!/bin/bash\nshow() { printf '<%s>' \"$@\"; echo; }\n"


def evaluate(script):
    Path("case.sh").write_text(script)
    return run_script(Scalar("", PackagingFile("case.sh", Text(script), ".")), Access("."), {}, known_products())
