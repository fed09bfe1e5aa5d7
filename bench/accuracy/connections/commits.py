"""Select the commits that touch a broker's name, port or address, and print them as a table for `replay`.

    python -m bench.accuracy.connections.commits CLONE... [--most 80] [--seed 1]

Each clone is named ``OWNER+NAME``. A commit counts if it is an ancestor of HEAD, has exactly one parent, and adds or
removes a line that matches one of `PATTERNS`. Documentation, lock files, vendored code, comments and very long lines
do not count. A seeded sample limits the commits of each repository. The selection does not run momlint.
"""

from __future__ import annotations

import argparse
import contextlib
import random
import re
from pathlib import Path

from bench.accuracy.replay_changes import git

_PRODUCT = r"(?:kafka|rabbit|amqp|\bnats|_nats|mqtt|mosquitto|emqx|activemq|artemis)"
_ADDRESS_KEY = (
    rf"(?:{_PRODUCT}|broker|bootstrap)[\w.-]*(?:host(?:name)?|port|ur[il]|addr(?:ess)?|server|listener|broker)s?"
)
PATTERNS = {
    "URL": r"\b(?:amqps?|mqtts?|nats|stomp|(?:sasl_)?plaintext)://",
    "default port": r"(?<![\w.])(?:[123]?909[234]|567[12]|4222|[18]883|6161[3467])(?![\w.])",
    "address setting": rf"""{_ADDRESS_KEY}["']?\s*[:=]""",
    "address variable": rf"""^[ -]*name: ["']?\w*{_ADDRESS_KEY}["']?$""",
    "service key": rf"^ {{0,4}}[a-z0-9-]*{_PRODUCT}[a-z0-9-]*:$",
    "name as a value": r"^[ -]*(?:name|container_name|host|hostname|serviceName|(?:full)?nameOverride|app): "
    rf"""["']?(?-i:[a-z0-9.-]*{_PRODUCT}[a-z0-9.-]*)["']?$""",
}
_TOUCHES_BROKER = re.compile("|".join(PATTERNS.values()), re.IGNORECASE)
_IGNORED_FILES = (
    *("*.md", "*.mdx", "*.rst", "*.adoc", "*.txt", "*.html", "*.svg", "*.drawio", "*.ipynb", "*.csv", "*.log"),
    *("doc/**", "docs/**", "README*", "CHANGELOG*", "*.lock", "*-lock.*", "go.sum", "vendor/**", "node_modules/**"),
)
_MAX_LINE_LENGTH = 500


def touching_commits() -> list[str]:
    """Return the commits of the current folder's repository that touch a broker, oldest first."""
    excluded = [f":(exclude,glob,icase)**/{pattern}" for pattern in _IGNORED_FILES]
    excluded += [f":(exclude,literal){file}" for file in _incomplete_files()]
    selection = "--full-history", "--min-parents=1", "--max-parents=1", "--reverse"
    log = git("log", *selection, "--format=commit %H", "--unified=0", "--find-renames", "--", ".", *excluded)
    commits = []
    for entry in f"\n{log}".split("\ncommit ")[1:]:
        commit, *diff = entry.split("\n")
        if any(map(_touches_broker, diff)):
            commits.append(commit)
    return commits


def _touches_broker(diff_line: str) -> bool:
    if not diff_line.startswith(("+", "-")) or diff_line.startswith(("+++ ", "--- ")):
        return False
    text = diff_line[1:].rstrip()
    if len(text) > _MAX_LINE_LENGTH or text.lstrip().startswith(("#", "//", "*")):
        return False
    return bool(_TOUCHES_BROKER.search(text))


def _incomplete_files() -> set[str]:
    """Return the files of which a partial copy of the repository lacks a version. Git cannot compare these."""
    objects = git("rev-list", "--objects", "--missing=print", "--quiet", "HEAD").split()
    missing = {name.removeprefix("?") for name in objects}
    fields = git("log", "--format=", "--raw", "--no-abbrev", "--no-renames", "-z").split("\0")[:-1]
    changes = zip(fields[::2], fields[1::2], strict=True)
    return {file for header, file in changes if not missing.isdisjoint(header.split())}


def main() -> None:
    """Print the sampled commits of each clone, oldest first."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clones", nargs="+", type=Path)
    parser.add_argument("--most", type=int, default=80, help="the largest number of commits of one repository")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    print("repository", "commit", sep="\t")
    for clone in options.clones:
        repository = clone.resolve().name
        with contextlib.chdir(clone):
            commits = touching_commits()
        sample = random.Random(f"{options.seed} {repository}").sample(commits, min(options.most, len(commits)))
        for commit in sorted(sample, key=commits.index):
            print(repository, commit, sep="\t", flush=True)


if __name__ == "__main__":
    main()
