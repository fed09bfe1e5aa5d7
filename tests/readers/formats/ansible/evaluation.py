"""Runs ansible-core, and momlint's evaluation of the same playbooks."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from momlint.base.access import Access
from momlint.readers.formats.ansible.outlines import EntryOutlines
from momlint.readers.formats.ansible.projects import InventoryPlaybooks
from momlint.readers.formats.ansible.repository import AnsibleRepository
from momlint.readers.formats.ansible.start_commands import PlaybookCommand, PlaybookCommands
from momlint.readers.inputs.packagings import known_products


def evaluated(playbook, *inventory):
    """Return momlint's result for a playbook below the current folder."""
    repository = AnsibleRepository(Access("."), known_products())
    outlines = EntryOutlines(repository.fresh())
    outlines.playbook(playbook)
    return InventoryPlaybooks(outlines, inventory, [playbook], {}, PlaybookCommands(repository, ())).evaluate(
        PlaybookCommand()
    )


def installed(playbook, *inventory):
    """Return the text of each broker file, by host and path."""
    hosts = evaluated(playbook, *inventory).runs[playbook].hosts
    return {name: {path: file.text for path, file in host.files.items()} for name, host in hosts.items()}


def run_ansible(program, *arguments, folder):
    """Return the output of a program of ansible-core. `python` is its interpreter. It keeps its files in `folder`."""
    playbook = shutil.which("ansible-playbook")
    if playbook is None:
        if os.environ.get("MOMLINT_TEST_ANSIBLE") == "1":
            pytest.fail("MOMLINT_TEST_ANSIBLE=1 requires ansible-playbook on PATH")
        pytest.skip("ansible-playbook is not on PATH")
    environment = {"PATH": os.environ["PATH"], "HOME": str(folder), "LC_ALL": "C.UTF-8"}
    command = [Path(playbook).resolve().with_name(program), *arguments]
    options = {"cwd": folder, "env": environment, "stdin": subprocess.DEVNULL, "capture_output": True, "text": True}
    result = subprocess.run(command, check=False, **options)
    assert result.returncode == 0, result.stdout[-2_000:] + result.stderr[-2_000:]
    return result.stdout


MAIN = "/etc/mosquitto/mosquitto.conf"


def copy(path, content):
    return {"copy": {"dest": path, "content": content}}
