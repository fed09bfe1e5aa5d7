"""Deletes or weakens each written line of a design in turn, and says how `check` reacts.

    python -m tests.deployments.designs.edits PRODUCT --designs 10 --base 60 --draw 12 --keep /tmp/edits
    python -m tests.deployments.designs.edits kafka --to strimzi --source detailed --designs 20 --most-lines 350

It prints the edits that give no error or warning, grouped by their kind, and the counts. Of alike servers, it edits
only the first. `--base` checks a random sample of the findings again with `--base`, and prints those that are not one
block at the edited line. `--draw` picks edits that change no promise, and prints the commands that run them on real
brokers. `--keep` saves the edited project of each printed example.

For Strimzi, it deletes every line and weakens none. `strimzi_lines` must judge each deletion without a finding, or the
series fails.
"""

import math
import random
import re
import shutil
import subprocess
import tempfile
from collections import defaultdict
from pathlib import Path
from typing import NamedTuple

from momlint.findings.verdict import Status
from momlint.report.causes import by_cause
from tests.deployments.designs import strimzi_lines
from tests.deployments.designs.round_trip import (
    COMPARED,
    check,
    design_text,
    findings_beyond,
    lost_promises,
    parsed,
    round_trip,
    series_parser,
)
from tests.support.repositories import write

#: Each pattern with what replaces its last match on a line.
_WEAKER = [
    (r"\btrue\b", "false"),
    (r"\bfalse\b", "true"),
    (r"\bquorum\b(?=\")", "classic"),
    (r"\"file\"", '"memory"'),
    (r"\"limits\"", '"interest"'),
    (r"\bon-confirm\b", "no-ack"),
    (r" both\b", " out"),
    (r"(?<=[./\"])[#>](?=[\s\"]|$)", "x"),
    (r"(?<=[= ])(?:[2-9]|-1|\d{2,})(?=$|[\s,}])", "1"),
    (r"(?<=[= ])1(?=$|[\s,}])", "0"),
    (r"(?<=\d)[, ] ?[\w.@-]+:\d+$", ""),
]
_COMMA_BEFORE_END = re.compile(r",(?=\s*[\]}])")
#: What tells alike servers apart, as in `shop-1`, `hub-a` and `main-qa`.
_NUMBERING = re.compile(r"\d+|(?<=-)q?[a-f]\b")


class Edit(NamedTuple):
    """Replaces the line with the number `line`. `new` is None for a deletion."""

    file: str
    line: int
    old: str
    new: str | None

    def applied_to(self, text):
        lines = text.split("\n")
        lines[self.line - 1 : self.line] = [] if self.new is None else [self.new]
        edited = "\n".join(lines)
        # Deleting the last item of a JSON list also deletes the comma before it.
        return _COMMA_BEFORE_END.sub("", edited) if self.file.endswith(".json") else edited

    @property
    def kind(self):
        """Describe the edit without the names and numbers that differ between designs."""
        words = re.findall(r"[\w.$-]+", self.old)
        keys = " ".join(word for word in words[:1] if not re.search(r"\d", word))
        if self.old.strip().startswith(("-", "./")):
            keys = "- " + re.sub(r"[\w-]+|\d", "", self.old.strip())[:12]
        return f"{Path(self.file).suffix or Path(self.file).name}: {'delete' if self.new is None else 'weaken'} {keys}"


def edits_of(files):
    """Yield the edits of each line that is neither blank nor a comment."""
    for file, text in sorted(files.items()):
        for number, line in enumerate(text.split("\n"), 1):
            if not line.strip() or line.strip().startswith(("#", "//")):
                continue
            yield Edit(file, number, line, None)
            for pattern, weaker in _WEAKER:
                if matches := [*re.finditer(pattern, line)]:
                    yield Edit(file, number, line, line[: matches[-1].start()] + weaker + line[matches[-1].end() :])


def deletions_of(files):
    return [edit for edit in edits_of(files) if edit.new is None]


def distinct_edits(files):
    """Yield the edits of `files`, except those that repeat an earlier one at an alike server."""
    lines, seen = {file: text.split("\n") for file, text in files.items()}, set()
    for edit in edits_of(files):
        above, below = "\n".join(lines[edit.file][: edit.line]), "\n".join(lines[edit.file][edit.line :])
        if edit.file == "compose.yaml":  # Each service is a paragraph.
            above, below = above.rpartition("\n\n")[2], below.partition("\n\n")[0]
        outline = tuple(_NUMBERING.sub("", str(part)) for part in (edit.file, above, below, edit.new))
        if outline not in seen:
            seen.add(outline)
            yield edit


def blocks(report):
    """Return the errors and warnings as the text report shows them."""
    return [finding for finding in by_cause(report.findings) if finding.severity != "note"]


def reaction(before, after):
    """Say how a report differs from that of the unedited files, from the strongest reaction to none."""
    if len(blocks(after)) > len(blocks(before)):
        return "finding"
    if after.verdict.status is not Status.PROVED:
        return "no proof"
    if set(after.verdict.settings) - set(before.verdict.settings):
        return "listed"
    conditions = [{entry.condition for entry in report.verdict.assumptions} for report in (before, after)]
    if lost_promises(before.verdict, after.verdict, {}) or conditions[1] - conditions[0]:
        return "in the verdict"
    return "no change"


def judged(edit, files, before, after):
    """Return `FINDING` for a deletion in Strimzi's resources, or else what `strimzi_lines` says of its line."""
    # A note counts if it withholds the proof.
    if reaction(before, after) in ("finding", "no proof") and after.findings:
        return strimzi_lines.FINDING
    return strimzi_lines.judgement_of(files[edit.file], edit.line)


