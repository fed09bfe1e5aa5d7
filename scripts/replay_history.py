"""Check each commit in a range of a Git history, and list the errors and warnings as tab-separated values.

    python scripts/replay_history.py REPOSITORY RANGE [PATH...]

The script follows first parents, and checks the commits that change a PATH. A PATH is a Git pathspec, and momlint sees
only the matching files. Each row names the commit in which a finding appears, and the one in which it goes. A finding
that returns gets another row. The totals go to standard error. The exit code is 1 if a check crashed or timed out.
With ``--base``, each commit is also compared with the one that was checked before it.

Only Git objects are read, so none of the repository's hooks, filters or scripts run. The script needs ``fork``.

bench/accuracy/README.md counts these replays. Semicolons separate runs, and a commit in several runs counts once.

- DiSSCo/dissco-core-deployment, 338 commits up to 744a105e5: `acceptance*`; `production*`; all other paths but
  `release`.
- lsst-sqre/phalanx, 390 up to 650a0ef2c, with ``--render``: `alert-stream-broker`; `prompt-kafka` with
  `butler-writer-service`; `sasquatch` after 7d3095e67, with only `values-idfdev.yaml`. Each run has the charts' folders
  in `applications`, `environments/Chart.yaml`, and their templates in `environments/templates`.
- utilitywarehouse/kafka-cluster-config, 300 up to 50f4149d4: `dev-aws` and `modules`.
- operate-first/apps, 57 up to 0e18191ab: `kafka`, and the folders of Kafka in `odh-manifests` and `kfdefs`.
- With ``--base``, 300 each: the paths of the brokers in Guts-Gun/KITe_ArgoCD up to 189451ff7, and
  govuk-one-login/di-account-management-backend up to dcc71947b.
"""

from __future__ import annotations

import argparse
import contextlib
import gc
import multiprocessing
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from multiprocessing.connection import Connection
from pathlib import Path
from typing import NamedTuple

import momlint
from momlint.base.escaping import printable
from momlint.findings import OWN_FAULT, Severity

COLUMNS = ("appears", "goes", "commits", "code", "severity", "file", "line", "message")
_ABSENT, _SYMLINK, _SUBMODULE = b"000000", b"120000", b"160000"
_SHORT_HASH = 9


class Identity(NamedTuple):
    """The parts of a finding that stay the same when its line moves."""

    code: str
    severity: str
    file: str
    message: str


class Outcome(NamedTuple):
    """The result of one check: the first line of each finding, and the number of names that clients may use."""

    lines: dict[Identity, int]
    brokers: int
    client_names: int
    judged_edits: int = 0
    unchecked_edits: int = 0


@dataclass
class Episode:
    """A run of checked commits that have a finding. `goes` is empty if the last commit still has it."""

    identity: Identity
    line: int
    appears: str
    goes: str = ""
    commits: int = 0


