"""Print momlint's verdict on each of several repository checkouts, as tab-separated values.

    python -m bench.accuracy.check_repositories CHECKOUT...

Each checkout is checked like ``momlint check .``, with both engines. Compare the output of two commits to see which
verdicts a change affects. ``bench/accuracy/public_repositories.tsv`` lists public repositories and their commits.
"""

from __future__ import annotations

import argparse
import contextlib
from pathlib import Path

import momlint
from momlint.findings import Severity

COLUMNS = ("checkout", "deployments", "brokers", "links", "unread places", "verdict", "errors and warnings")


def row(checkout: Path) -> tuple[object, ...]:
    """Check one folder and return its values for `COLUMNS`."""
    with contextlib.chdir(checkout):
        report = momlint.check(".")
    summary = report.summary
    verdict = report.verdict.status.value if summary.files else "no-input"
    codes = " ".join(sorted({finding.code for finding in report.findings if finding.severity is not Severity.NOTE}))
    return checkout.name, summary.deployments, summary.brokers, summary.links, len(report.proof.gaps), verdict, codes


def main() -> None:
    """Print one row for each checkout."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("checkouts", nargs="+", type=Path, metavar="CHECKOUT")
    checkouts = parser.parse_args().checkouts
    if missing := [str(checkout) for checkout in checkouts if not checkout.is_dir()]:
        parser.error(f"not a folder: {', '.join(missing)}")
    print(*COLUMNS, sep="\t")
    for checkout in checkouts:
        print(*row(checkout.resolve()), sep="\t", flush=True)


if __name__ == "__main__":
    main()
