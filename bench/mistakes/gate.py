"""Makes seeded changes to proved estates, checks each with `--base`, and scores the exit code and the report.

    python -m bench.mistakes.gate [--count 300] [--seed 1] [--held-out] [--estate NAME]
                                  [--group NAME] [--kind NAME] [--promises] [--doubt KIND] [--show]
    python -m bench.mistakes.gate --write CHANGE FOLDER [--seed 1]
    python -m bench.mistakes.gate --validate [--held-out] [--estate NAME]

`bench/README.md` has the method.

- `--held-out` uses only the estates that have no part in tuning momlint. Other runs leave them out.
- `--estate`, `--group` and `--kind` select changes. Each is repeatable.
- `--promises` scores the mistakes that keep the proof and promise less. All their notes MOM857 should be at the edit.
- `--doubt` adds an `unread` broker or an old `duplicate` to both versions. Some estates cannot have it.
- `--show` prints the report of each miss.
- `--write` makes a new Git repository, in which the named change is staged. Run `momlint check . --base HEAD` there.
- `--validate` checks that each estate is proved, and that its harmless edits keep the proof.
"""

from __future__ import annotations

import argparse
import random
import statistics
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from bench.mistakes.changes import DEPLOYED, FORGOTTEN, HARMLESS, STATED, Change, Estate, Plan, read_estates
from bench.mistakes.checking import Run, check
from bench.mistakes.doubts import DUPLICATE, UNREAD, can_have, with_doubt
from bench.mistakes.reports import annotated_lines, block_count, weaker_promise_lines
from bench.mistakes.repositories import write_repository

#: The share of each group among the changes that count.
SHARES = {DEPLOYED: 0.38, STATED: 0.27, FORGOTTEN: 0.15, HARMLESS: 0.2}
_BLOCK_ROWS = {
    DEPLOYED: "One block at the mistake, in brokers' own files",
    STATED: "The same in topology files and sheets",
    FORGOTTEN: "The same for a line that the change forgot",
}
PASSES, FAILS, ELSEWHERE = "passes without its proof", "fails although it is harmless", "is not one block at the line"


@dataclass(frozen=True)
class Outcome:
    """The check with `--base` of a change that counts."""

    plan: Plan
    change: Change
    run: Run
    #: The warnings that the base has too.
    old_warnings: int = 0

    @property
    def miss(self) -> str | None:
        """Say what is wrong with the run, if anything."""
        if self.plan.group == HARMLESS:
            return FAILS if self.run.exit_code else None
        if self.run.exit_code == 0:
            return PASSES
        annotations = annotated_lines(self.run.github)
        is_at_line = any(annotations[:1] == [place] for place in self.change.places)
        is_alone = max(len(annotations), block_count(self.run.text)) <= 1 + self.old_warnings
        return None if is_at_line and is_alone else ELSEWHERE


@dataclass(frozen=True)
class Passing:
    """The CPU seconds of a passing check with `--base` in a fork, and the further seconds that a new process needs."""

    seconds: float
    start_up: float


def _write_change(folder: Path, estate: Estate, change: Change, doubt: str | None) -> None:
    before, after = estate.files, change.files
    if doubt is not None:
        before, after = with_doubt(before, doubt), with_doubt(after, doubt)
    write_repository(folder, before, after)


def _checked(estate: Estate, change: Change, *options: str, is_forked: bool = True, doubt: str | None = None) -> Run:
    with tempfile.TemporaryDirectory() as work:
        folder = Path(work) / estate.name
        _write_change(folder, estate, change, doubt)
        return check(folder, *options, is_forked=is_forked)


def score(estate: Estate, plan: Plan, seed: int, doubt: str | None = None) -> Outcome | None:
    """Check a change. Return None for a mistake that keeps the proof, and for a harmless change that loses it."""
    change = estate.change(plan, seed)
    if _checked(estate, change).is_proved != (plan.group == HARMLESS):
        return None
    return Outcome(plan, change, _checked(estate, change, "--base", "HEAD", doubt=doubt), int(doubt == DUPLICATE))


def _passing(estate: Estate, doubt: str | None) -> Passing:
    """Time the estate's new settings, after one check that loads the modules for them."""
    change = estate.changed(estate.settings)
    runs = [
        _checked(estate, change, "--base", "HEAD", is_forked=is_forked, doubt=doubt)
        for is_forked in (True, True, False)
    ]
    if not all(run.is_proved == (doubt is None) and run.exit_code == 0 for run in runs):
        sys.exit(f"The settings of {estate.name} do not pass:\n{runs[-1].text}")
    _, forked, started = (run.cpu_seconds for run in runs)
    return Passing(forked, max(0.0, started - forked))


