"""Builds one project for each inventory, and for each playbook or role that has none."""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from momlint.base.access import Access
from momlint.base.phrasing import fields_of
from momlint.formats import unread
from momlint.formats.ansible import is_playbook, is_role_entry
from momlint.formats.ansible.file_modules import product_of
from momlint.formats.ansible.inventory import Inventory, find_inventories
from momlint.formats.ansible.model import Host
from momlint.formats.ansible.playbooks import Run, imported_playbook
from momlint.formats.ansible.repository import Repository, tables
from momlint.formats.ansible.services import add_services
from momlint.formats.known_products import Products
from momlint.formats.model import Project
from momlint.source.jinja.limits import TooLarge
from momlint.source.jinja.sandbox import Sandbox
from momlint.source.values import Invalid, Scalar, Table, folder_of, join, walk


def read(files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products) -> list[Project]:
    """Read playbooks and the main task files of roles. `variables` act as Ansible's extra variables."""
    search = Repository(access, products)
    roles = {file for file in files if is_role_entry(file) and not is_playbook(access.read(file))}
    playbooks = sorted(set(files) - roles)
    imported = {imported_playbook(play, search) for file in playbooks for play in tables(search.document(file))}
    inventories = {folder: find_inventories(search, folder) for folder in set(map(folder_of, playbooks))}
    groups: dict[tuple[str, tuple[str, ...]], list[str]] = defaultdict(list)
    for file in [one for one in playbooks if one not in imported] or playbooks:
        for inventory in inventories[folder_of(file)] or [()]:
            groups[inventory[0] if inventory else file, inventory].append(file)
    projects: list[Project] = []
    used: set[str] = set()
    for (main, inventory), entries in groups.items():
        repository = Repository(access, products)
        runs = _run(repository, inventory, entries, variables)
        used |= {os.path.realpath(role) for run in runs.values() for role in run.roles}
        projects += _projects(main, repository, runs)
    for file in sorted(roles):
        if os.path.realpath(join(file, "../..")) not in used:
            repository = Repository(access, products)
            projects += _projects(file, repository, _run(repository, (), [file], variables, is_role=True))
    return projects


def _run(
    repository: Repository, files: Sequence[str], entries: list[str], extra: Mapping[str, str], *, is_role: bool = False
) -> dict[str, Run]:
    inventory, sandbox = Inventory(repository, files), Sandbox()
    runs = {file: Run(repository, inventory, sandbox, extra) for file in entries}
    for file, run in runs.items():
        reported, sandbox.budget.steps = len(repository.problems), 0
        with repository.reporting():
            try:
                if is_role:
                    run.role(join(file, "../.."))
                else:
                    run.playbook(file)
            except TooLarge as error:
                if not any(str(error) in fields_of(seen.message).values() for seen in repository.problems[reported:]):
                    raise Invalid(Scalar("", repository.source(file)), str(error)) from error
    return runs


def _projects(main: str, repository: Repository, runs: dict[str, Run]) -> Iterator[Project]:
    covers = _covered(repository, runs)
    is_relevant = covers or any(
        repository.broker_word.search(file + text.text) for file, text in repository.texts.items()
    )
    for variant, hosts in _variants(runs):
        project = Project(main, variant, texts=repository.texts, covers=set(covers), environment_file=main)
        for name, host in hosts.items():
            with repository.reporting():
                add_services(project, name, host, repository.access, repository.products)
        if project.services:
            project.covers |= repository.texts.keys() - _with_unread_links(repository, runs)
        if project.services or is_relevant:
            project.problems = repository.problems
            yield project


def _variants(runs: dict[str, Run]) -> Iterator[tuple[str, dict[str, Host]]]:
    """Combine the playbooks of an inventory. Those that write different content to one file are alternatives."""
    writers: dict[tuple[str, str], dict[str, str]] = defaultdict(dict)
    for playbook, run in runs.items():
        for name, host in run.hosts.items():
            for path, file in host.files.items():
                writers[name, path].setdefault(file.text, playbook)
    rivals = sorted({playbook for one in writers.values() if len(one) > 1 for playbook in one.values()})
    for chosen in rivals or [""]:
        hosts: dict[str, Host] = defaultdict(Host)
        for playbook in sorted(runs, key=chosen.__eq__):
            for name, host in runs[playbook].hosts.items():
                hosts[name].addresses |= host.addresses
                hosts[name].files |= host.files
                for kind, requests in host.requests.items():
                    hosts[name].requests[kind] += requests
        yield chosen and os.path.relpath(os.path.splitext(chosen)[0], os.path.commonpath(rivals) or "."), hosts


def _covered(repository: Repository, runs: dict[str, Run]) -> set[str]:
    """Return the broker configs that tasks install, or would install under other conditions."""
    folders = {*map(folder_of, runs), *(role for run in runs.values() for role in run.roles)}
    sources = "\n".join(line for text in repository.texts.values() for line in re.findall(r"\bsrc[:=].*", text.text))
    files = (file for one in folders for part in ("templates", "files") for file in repository.walk(join(one, part)))
    named = (file for file in files if file not in repository.copied and os.path.basename(file) in sources)
    products = repository.products
    configs = {
        file for file in filter(products.may_be_config, named) if product_of(file, repository.preview(file), products)
    }
    # After a problem, a task may have been missed and not skipped.
    return repository.installed | (set() if repository.problems else configs)


def _with_unread_links(repository: Repository, runs: dict[str, Run]) -> set[str]:
    """Return the files that may define links in a skipped task, or in a command line that a variable holds."""
    skipped = (task for run in runs.values() for task in run.other_tasks.values())
    return {file for task in skipped if (file := _with_links(task, repository.products))} | {
        file
        for file, text in repository.texts.items()
        if unread.find(file, text.text.encode("utf-8", "replace"), repository.products, only_commands=True)
    }


def _with_links(task: Table, products: Products) -> str | None:
    """Return the file of a task that was not evaluated, if the task could define links."""
    first = next(iter(task.at.values()))
    end = max((one.end for _, one in walk(task)), default=0)
    text = first.source.text.text[first.start : end].encode("utf-8", "replace")
    return first.source.file if unread.find("task.yml", text, products) else None