def is_one_block_at(report, edit):
    """Return whether the only error or warning is at an edited line, or beside a deleted one."""
    found = blocks(report)
    if len(found) != 1 or not found[0].file.endswith(edit.file):
        return False
    return edit.line - found[0].span.start.line in ((0, 1) if edit.new is None else (0,))


def commit(folder):
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
    for arguments in (["init", "-q"], ["add", "."], [*identity, "commit", "-qm", "Deploy"]):
        subprocess.run(["git", *arguments], cwd=folder, check=True, capture_output=True)


def checked_after(edit, files, folder, **options):
    """Return the report about a folder with one edit, and undo that edit."""
    path = Path(folder, "deploy", edit.file)
    path.write_text(edit.applied_to(files[edit.file]))
    try:
        return check(folder, **options)
    finally:
        path.write_text(files[edit.file])


class _Design(NamedTuple):
    seed: int
    text: str
    files: dict[str, str]
    folder: Path


class _Series:
    def __init__(self, arguments):
        self.arguments = arguments
        self.chance = random.Random(arguments.first)
        #: The designs and edits with each reaction.
        self.results = defaultdict(list)
        self.examples = defaultdict(list)

    def run(self, design):
        before = check(design.folder)
        is_strimzi = self.arguments.to == "strimzi"
        for edit in deletions_of(design.files) if is_strimzi else distinct_edits(design.files):
            if not re.search(self.arguments.only, f"{edit.file} {edit.old}"):
                continue
            after = checked_after(edit, design.files, design.folder)
            result = judged(edit, design.files, before, after) if is_strimzi else reaction(before, after)
            self.results[result].append((design, edit))
            if any(finding.code == "MOM902" for finding in after.findings):
                self.examples["crash", edit.kind].append((design, edit, ""))
            if result in ("no proof", "no change", strimzi_lines.UNJUDGED):
                self.examples[result, edit.kind].append((design, edit, next(findings_beyond(before, after), "")))

    def sample(self, result, size):
        return self.chance.sample(self.results[result], min(size, len(self.results[result])))

    def compare_with_base(self):
        for design, edit in self.sample("finding", self.arguments.base):
            if not Path(design.folder, ".git").exists():
                commit(design.folder)
            report = checked_after(edit, design.files, design.folder, base="HEAD")
            result = "one block at the line" if is_one_block_at(report, edit) else "elsewhere"
            self.results[f"with --base, {result}"].append((design, edit))
            if result == "elsewhere":
                places = [f"{block.code} {Path(block.file).name}:{block.span.start.line}" for block in blocks(report)]
                self.examples[result, edit.kind].append((design, edit, ", ".join(places[:4])))

    def keep(self, design, edit):
        """Save the edited project beside `design.yaml`, which has the design alone. Return their folder."""
        place = re.sub(r"\W+", "-", f"{edit.file} {edit.line} {'deleted' if edit.new is None else 'weakened'}")
        folder = self.arguments.keep / f"{self.arguments.product}-{design.seed}-{place}"
        shutil.rmtree(folder, ignore_errors=True)
        write({"design.yaml": design.text, "topology.yaml": design.text + COMPARED}, folder)
        write(design.files, folder / "deploy")
        commit(folder)
        write({edit.file: edit.applied_to(design.files[edit.file])}, folder / "deploy")
        return folder

    def print_results(self):
        for (result, kind), examples in sorted(self.examples.items()):
            design, edit, detail = examples[0]
            print(f"{result}, {len(examples)} x {kind}; {_described(design, edit)} {detail}")
            if self.arguments.keep:
                self.keep(design, edit)
        for design, edit in self.sample("no change", self.arguments.draw):
            folder = self.keep(design, edit)
            print(f"drawn: {_described(design, edit)}")
            print(f"  python -m tests.brokers.trials {folder}/design.yaml --written {folder}/deploy --most 1")


def _described(design, edit):
    return f"seed {design.seed} {edit.file}:{edit.line} `{edit.old.strip()}` -> `{(edit.new or '').strip()}`"


def main():
    parser = series_parser(__doc__)
    parser.add_argument("--designs", type=int, default=1, help="the number of confirmed designs")
    parser.add_argument("--most-lines", type=int, default=math.inf, help="skip a design with more written lines")
    parser.add_argument("--only", default="", help="a regular expression for the path and the text of a line")
    parser.add_argument("--base", type=int, default=0, help="the number of findings to check again with --base")
    parser.add_argument("--draw", type=int, default=0, help="the number of edits to draw for real brokers")
    parser.add_argument("--keep", type=Path, help="a folder for the edited projects")
    arguments = parsed(parser)
    if arguments.draw and not arguments.keep:
        parser.error("--draw needs --keep")
    series, seed, designs = _Series(arguments), arguments.first, 0
    with tempfile.TemporaryDirectory() as parent:
        while designs < arguments.designs:
            text, folder = design_text(arguments.product, seed, arguments.source), Path(parent, str(seed))
            trip = round_trip(text, folder, arguments.to)
            if trip.outcome == "confirmed" and len(deletions_of(trip.files)) <= arguments.most_lines:
                series.run(_Design(seed, text, trip.files, folder))
                designs += 1
            seed += 1
        series.compare_with_base()
    series.print_results()
    counts = {result: len(edits) for result, edits in sorted(series.results.items()) if edits}
    print(f"{arguments.product}, seeds {arguments.first} to {seed - 1}: {counts}")
    return 1 if strimzi_lines.UNJUDGED in counts else 0


if __name__ == "__main__":
    raise SystemExit(main())
