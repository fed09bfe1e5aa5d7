"""Whenever momlint calls the content of a file certain, ansible-core gives the same content.

Ansible runs the generated programs with an action plugin in place of `copy`, which logs each file and writes none.
"""

import json
import os
import random
from pathlib import Path

import pytest

from tests.readers.formats.ansible import programs as ansible_programs
from tests.readers.formats.ansible.evaluation import evaluated, run_ansible
from tests.support.budget import seeds
from tests.support.repositories import write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

RECORDER = {
    "ansible.cfg": "[defaults]\ntransport = local\ninternal_poll_interval = 0.02\n",
    "action_plugins/copy.py": """\
import json
from ansible.plugins.action import ActionBase

class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        record = [task_vars["inventory_hostname"], self._task.args["dest"], self._task.args["content"]]
        with open("written.jsonl", "a") as log:
            print(json.dumps(record), file=log)
        return {"changed": True}
""",
}
PLAYBOOKS, TEMPLATES = 4, 60


def ansible_files(playbooks):
    """Return the files that Ansible writes, by host and path."""
    write(RECORDER | {"written.jsonl": ""})
    run_ansible("ansible-playbook", "-i", "inventory/hosts", *playbooks, folder=os.getcwd())
    return {(host, path): text for host, path, text in map(json.loads, Path("written.jsonl").read_text().splitlines())}


def certain_files(playbook):
    """Return the files that momlint expects, or None after a gap. The content of a file is None if it is unknown."""
    result = evaluated(playbook, "inventory/hosts")
    hosts = result.runs[playbook].hosts
    files = {(name, path): file.text for name, host in hosts.items() for path, file in host.files.items()}
    known = {key: None if "${" in text or "{% if unknown" in text else text for key, text in files.items()}
    return None if result.repository.problems else known


@pytest.mark.parametrize("seed", seeds(1))
def test_playbooks(seed):
    programs = {
        f"p{index}x": ansible_programs.Playbook(random.Random(f"{seed} {index}"), f"p{index}x")
        for index in range(PLAYBOOKS)
    }
    for program in programs.values():
        write(program.files)
    write({"inventory/hosts": "".join(program.inventory for program in programs.values())})
    real, certain, wrong = ansible_files([f"{name}.yml" for name in programs]), 0, {}
    for name in programs:
        if (files := certain_files(f"{name}.yml")) is not None:
            certain += any(files.values())
            expected = {key: text for key, text in real.items() if key[0].startswith(name)}
            if {key: text or expected.get(key) for key, text in files.items()} != expected:
                wrong[name] = files, expected
    print(f"{certain} of {PLAYBOOKS} playbooks have a certain value")
    assert wrong == {}
    assert certain >= PLAYBOOKS / 2


@pytest.mark.parametrize("seed", seeds(1))
def test_templates(seed):
    generator = random.Random(seed)
    templates = {
        f"/etc/mosquitto/conf.d/{index}.conf": ansible_programs.template(generator) for index in range(TEMPLATES)
    }
    write({f"templates/{os.path.basename(path)}": text for path, text in templates.items()})
    write({"inventory/hosts": "h\n", "group_vars/all/a.json": json.dumps(ansible_programs.VARIABLES)})
    # One task with a loop is much faster than a task for each template.
    real_task = {
        "copy": {"dest": "{{ item }}", "content": "{{ lookup('template', item | basename) }}"},
        "ignore_errors": True,
    }
    task = {"template": {"dest": "{{ item }}", "src": "{{ item | basename }}"}}
    for name, body in (("real.yml", real_task), ("site.yml", task)):
        write({name: json.dumps([{"hosts": "h", "gather_facts": False, "tasks": [body | {"loop": [*templates]}]}])})
    write({"group_vars/all/b.yml": ansible_programs.UNQUOTED})
    real, files = ansible_files(["real.yml"]), certain_files("site.yml")
    # A template that fails in Ansible has no value to compare.
    certain = {key: text for key, text in files.items() if text is not None and key in real}
    print(f"{len(certain)} of {TEMPLATES} templates have a certain value; Ansible renders {len(real)}")
    assert [(templates[key[1]], text, real[key]) for key, text in certain.items() if text != real[key]] == []
    assert len(certain) >= TEMPLATES / 2
