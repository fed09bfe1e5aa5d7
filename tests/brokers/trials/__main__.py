"""Runs trials on real brokers, and prints a line for each design.

    python -m tests.brokers.trials topology.yaml             # a file
    python -m tests.brokers.trials starter:nats              # the file of `momlint init --product nats`
    python -m tests.brokers.trials mosquitto:0-59 --jobs 8   # the random designs with these seeds

Each trial leaves its design, its written files and the logs of its services in a folder below `--keep`.
"""

from __future__ import annotations

import argparse
import logging
import re
import shutil
import sys
import tempfile
import traceback
from collections import Counter
from concurrent.futures import ProcessPoolExecutor, as_completed
from pathlib import Path

from tests.brokers.trials.designs import drawn, expanded, shrunk_design, write_design, write_starter
from tests.brokers.trials.docker_project import DockerProject
from tests.brokers.trials.project import Project
from tests.brokers.trials.promises import NotProvedError
from tests.brokers.trials.trial import run_trial, write_files


def _outcome(name: str, options: argparse.Namespace) -> str:
    """Try one design. Print the result, and return its kind."""
    folder = Path(tempfile.mkdtemp(prefix=re.sub(r"\W+", "-", Path(name).stem) + "-", dir=options.keep))
    kind, _, argument = name.partition(":")
    if kind == "starter":
        design = write_starter(argument, folder)
    elif argument.isdigit():
        design = write_design(drawn(kind, int(argument)), folder)
    else:
        design = Path(name)
    try:
        written = options.written or folder / "written"
        printed = "" if options.written else write_files(design, written)
        command = printed if kind == "starter" else ""
        fault = run_trial(
            design,
            folder,
            written=written,
            command=command,
            seed=options.seed,
            most=options.most,
            every=options.every,
            project_kind=DockerProject if options.docker else Project,
        )
    except NotProvedError as refusal:
        print(f"{name}: not run: {str(refusal).strip().splitlines()[:1]}", flush=True)
        shutil.rmtree(folder)
        return "not run"
    if fault is None:
        print(f"{name}: works", flush=True)
        return "works"
    print(f"{name}: {fault.kind} ({fault.stage}): {fault.detail}; see {folder}", flush=True)
    if options.shrink:
        print(f"{name}: shrunk to {shrunk_design(design, fault.kind, folder)}", flush=True)
    return fault.kind


def main() -> int:
    """Return 1 if a design breaks a promise, or its trial crashes."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("designs", nargs="+")
    parser.add_argument("--docker", action="store_true", help="use Docker, and not the sandbox")
    parser.add_argument("--written", type=Path, help="run the files in this folder, instead of writing them")
    parser.add_argument("--keep", type=Path, default=Path("build/trials"), help="the folder for files and logs")
    parser.add_argument("--jobs", type=int, default=1, help="the trials that run at once")
    parser.add_argument("--seed", type=int, default=0, help="chooses among alike servers and links")
    parser.add_argument("--every", action="store_true", help="let each server fail, and not one of each kind")
    parser.add_argument("--most", type=int, help="the most failures, and the most links with an outage")
    parser.add_argument("--shrink", action="store_true", help="remove keys from a failing design while it fails")
    parser.add_argument("--verbose", action="store_true", help="print each stage")
    options = parser.parse_args()
    if options.verbose:
        logging.basicConfig(format="%(asctime)s %(message)s", level=logging.INFO)
    options.keep.mkdir(parents=True, exist_ok=True)
    names = [name for given in options.designs for name in expanded(given)]
    with ProcessPoolExecutor(options.jobs) as pool:
        trials = {pool.submit(_outcome, name, options): name for name in names}
        outcomes: Counter[str] = Counter()
        for trial in as_completed(trials):
            if error := trial.exception():
                print(f"{trials[trial]}: crashed:\n{''.join(traceback.format_exception(error))}", flush=True)
            outcomes["crashed" if error else trial.result()] += 1
    print(", ".join(f"{count} {kind}" for kind, count in outcomes.most_common()))
    return int(bool(outcomes.keys() - {"works", "not run"}))


if __name__ == "__main__":
    sys.exit(main())