class Checkout:
    """A folder with the files that match `paths` in one commit of a repository."""

    def __init__(self, repository: Path, paths: Sequence[str], folder: Path) -> None:
        self.repository, self.paths, self.folder = repository, paths, folder
        self._revision = self._git("hash-object", "-t", "tree", os.devnull).decode().strip()

    def commits(self, revisions: str) -> list[str]:
        """Return the first-parent commits in a range that change the paths, oldest first."""
        listing = self._git("rev-list", "--first-parent", "--reverse", "--end-of-options", revisions, "--", *self.paths)
        return listing.decode().split()

    def move_to(self, commit: str) -> None:
        """Rewrite only the files that differ. Raise `ValueError` for a file that is missing or leaves the folder."""
        changes = self._git("diff-tree", "-r", "-z", "--no-renames", self._revision, commit, "--", *self.paths)
        fields = changes.split(b"\0")
        added: list[tuple[bytes, bytes, str]] = []
        for header, name in zip(fields[:-1:2], map(os.fsdecode, fields[1::2]), strict=True):
            old_mode, new_mode, _, object_id, _ = header.removeprefix(b":").split()
            if old_mode not in (_ABSENT, _SUBMODULE):
                self._remove(self._target(name))
            if new_mode not in (_ABSENT, _SUBMODULE):
                added.append((new_mode, object_id, name))
        contents = self._blobs([object_id for _, object_id, _ in added])
        for (mode, _, name), content in zip(added, contents, strict=True):
            target = self._target(name)
            target.parent.mkdir(parents=True, exist_ok=True)
            if mode == _SYMLINK:
                target.symlink_to(os.fsdecode(content))
            else:
                with target.open("xb") as file:
                    file.write(content)
        self._revision = commit

    def record(self) -> None:
        """Commit the files to a repository of the folder's own, so that the next check can use them as its base."""
        isolated = {"PATH": os.environ["PATH"], "GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_NOSYSTEM": "1"}
        git = ["git", "-c", "user.name=replay", "-c", "user.email=replay@example.invalid", "-c", "gc.auto=0"]
        for arguments in (["init"], ["add", "--all", "--force"], ["commit", "--allow-empty", "--message", "Base"]):
            subprocess.run([*git, *arguments], cwd=self.folder, env=isolated, check=True, capture_output=True)

    def _target(self, name: str) -> Path:
        target = self.folder / name
        resolved = target.parent.resolve() / target.name
        if not resolved.is_relative_to(self.folder) or ".git" in map(str.lower, resolved.parts):
            raise ValueError(f"the path {name} is outside the repository")
        return target

    def _remove(self, file: Path) -> None:
        """Remove a file and the folders that it leaves empty, because a file may take the name of one."""
        file.unlink()
        for folder in file.parents:
            if folder == self.folder or any(folder.iterdir()):
                break
            folder.rmdir()

    def _blobs(self, object_ids: Sequence[bytes]) -> Iterator[bytes]:
        output = self._git("cat-file", "--batch", stdin=b"".join(object_id + b"\n" for object_id in object_ids))
        position = 0
        for object_id in object_ids:
            start = output.index(b"\n", position) + 1
            size = output[position:start].split()[-1]
            if not size.isdigit():
                raise ValueError(f"the repository lacks the object {object_id.decode()}")
            yield output[start : start + int(size)]
            position = start + int(size) + 1

    def _git(self, *arguments: str, stdin: bytes = b"") -> bytes:
        offline = os.environ | {"GIT_NO_LAZY_FETCH": "1", "GIT_ALLOW_PROTOCOL": ""}
        command = ["git", "-C", str(self.repository), *arguments]
        ran = subprocess.run(command, input=stdin, env=offline, capture_output=True, check=False)
        if ran.returncode:
            raise ValueError(os.fsdecode(ran.stderr).partition("\n")[0])
        return ran.stdout


def check(folder: Path, render: bool) -> Outcome:
    """Check a folder like ``momlint check . --engine graph``, and compare it with its recorded base, if any."""
    base = "HEAD" if (folder / ".git").exists() else None
    with contextlib.chdir(folder):
        report = momlint.check(".", engine="graph", jobs=1, render=render, base=base)
    lines: dict[Identity, int] = {}
    for finding in report.findings:
        if finding.severity is not Severity.NOTE:
            identity = Identity(finding.code, finding.severity.value, finding.file, finding.message)
            lines.setdefault(identity, finding.span.start.line)
    proof = report.proof
    return Outcome(lines, report.summary.brokers, proof.client_names, proof.judged_edits, proof.unchecked_edits)


def _send_outcome(connection: Connection, folder: Path, render: bool) -> None:
    connection.send(check(folder, render))


def check_in_child(folder: Path, render: bool, seconds: float) -> Outcome | None:
    """Check a folder in a forked process, so that no commit affects the next. Return None after a crash or timeout."""
    context = multiprocessing.get_context("fork")
    receiver, sender = context.Pipe(duplex=False)
    child = context.Process(target=_send_outcome, args=(sender, folder, render))
    child.start()
    sender.close()
    try:
        return receiver.recv() if receiver.poll(seconds) else None
    except EOFError:  # The child has printed its traceback.
        return None
    finally:
        child.kill()
        child.join()
        receiver.close()


