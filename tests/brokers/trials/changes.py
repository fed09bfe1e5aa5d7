"""Runs trials of changes on real brokers, and prints a line for each series.

    python -m tests.brokers.trials.changes mosquitto:0-39 --jobs 4   # the random series with these seeds
    python -m tests.brokers.trials.changes nats:0-99 --dry           # only render them
    python -m tests.brokers.trials.changes series.yaml               # designs that `---` separates
    python -m tests.brokers.trials.changes named:kafka               # the changes that must be applied
    python -m tests.brokers.trials.changes starter:nats pair:nats    # upgrades of folders of release 0.11

Each series leaves its designs, its folders and the logs of its services in a folder below `--keep`.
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

from tests.brokers.trials.change_history import History, RenderError
from tests.brokers.trials.change_series import render_series
from tests.brokers.trials.change_trial import Outcome, run_series
from tests.brokers.trials.designs import expanded
from tests.brokers.trials.docker_trial import run_on_docker
from tests.brokers.trials.promises import NotProvedError

_SERIES = ("whole", "with a refusal", "failed", "crashed", "not run")


def _counts(name: str, options: argparse.Namespace) -> Counter[str]:
    """Try one series. Print the result, and return its counts."""
    history = History(Path(tempfile.mkdtemp(prefix=re.sub(r"\W+", "-", Path(name).stem) + "-", dir=options.keep)))
    try:
        render_series(history, name, starts=options.starts, most_servers=options.servers)
        outcome = Outcome(None, [])
        if options.docker:
            outcome = run_on_docker(history, most=options.most)
        elif not options.dry:
            outcome = run_series(history, seed=options.seed, most=options.most, interrupts=options.interrupt)
    except RenderError as error:
        outcome = Outcome(error.args[0], [])
    except NotProvedError as refusal:
        print(f"{name}: not run: {str(refusal).strip().splitlines()[:1]}; see {history.folder}", flush=True)
        return Counter(["not run"])
    refused = [change for change in history.changes if change.refusal]
    counts = Counter(changes=len(history.changes), applied=len(history.changes) - len(refused))
    counts["lossy"] = sum(change.allows_loss for change in history.changes if not change.refusal)
    for start in outcome.starts:
        counts.update(starts=1, waiting=start.waiting, exempt=start.exempt, repeats=start.repeats)
        counts.update(interruptions=start.interruptions)
    result = "with a refusal" if refused else "whole"
    line = f"{result}: {_sums(counts, options)}"
    if outcome.fault:
        result, line = "failed", f"{outcome.fault.kind} ({outcome.fault.stage}): {outcome.fault.detail}"
    if options.dry and result == "whole":
        shutil.rmtree(history.folder)
    else:
        line += f"; see {history.folder}"
    reasons = [f"  refused: {change.description}: {change.refusal.splitlines()[0]}" for change in refused]
    print(f"{name}: {line}", *reasons, sep="\n", flush=True)
    counts[result] = 1
    return counts


def _sums(counts: Counter[str], options: argparse.Namespace) -> str:
    text = "{applied} of {changes} changes applied, {lossy} with --allow-loss"
    if not options.dry:
        text += "; {starts} starts, {waiting} waiting messages arrived, {exempt} exempt, {repeats} repeats"
    if options.interrupt:
        text += ", {interruptions} kills of jobs"
    return text.format_map(counts)


def main() -> int:
    """Return 1 if a series breaks a promise, or its trial crashes."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("series", nargs="+")
    parser.add_argument("--dry", action="store_true", help="only render, and start no broker")
    parser.add_argument("--docker", action="store_true", help="use Docker, and also restart the containers")
    parser.add_argument("--interrupt", action="store_true", help="kill each job of a change several times")
    parser.add_argument("--most", type=int, help="the most failures, and links with an outage, after each change")
    parser.add_argument("--starts", type=int, default=3, help="the starts of a random series, after its first")
    parser.add_argument("--servers", type=int, default=0, help="the most servers of a random first design")
    parser.add_argument("--keep", type=Path, default=Path("build/trials"), help="the folder for files and logs")
    parser.add_argument("--jobs", type=int, default=1, help="the series that run at once")
    parser.add_argument("--seed", type=int, default=0, help="chooses among alike servers and links")
    parser.add_argument("--verbose", action="store_true", help="print each stage")
    options = parser.parse_args()
    if options.verbose:
        logging.basicConfig(format="%(asctime)s %(message)s", level=logging.INFO)
    options.keep.mkdir(parents=True, exist_ok=True)
    counts: Counter[str] = Counter()
    with ProcessPoolExecutor(options.jobs) as pool:
        trials = {pool.submit(_counts, name, options): name for given in options.series for name in expanded(given)}
        for trial in as_completed(trials):
            if error := trial.exception():
                print(f"{trials[trial]}: crashed:\n{''.join(traceback.format_exception(error))}", flush=True)
            counts.update(["crashed"] if error else trial.result())
    results = ", ".join(f"{counts[result]} {result}" for result in _SERIES)
    print(f"{len(trials)} series: {results}\n{_sums(counts, options)}")
    return int(bool(counts["failed"] or counts["crashed"]))


if __name__ == "__main__":
    sys.exit(main())
