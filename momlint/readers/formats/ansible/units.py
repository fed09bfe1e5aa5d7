"""Finds the config files with which systemd units and their overrides start a broker."""

from __future__ import annotations

import re

from momlint.base.phrasing import phrase
from momlint.readers.formats.ansible.model import ManagedHost, Task
from momlint.readers.formats.ansible.other_modules import host_path
from momlint.readers.formats.ansible.repository import AnsibleRepository

#: A line such as ``ExecStart=-/usr/sbin/mosquitto``. Group 1 is the command with its continuation lines, and without
#: systemd's prefixes.
_START = re.compile(r"(?m)^[ \t]*ExecStart *= *[-@+!:]*((?:.*\\\r?\n)*+.*)")
#: An option such as ``-c /etc/a.conf`` or ``--config-file=/etc/a.conf``. Group 1 is the path.
_CONFIG = re.compile(r"""\s(?:-c|--?conf(?:ig(?:-file)?)?)[\s\\=]+["']?([^\s"']+)""")


def start_commands(unit: str, repository: AnsibleRepository) -> list[str]:
    """Return the commands in a unit's template that may start a broker with a config file."""
    commands = filter(_CONFIG.search, _START.findall(unit))
    return [command for command in commands if repository.broker_word.search(re.split(r"\s-", command)[0])]


def record_start(command: str, task: Task, host: ManagedHost) -> None:
    """Record the config file of a command that a task writes to a unit."""
    line = task.variables.text(task.at.with_value(command))
    if task.repository.products.starts_broker(line.split()):
        for path in _CONFIG.findall(line):
            message = phrase("config-not-read", path=path, why=phrase("not-in-repository"))
            host.started[host_path(path)] = task.at.problem(message, "write it with `template`, as a `.conf` file")