def replay(
    checkout: Checkout, commits: Sequence[str], render: bool, seconds: float, *, compares: bool = False
) -> dict[str, Outcome | None]:
    """Check each commit."""
    # One check in this process loads the modules, rules and patterns that the children inherit.
    if compares:
        checkout.move_to(commits[0])
        checkout.record()
    checkout.move_to(commits[-1])
    check(checkout.folder, render)
    gc.freeze()
    outcomes = {}
    for commit in commits:
        checkout.move_to(commit)
        outcomes[commit[:_SHORT_HASH]] = check_in_child(checkout.folder, render, seconds)
        if compares:
            checkout.record()
    return outcomes


def episodes_of(outcomes: dict[str, Outcome]) -> list[Episode]:
    """Return the episodes in the order of their first commits."""
    episodes: list[Episode] = []
    current: dict[Identity, Episode] = {}
    for commit, outcome in outcomes.items():
        for identity in current.keys() - outcome.lines.keys():
            current.pop(identity).goes = commit
        for identity, line in outcome.lines.items():
            if identity not in current:
                current[identity] = Episode(identity, line, commit)
                episodes.append(current[identity])
            current[identity].commits += 1
    return episodes


def print_rows(episodes: Sequence[Episode]) -> None:
    """Print `COLUMNS` for each episode."""
    print(*COLUMNS, sep="\t")
    for episode in episodes:
        code, severity, file, message = (printable(text.replace("\t", " ")) for text in episode.identity)
        print(episode.appears, episode.goes, episode.commits, code, severity, file, episode.line, message, sep="\t")


def print_totals(commits: Sequence[str], outcomes: Sequence[Outcome], seconds: float) -> None:
    """Print the range, and how much the checks saw in it."""
    totals = {
        "first commit": commits[0],
        "last commit": commits[-1],
        "commits checked": len(outcomes),
        "commits with a broker": sum(bool(outcome.brokers) for outcome in outcomes),
        "most names that clients may use": max((outcome.client_names for outcome in outcomes), default=0),
        "edits judged": sum(outcome.judged_edits for outcome in outcomes),
        "edits not compared": sum(outcome.unchecked_edits for outcome in outcomes),
        "distinct findings": len({identity for outcome in outcomes for identity in outcome.lines}),
        "seconds per commit": f"{seconds / len(commits):.2f}",
    }
    for name, value in totals.items():
        print(f"{name}: {value}", file=sys.stderr)


def _positive(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError("expected a positive whole number")
    return int(text)


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("repository", type=Path, metavar="REPOSITORY", help="a Git directory or the top of a work tree")
    parser.add_argument("revisions", metavar="RANGE", help="such as v1.0..main, or main for its whole history")
    parser.add_argument("paths", nargs="*", metavar="PATH")
    parser.add_argument("--every", type=_positive, default=1, metavar="N", help="check every Nth commit, and the last")
    parser.add_argument("--base", action="store_true", help="also report the effects of each commit")
    parser.add_argument("--render", action="store_true", help="run Helm and Kustomize where needed")
    parser.add_argument("--timeout", type=_positive, default=300, metavar="SECONDS", help="the limit for each commit")
    return parser


def main() -> int:
    """Replay the range, and return the exit code."""
    parser = _parser()
    options = parser.parse_args()
    started = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="momlint-replay-") as temporary:
        # Deployments are named after their folders, so the name must be the same in each run.
        folder = Path(temporary).resolve() / "repository"
        folder.mkdir()
        try:
            checkout = Checkout(options.repository, options.paths, folder)
            commits = checkout.commits(options.revisions)[:: -options.every][::-1]
            if not commits:
                parser.error(f"no commit in {options.revisions} changes these paths")
            outcomes = replay(checkout, commits, options.render, options.timeout, compares=options.base)
        except (OSError, ValueError) as error:
            parser.error(str(error))
    checked = {commit: outcome for commit, outcome in outcomes.items() if outcome is not None}
    episodes = episodes_of(checked)
    print_rows(episodes)
    print_totals(commits, list(checked.values()), time.monotonic() - started)
    if failed := [commit for commit in outcomes if commit not in checked]:
        print(f"crashed or timed out: {' '.join(failed)}", file=sys.stderr)
    return int(bool(failed) or any(episode.identity.code == OWN_FAULT for episode in episodes))


if __name__ == "__main__":
    sys.exit(main())
