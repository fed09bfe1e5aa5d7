"""Compare momlint's verdict with real brokers after one random edit of a working deployment.

`observe` runs only the brokers, and appends each deployment and what arrived to a JSON Lines file. It skips the seeds
that the file already has. `compare` runs only momlint on such a file. It exits with 1 if it finds a false alarm, or a
false proof outside a named assumption. `run` does both for a deployment that you wrote.

`spring` and `dotnet` edit a client. For them, `compare` exits with 1 for a false error or a client that disappears.
Both need namespaces and `docker-compose`, and `dotnet` also needs the .NET 8 SDK with ASP.NET Core.
`kubernetes` edits manifests, and runs a control plane instead of brokers. It needs etcd and kubernetes-server.
"""

from __future__ import annotations

import argparse
import importlib
import sys
from collections import Counter
from pathlib import Path

from tests.brokers.edits.client_comparison import ClientResult, client_results
from tests.brokers.edits.client_container import CLIENT
from tests.brokers.edits.comparison import FAULTS, Result, alarms, check, classify, describe, exits_with_1
from tests.brokers.edits.kubernetes import EDITED
from tests.brokers.edits.kubernetes_comparison import (
    MANIFEST_AGREEMENTS,
    MANIFEST_FAULTS,
    ManifestResult,
    manifest_result,
)
from tests.brokers.edits.records import Deployment, append_record, read_records

_PRODUCTS = ("artemis", "dotnet", "kafka", "kubernetes", "mosquitto", "nats", "rabbitmq", "spring")
_DISAGREEMENTS = FAULTS | {Result.ASSUMED}
_AGREEMENTS = frozenset({Result.AGREED_ARRIVED, Result.AGREED_LOST})


def observe(product: str, seeds: list[int], output: Path, patience: float, *, again: bool) -> int:
    """Run real brokers for each seed, and append the records to `output`."""
    module = importlib.import_module(f"tests.brokers.edits.{product}")
    known = {deployment.seed for deployment, _ in read_records(output)} if output.exists() and not again else set()
    deployments = [module.deployment(seed) for seed in seeds if seed not in known]
    for deployment, observation in zip(deployments, module.observe(deployments, patience), strict=True):
        append_record(output, deployment, observation)
    print(f"observed {len(deployments)} deployments")
    return 0


def compare(records: Path, seeds: list[int] | None, *, verbose: bool) -> int:
    """Print each disagreement and the number of each result."""
    if any(f"{CLIENT}/Dockerfile" in deployment.files for deployment, _ in read_records(records)):
        return compare_clients(records, seeds, verbose=verbose)
    if any(EDITED in deployment.files for deployment, _ in read_records(records)):
        return compare_manifests(records, seeds, verbose=verbose)
    counts: Counter[Result] = Counter()
    exits: Counter[tuple[str, bool]] = Counter()
    for deployment, observation in read_records(records):
        if seeds is not None and deployment.seed not in seeds:
            continue
        report = check(deployment)
        result = classify(report, observation)
        counts[result] += 1
        exits[observation.outcome, exits_with_1(report)] += 1
        if result in _DISAGREEMENTS or (verbose and result not in _AGREEMENTS):
            print(f"{result}: {describe(deployment, observation, report)}\n")
    for result in Result:
        print(f"{counts[result]:5} {result}")
    print(f"{counts.total():5} edits")
    for outcome in sorted({outcome for outcome, _ in exits}):
        print(f"exit 1 for {exits[outcome, True]} of {exits[outcome, True] + exits[outcome, False]}: {outcome}")
    return int(any(counts[result] for result in FAULTS))


