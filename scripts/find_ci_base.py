#!/usr/bin/env python3
"""Finds and fetches the base of a GitHub event, for `base: auto` in the Action.

Run it in the checkout. It appends `revision=` to the file that `GITHUB_OUTPUT` names. The value is empty if the event
has no base. It exits with 2 if Git refuses the checkout or cannot reach the remote, because a base may then exist.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any


class GitError(Exception):
    """Git cannot say whether there is a base."""


def git(*arguments: str) -> str | None:
    """Return the output of a Git command, or None if it fails."""
    environment = os.environ | {"GIT_TERMINAL_PROMPT": "0"}
    ran = subprocess.run(["git", *arguments], env=environment, capture_output=True, check=False)
    return None if ran.returncode else ran.stdout.decode(errors="replace").strip()


def commit_of(revision: str) -> str | None:
    """Return the hash of a revision, if the checkout has it."""
    return git("rev-parse", "--verify", "--quiet", "--end-of-options", f"{revision}^{{commit}}")


def is_shallow() -> bool:
    """Return whether the checkout lacks a part of its history."""
    return git("rev-parse", "--is-shallow-repository") == "true"


def fetch(revision: str, shallow_option: str) -> str | None:
    """Fetch a commit or a branch, and return its hash. Return None if the remote lacks it."""
    options = [shallow_option] if is_shallow() else []
    if git("fetch", "--no-tags", "--no-recurse-submodules", *options, "--", "origin", revision) is not None:
        return commit_of("FETCH_HEAD")
    if git("remote", "get-url", "origin") and git("ls-remote", "origin", "HEAD") is None:
        raise GitError("the base cannot be fetched: keep the credentials of the checkout, or give it `fetch-depth: 0`")
    return None


def available(commit: str | None) -> str | None:
    """Return a commit once the checkout has it. An event has zeros in place of a commit that does not exist."""
    if not commit or not commit.strip("0"):
        return None
    return commit_of(commit) or fetch(commit, "--depth=1")


def merge_base(local_name: str, remote_name: str) -> str | None:
    """Return the last commit that HEAD shares with a revision. That needs the history of both."""
    other = None if is_shallow() else commit_of(local_name)
    other = other or fetch(remote_name, "--unshallow")
    return git("merge-base", other, "HEAD") if other else None


def base_of_pull_request(request: dict[str, Any]) -> str | None:
    """Return the target that GitHub has merged the request into, or the merge base if its head is checked out."""
    # A shallow clone hides the parents from other commands.
    header = (git("cat-file", "commit", "HEAD") or "").partition("\n\n")[0]
    parents = [line.split()[1] for line in header.splitlines() if line.startswith("parent ")]
    if parents[1:] == [request.get("head", {}).get("sha")]:
        return available(parents[0])
    target = request.get("base", {}).get("sha")
    return merge_base(target, target) if target else None


def base_of(event: dict[str, Any]) -> str | None:
    """Return the commit from before the whole change of an event, if there is one."""
    default_branch = event.get("repository", {}).get("default_branch")
    if "pull_request" in event:
        base = base_of_pull_request(event["pull_request"])
    elif "merge_group" in event:
        base = available(event["merge_group"].get("base_sha"))
    elif event.get("forced") and event.get("ref") != f"refs/heads/{default_branch}":
        base = None  # After a rebase, the old tip also differs by the commits of other people.
    else:
        base = available(event.get("before"))
    if base is None and default_branch:
        base = merge_base(f"refs/remotes/origin/{default_branch}", f"refs/heads/{default_branch}")
    return None if base == commit_of("HEAD") else base


def chosen_revision() -> str:
    """Return what `auto` stands for, and say so in the log."""
    if commit_of("HEAD") is None:
        if not any((folder / ".git").exists() for folder in (Path.cwd(), *Path.cwd().parents)):
            raise GitError("the checkout has no `.git`: run actions/checkout first, with Git installed")
        raise GitError("Git cannot read the checkout; in a container, add it to `safe.directory`")
    if commit_of("auto") is not None:
        print("::notice title=momlint::the base is the revision that is called `auto`")
        return "auto"
    base = base_of(json.loads(Path(os.environ["GITHUB_EVENT_PATH"]).read_bytes()))
    if base is None:
        print("::warning title=momlint::this event has no base revision, so the files are checked without a base")
        return ""
    print(f"The base is {base}.")
    return base


def main() -> int:
    """Write the output of the step, and return its exit code."""
    try:
        revision = chosen_revision()
    except (GitError, OSError) as error:
        print(f"::error title=momlint::base: auto: {error}")
        return 2
    with Path(os.environ["GITHUB_OUTPUT"]).open("a", encoding="utf-8", newline="\n") as output:
        output.write(f"revision={revision}\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