def in_turns(plans: Sequence[Plan], seed: int) -> Iterator[Plan]:
    """Yield the plans in a seeded order. The kinds take turns, and each picks an estate at random."""
    generator = random.Random(seed)
    pools: dict[str, dict[str, list[Plan]]] = {}
    for plan in generator.sample(plans, len(plans)):
        pools.setdefault(plan.kind, {}).setdefault(plan.estate, []).append(plan)
    while any(pools.values()):
        for by_estate in filter(None, pools.values()):
            estate = generator.choice(list(by_estate))
            yield by_estate[estate].pop()
            if not by_estate[estate]:
                del by_estate[estate]


def _selected_plans(estates: Mapping[str, Estate], arguments: argparse.Namespace) -> list[Plan]:
    plans = [plan for estate in estates.values() for plan in estate.plans()]
    return [plan for plan in plans if not arguments.kind or plan.kind.replace(" ", "-") in arguments.kind]


def _measure_promises(estates: Mapping[str, Estate], arguments: argparse.Namespace) -> None:
    groups = arguments.group or (DEPLOYED, STATED)
    plans = [plan for plan in _selected_plans(estates, arguments) if plan.group in groups]
    at_edit: list[bool] = []
    for plan in in_turns(plans, arguments.seed):
        change = estates[plan.estate].change(plan, arguments.seed)
        run = _checked(estates[plan.estate], change, "--base", "HEAD")
        if not run.is_proved or not (lines := weaker_promise_lines(run.github)):
            continue
        at_edit.append(lines <= {*change.places})
        result = "good" if at_edit[-1] else f"has notes at {sorted(lines)}"
        print(plan.name, result, change.places[0], change.description, sep=" | ", flush=True)
        if arguments.show and not at_edit[-1]:
            print(run.text)
        if len(at_edit) == arguments.count:
            break
    print(f"\nMOM857 is at the edited line in {sum(at_edit)} of {len(at_edit)} changes that promise less.")


def _measure(estates: Mapping[str, Estate], arguments: argparse.Namespace) -> None:
    plans = _selected_plans(estates, arguments)
    queues = {}
    for group in arguments.group or SHARES:
        queues[group] = in_turns([plan for plan in plans if plan.group == group], arguments.seed)
    outcomes: list[Outcome] = []
    uncounted: list[Plan] = []
    passing: dict[str, Passing] = {}
    while queues and len(outcomes) < arguments.count:
        counts = Counter(outcome.plan.group for outcome in outcomes)
        group = min(queues, key=lambda group: counts[group] / SHARES[group])
        plan = next(queues[group], None)
        if plan is None:
            del queues[group]
            continue
        if plan.estate not in passing and group != HARMLESS:
            passing[plan.estate] = _passing(estates[plan.estate], arguments.doubt)
        outcome = score(estates[plan.estate], plan, arguments.seed, arguments.doubt)
        if outcome is None:
            uncounted.append(plan)
            print(plan.name, "loses the proof" if group == HARMLESS else "keeps the proof", sep=" | ", flush=True)
            continue
        outcomes.append(outcome)
        print(_line(outcome), flush=True)
        if arguments.show and outcome.miss:
            print(outcome.run.text)
    print_misses(outcomes, arguments.seed)
    print_tables(outcomes, uncounted, passing)


def _line(outcome: Outcome) -> str:
    run, change = outcome.run, outcome.change
    place = ":".join(map(str, change.places[0])) if change.places else ""
    figures = f"exit {run.exit_code}, blocks {block_count(run.text)}, {run.cpu_seconds:.2f} s"
    return " | ".join(filter(None, (outcome.plan.name, outcome.miss or "good", figures, place, change.description)))


def print_misses(outcomes: Sequence[Outcome], seed: int) -> None:
    """Print each miss, and the command that reproduces it."""
    if misses := [outcome for outcome in outcomes if outcome.miss]:
        print(f"\nReproduce a miss with: python -m bench.mistakes.gate --seed {seed} --write CHANGE FOLDER\n")
        for outcome in sorted(misses, key=lambda outcome: (outcome.miss, outcome.plan)):
            print(_line(outcome))


def _share(outcomes: Sequence[Outcome], miss: str | None) -> str:
    count = sum(outcome.miss == miss for outcome in outcomes)
    return f"{count} of {len(outcomes)} ({count / len(outcomes):.0%})" if outcomes else "none"