def compare_clients(records: Path, seeds: list[int] | None, *, verbose: bool) -> int:
    """Print a line for each disagreement about an edited client, and the number of each result."""
    counts: Counter[ClientResult] = Counter()
    for deployment, observation in read_records(records):
        if seeds is not None and deployment.seed not in seeds:
            continue
        report = check(deployment)
        codes = " ".join(finding.code for finding in alarms(report)) or report.verdict.status
        evidence = f"momlint: {codes}; client: {' '.join(observation.log)[:160]}"
        for result in client_results(report, observation):
            counts[result] += 1
            if verbose or result not in {ClientResult.QUIET, ClientResult.CAUGHT}:
                print(f"{result}: seed {deployment.seed} ({deployment.base}): {deployment.edit} [{evidence}]")
    for result in ClientResult:
        print(f"{counts[result]:5} {result}")
    caught = counts[ClientResult.CAUGHT]
    if breaking := caught + counts[ClientResult.MISSED]:
        print(f"an error or warning for {caught} of {breaking} breaking edits ({caught / breaking:.0%})")
    return int(counts[ClientResult.FALSE_ERROR] + counts[ClientResult.DISAPPEARED] > 0)


def compare_manifests(records: Path, seeds: list[int] | None, *, verbose: bool) -> int:
    """Print a line for each disagreement with the control plane, and the number of each result."""
    counts: Counter[ManifestResult] = Counter()
    for deployment, observation in read_records(records):
        if seeds is None or deployment.seed in seeds:
            report = check(deployment)
            result = manifest_result(deployment, observation, report)
            counts[result] += 1
            if verbose or result not in MANIFEST_AGREEMENTS:
                found = next((f"{finding.code} {finding.message}" for finding in alarms(report)), report.verdict.status)
                evidence = f"momlint: {found}; Kubernetes: {' '.join(observation.log)[:200]}"
                print(f"{result}: seed {deployment.seed} ({deployment.base}): {deployment.edit} [{evidence}]")
    for result in ManifestResult:
        print(f"{counts[result]:5} {result}")
    return int(any(counts[result] for result in MANIFEST_FAULTS))


def run(product: str, folder: Path) -> int:
    """Print what momlint and real brokers make of a folder with a ``compose.yaml``."""
    files = {path.relative_to(folder).as_posix(): path.read_text() for path in folder.rglob("*") if path.is_file()}
    deployment = Deployment(0, folder.name, "no edit", files)
    (observation,) = importlib.import_module(f"tests.brokers.edits.{product}").observe([deployment])
    print(f"{observation.outcome}: {describe(deployment, observation, check(deployment))}")
    return 0


def export(records: Path, seed: int, folder: Path) -> int:
    """Write the files of one recorded deployment to `folder`."""
    deployments = {deployment.seed: deployment for deployment, _ in read_records(records)}
    deployments[seed].write(folder)
    return 0


def _seeds(text: str) -> list[int]:
    seeds: list[int] = []
    for part in text.split(","):
        first, _, end = part.partition(":")
        seeds += range(int(first), int(end) if end else int(first) + 1)
    return seeds


def main() -> int:
    """Run the step that the command line names."""
    parser = argparse.ArgumentParser(description=__doc__)
    steps = parser.add_subparsers(dest="step", required=True)
    observing = steps.add_parser("observe", help="run real brokers")
    observing.add_argument("product", choices=_PRODUCTS)
    observing.add_argument("--seeds", type=_seeds, required=True, help="such as 0:200 (without 200) or 3,17")
    observing.add_argument("--output", type=Path, required=True)
    observing.add_argument("--patience", type=float, default=1.0, help="multiplies the wait for a message")
    observing.add_argument("--again", action="store_true", help="replace the records of these seeds")
    comparing = steps.add_parser("compare", help="run momlint on the records")
    comparing.add_argument("records", type=Path)
    comparing.add_argument("--seeds", type=_seeds)
    comparing.add_argument("--verbose", action="store_true", help="also print the edits without a verdict")
    exporting = steps.add_parser("export", help="write the files of one record")
    exporting.add_argument("records", type=Path)
    exporting.add_argument("seed", type=int)
    exporting.add_argument("folder", type=Path)
    running = steps.add_parser("run", help="run real brokers and momlint on a folder")
    running.add_argument("product", choices=_PRODUCTS)
    running.add_argument("folder", type=Path)
    options = parser.parse_args()
    if options.step == "run":
        return run(options.product, options.folder)
    if options.step == "observe":
        return observe(options.product, options.seeds, options.output, options.patience, again=options.again)
    if options.step == "compare":
        return compare(options.records, options.seeds, verbose=options.verbose)
    return export(options.records, options.seed, options.folder)


if __name__ == "__main__":
    sys.exit(main())
