"""Reproduce the five source documents: print each published result beside momlint's, and draw the plots.

docs/sources.md credits the documents and explains each difference. The exit code is 1 if a result differs without such
an explanation.
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from collections.abc import Sequence
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

from bench.papers.results import Result, Settings
from momlint.base.columns import aligned
from momlint.base.extras import install_advice

#: The title of each document, by the name of its module.
DOCUMENTS = {
    "thesis": "Jia: Resilient and Efficient Delivery over Message Oriented Middleware",
    "model_checking": "Jia et al.: Improved Reliability of Large Scale Publish/Subscribe based MOMs",
    "recovery": "Jia and Phillips: Fast and Reliable IP Recovery for Overlay Routing",
    "sesdad": "Faria, Vasconcelos and Mendes: SESDAD",
    "clients": "Delzanno: Towards the Automated Verification of Publish/Subscribe Networks",
}


def table(results: Sequence[Result]) -> str:
    """Format the results of one document."""
    rows = [(result.where, result.subject, result.published, result.computed, result.remark) for result in results]
    return "\n".join(aligned([("where", "result", "published", "momlint", ""), *rows]))


def main(arguments: Sequence[str] | None = None) -> int:
    """Reproduce the selected documents, and return the exit code."""
    parser = argparse.ArgumentParser(prog="python -m bench.papers", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"{', '.join(DOCUMENTS)}; by default all")
    parser.add_argument(
        "--plots", type=Path, default=Path("build/papers"), metavar="FOLDER", help="default: %(default)s"
    )
    parser.add_argument("--quick", action="store_true", help="use few seeds and only the small sizes")
    options = parser.parse_args(arguments)
    if unknown := [name for name in options.names if name not in DOCUMENTS]:
        parser.error(f"there is no document {unknown[0]}; choose from {', '.join(DOCUMENTS)}")
    if not (find_spec("simpy") and find_spec("matplotlib")):
        parser.error(f"the simulations need simpy and matplotlib; {install_advice('simulation')}")
    try:
        options.plots.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        parser.error(f"--plots: {options.plots}: {error.strerror}")
    settings = Settings(options.plots, options.quick)
    # Two documents may publish the same result, which counts once.
    distinct: set[tuple[str, str, str]] = set()
    for name in options.names or DOCUMENTS:
        print(f"## {DOCUMENTS[name]}\n", flush=True)
        results = [*import_module(f"bench.papers.{name}").reproduce(settings)]
        print(table(results), end="\n\n", flush=True)
        distinct.update((result.subject, result.published, result.outcome) for result in results)
    outcomes = Counter(sorted(outcome for _, _, outcome in distinct))
    print(f"Distinct results: {', '.join(f'{outcome} {count}' for outcome, count in outcomes.most_common())}.")
    print("docs/sources.md explains each term in brackets.")
    if settings.drawn:
        print(f"Plots in {settings.plots}: {', '.join(settings.drawn)}")
    return 1 if outcomes["UNEXPLAINED"] else 0


if __name__ == "__main__":
    sys.exit(main())