def _ratios(outcomes: Sequence[Outcome], passing: Mapping[str, Passing], has_start_up: bool) -> str:
    ratios = []
    for outcome in outcomes:
        if outcome.run.exit_code:
            reference = passing[outcome.plan.estate]
            start_up = reference.start_up if has_start_up else 0.0
            ratios.append(((outcome.run.cpu_seconds + start_up) / (reference.seconds + start_up), outcome.plan.name))
    if not ratios:
        return "none"
    most, slowest = max(ratios)
    return f"median {statistics.median(ratio for ratio, _ in ratios):.2f}, at most {most:.2f} ({slowest})"


def print_tables(outcomes: Sequence[Outcome], uncounted: Sequence[Plan], passing: Mapping[str, Passing]) -> None:
    """Print the good runs of each estate and kind, and then the totals."""
    groups = {group: [outcome for outcome in outcomes if outcome.plan.group == group] for group in SHARES}
    for attribute in ("estate", "kind"):
        print(f"\n| Good runs by {attribute} | {' | '.join(groups)} |\n|---|{'--:|' * len(groups)}")
        for name in sorted({getattr(outcome.plan, attribute) for outcome in outcomes}):
            cells = []
            for members in groups.values():
                cells.append(_share([member for member in members if getattr(member.plan, attribute) == name], None))
            print(f"| {name} | {' | '.join(cells)} |")
    lost = [outcome for outcome in outcomes if outcome.plan.group != HARMLESS]
    unsound = sum(plan.group == HARMLESS for plan in uncounted)
    rows = {
        "A proof is lost, and the exit code is 0": _share(lost, PASSES),
        "A harmless change that keeps the proof fails": _share(groups[HARMLESS], FAILS),
        **{title: _share(groups[group], None) for group, title in _BLOCK_ROWS.items()},
        "CPU time of a failing run, to a passing one": _ratios(lost, passing, has_start_up=True),
        "The same without start-up": _ratios(lost, passing, has_start_up=False),
        "Not counted: a mistake keeps the proof": str(len(uncounted) - unsound),
        "Not counted: a change that should be harmless loses the proof": str(unsound),
    }
    print(f"\n| With `--base`, in {len(outcomes)} changes | Result |\n|---|--:|")
    for title, result in rows.items():
        print(f"| {title} | {result} |")


def unsound_edits(estate: Estate) -> Iterator[str]:
    """Yield the report of each version of the estate that should be proved without a warning, and is not."""
    edits = [*estate.settings, *estate.growth]
    versions = {"unchanged": estate.changed([]), "with all edits": estate.changed([*edits, *estate.comments])}
    for rename in estate.renames:
        versions[f"with {rename[1]} for {rename[0]}"] = estate.changed(edits, rename)
    for title, change in versions.items():
        run = _checked(estate, change)
        if not run.is_proved or block_count(run.text):
            yield f"## {estate.name}, {title}\n{run.text}"


def _write(estates: Mapping[str, Estate], name: str, folder: Path, seed: int, doubt: str | None) -> None:
    estate = estates.get(name.partition("/")[0])
    plans = {plan.name: plan for plan in estate.plans()} if estate else {}
    if estate is None or name not in plans:
        sys.exit(f"There is no change {name}.")
    if folder.exists():
        sys.exit(f"{folder} already exists.")
    change = estate.change(plans[name], seed)
    _write_change(folder, estate, change, doubt)
    for file, line in change.places[:1]:
        print(f"{file}:{line}: {change.description}")


def main(argv: Sequence[str] | None = None) -> None:
    """Print a line for each change, and then the misses and the tables."""
    estates = read_estates()
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--count", type=int, default=300)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--estate", action="append", choices=list(estates))
    parser.add_argument("--group", action="append", choices=list(SHARES))
    parser.add_argument("--kind", action="append", type=lambda kind: kind.replace(" ", "-"))
    parser.add_argument("--doubt", choices=[UNREAD, DUPLICATE])
    parser.add_argument("--write", nargs=2, metavar=("CHANGE", "FOLDER"))
    for flag in ("--held-out", "--promises", "--show", "--validate"):
        parser.add_argument(flag, action="store_true")
    arguments = parser.parse_args(argv)
    if arguments.write:
        _write(estates, arguments.write[0], Path(arguments.write[1]), arguments.seed, arguments.doubt)
        return
    selected = {}
    for name in arguments.estate or estates:
        if arguments.doubt and not can_have(estates[name].files, arguments.doubt):
            continue
        if estates[name].is_held_out == arguments.held_out:
            selected[name] = estates[name]
        elif arguments.estate:
            parser.error(f"{name} runs only {'without' if arguments.held_out else 'with'} --held-out")
    if arguments.promises:
        _measure_promises(selected, arguments)
    elif not arguments.validate:
        _measure(selected, arguments)
    elif reports := [report for estate in selected.values() for report in unsound_edits(estate)]:
        sys.exit("\n".join(reports))


if __name__ == "__main__":
    main()
