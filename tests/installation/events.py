"""Builds a remote repository, and the GitHub events of a change in it that loses a proof."""

from __future__ import annotations

from pathlib import Path
from typing import Any, NamedTuple

from tests.comparison.estates import MIRRORS, SECOND_PATH
from tests.installation.installing import done

#: The line of the topology file that loses the proof. A later commit follows it.
WRONG_LINE = 8
ZEROS = "0" * 40


class Event(NamedTuple):
    """An event, the commit that its job checks out, and the right base."""

    name: str
    payload: dict[str, Any]
    commit: str
    base: str


def git(folder: Path, *words: str) -> str:
    return done("git", "-c", "user.name=test", "-c", "user.email=test@example.invalid", *words, cwd=folder).strip()


def events_in(remote: Path) -> dict[str, Event]:
    """Create a repository whose branch `work` has two commits, while `main` has moved on by one."""

    def commit(file: str, text: str) -> str:
        (remote / file).write_text(text)
        git(remote, "add", "--all")
        git(remote, "commit", "--message", file)
        return git(remote, "rev-parse", "HEAD")

    def event(name: str, checked_out: str, base: str, **payload: Any) -> Event:
        return Event(name, {"repository": {"default_branch": "main"}, **payload}, checked_out, base)

    git(remote, "init", "--initial-branch", "main")
    git(remote, "config", "uploadpack.allowAnySHA1InWant", "true")
    fork = commit("topology.yaml", MIRRORS["topology.yaml"])
    main = commit("main.md", "")
    git(remote, "switch", "--create", "work", fork)
    wrong = commit("topology.yaml", MIRRORS["topology.yaml"].replace("topics:\n", f"{SECOND_PATH}topics:\n"))
    head = commit("work.md", "")
    git(remote, "switch", "--create", "merged", main)
    git(remote, "merge", "--no-edit", "work")
    merged = git(remote, "rev-parse", "HEAD")
    request = {"base": {"sha": main, "ref": "main"}, "head": {"sha": head, "ref": "work"}}
    return {
        "pull request": event("pull_request", merged, main, pull_request=request, number=1),
        "head of a pull request": event("pull_request", head, fork, pull_request=request, number=1),
        "push": event("push", head, fork, before=fork, ref="refs/heads/work"),
        "new branch": event("push", head, fork, before=ZEROS, ref="refs/heads/work"),
        "lost commit": event("push", head, fork, before="1" * 40, ref="refs/heads/work"),
        "rewritten branch": event("push", head, fork, before=wrong, forced=True, ref="refs/heads/work"),
        "merge group": event("merge_group", merged, main, merge_group={"base_sha": main}),
        "first push": event("push", main, "", before=ZEROS, ref="refs/heads/main"),
    }


def checkout_script(remote: Path, commit: str) -> str:
    """Return the shell commands that check out one commit without its history, as `actions/checkout` does."""
    fetch = f"git remote add origin {remote.as_uri()} && git fetch --depth=1 origin {commit}"
    return f"git init --quiet && {fetch} && git checkout --quiet FETCH_HEAD"
