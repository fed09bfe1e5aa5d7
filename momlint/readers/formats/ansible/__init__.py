"""Reads the brokers that Ansible playbooks and roles configure. Ansible itself never runs.

Start with `projects`. It runs each playbook through `playbooks`, and converts the resulting hosts with `services`.
"""

from __future__ import annotations

import re

from momlint.readers.formats.known_products import Products


def detect(name: str, data: bytes, _products: Products) -> bool:
    """Return whether a file is a playbook or the main task file of a role."""
    return is_playbook(data) or (is_role_entry(name) and re.search(rb"(?m)^ *- +[\w.]+:", data) is not None)


def is_role_entry(name: str) -> bool:
    """Return whether a path names the main task file of a role."""
    return f"/{name}".endswith(("/tasks/main.yml", "/tasks/main.yaml"))


def is_playbook(data: bytes) -> bool:
    """Return whether YAML is a list of plays."""
    if b"hosts" not in data and b"import_playbook" not in data:
        return False
    data = data.replace(b"\r", b"\n")
    first = re.match(rb"(?:[ \t\r]*+(?:#.*|---.*|%.*)?\n)*+( *-\s+)", data.removeprefix(b"\xef\xbb\xbf"))
    if first is None:
        return False
    # Matches the start of a line, up to the column of the first entry's keys.
    key = rb"(?m)^[ -]{%d}" % len(first[1].rpartition(b"\n")[2])
    if re.search(key + rb"['\"]?hosts['\"]? *:", data) and re.search(key + rb"['\"]?(?:roles|\w*tasks)['\"]? *:", data):
        return True
    return bool(re.search(key + rb"(?:ansible\.builtin\.)?import_playbook:", data))
