"""Builds a container that runs MirrorMaker 1."""

import json


def compose(*commands):
    service = {"image": "confluentinc/cp-kafka", "volumes": [".:/c"], "working_dir": "/c"}
    lines = (f"  m{number}: {json.dumps({**service, 'command': command})}\n" for number, command in enumerate(commands))
    return {"compose.yaml": "services:\n" + "".join(lines)}


def one_container(*commands):
    return compose(["sh", "-c", " & ".join(commands)])
