"""Measures how the check of an AWS deployment grows with its resources, its filters and the values of one filter.

Usage: python -m bench.bench_aws [resources | filters | values]...

`resources` uses Terraform and CDK output. `filters` sends many rules into one topic with as many subscriptions, in
sound and faulty forms. Times are the CPU seconds of the faster of two runs.
"""

from __future__ import annotations

import gc
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

import momlint
from momlint.findings import Report
from momlint.readers.products.aws.filters.examples import forget_answers
from tests.readers.products.aws.deployments import Deployment, random_deployment
from tests.readers.products.aws.large_filters import FANS, LISTS, fan, long_list
from tests.support.repositories import write

RESOURCES, FILTERS, VALUES = (500, 5_000), (20, 200), (200, 2_000)
MAX_RATIO = 13
MAX_SECONDS_FOR_VALUES = 5
#: Each time is the fastest of this many runs.
RUNS = 2


def timed(deployment: Deployment, form: str = "terraform") -> tuple[float, Report]:
    """Return the CPU time of the check of a deployment, and its report."""
    times = []
    with tempfile.TemporaryDirectory() as folder:
        write(deployment.files(form), Path(folder))
        for _ in range(RUNS):
            # Neither the answers nor the garbage of an earlier check may count.
            forget_answers()
            gc.collect()
            start = time.process_time()
            report = momlint.check(folder, jobs=1, timeout=600)
            times.append(time.process_time() - start)
    return min(times), report


def resource_seconds(form: str, resources: int) -> tuple[int, float]:
    """Return the number of resources in a clean deployment of about this size, and the CPU time of its check."""
    sample = random_deployment(0, 1_000)[0]
    is_template = form in ("yaml", "cdk")
    deployment = random_deployment(0, resources * 1_000 // len(sample.template if is_template else sample.terraform))[0]
    seconds, report = timed(deployment, form)
    if report.findings:
        raise SystemExit(f"the deployment is not clean: {report.findings[0].message}")
    return len(deployment.template if is_template else deployment.terraform), seconds


def resources() -> bool:
    """Print a row for each format. Return whether all ratios are within the limit."""
    print("| Format | Resources | CPU seconds | Resources | CPU seconds | Ratio |\n|---|--:|--:|--:|--:|--:|")
    ratios = []
    for form in ("terraform", "cdk"):
        (few, short), (many, long) = (resource_seconds(form, size) for size in RESOURCES)
        ratios.append(long / short)
        print(f"| {form} | {few:,} | {short:.2f} | {many:,} | {long:.2f} | {ratios[-1]:.1f} |")
    return max(ratios) <= MAX_RATIO


def filters() -> bool:
    """Print a row for each kind of rules and subscriptions. Return whether all ratios are within the limit."""
    few, many = FILTERS
    print(f"| Filters | Findings | {few} of each | {many} of each | Ratio |\n|---|--:|--:|--:|--:|")
    ratios = []
    for kind in FANS:
        (short, _), (long, report) = (timed(fan(kind, size)) for size in FILTERS)
        ratios.append(long / short)
        print(f"| {kind} | {len(report.findings)} | {short:.2f} | {long:.2f} | {ratios[-1]:.1f} |")
    return max(ratios) <= MAX_RATIO


def long_lists() -> bool:
    """Print a row for each kind of value. Return whether all long patterns are within the limit."""
    few, many = VALUES
    print(f"| Values | Verdict | {few} values | {many:,} values | Ratio |\n|---|---|--:|--:|--:|")
    times = []
    for kind in LISTS:
        (short, _), (long, report) = (timed(long_list(kind, size)) for size in VALUES)
        times.append(long)
        print(f"| {kind} | {report.verdict.status} | {short:.2f} | {long:.2f} | {long / short:.1f} |")
    return max(times) <= MAX_SECONDS_FOR_VALUES


def main(names: Sequence[str]) -> int:
    """Print the tables that `names` select, or all of them. Return 1 if a result exceeds its limit."""
    tables = {"resources": resources, "filters": filters, "values": long_lists}
    if not tables.keys() >= set(names):
        raise SystemExit(__doc__)
    failures = 0
    for name in names or tables:
        if not tables[name]():
            failures += 1
        print()
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
