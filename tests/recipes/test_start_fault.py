"""Tests the recipe for a fault that stops a broker: one check in its reader, and one entry."""

import pytest

from tests.recipes.copied_source import CopiedSource
from tests.support.evidence import compose
from tests.support.repositories import write

READER = "momlint/readers/products/nats/reader.py"
NEXT_LINE = '    name, server = known_text(root.get("no_auth_user")), accounts.server\n'
CHECK = """\
    if (title := known_text(root.get("server_name"))) and title.text == "reserved":
        accounts.broker.report("MOM813", title.at, phrase("reserved-server-name"), "choose another name")
"""
ENTRY = '{"reserved-server-name": {"text": "the server refuses this name", "stops": "broker"}}'


@pytest.mark.slow
def test_check_why_and_the_verdict_agree(tmp_path):
    source = CopiedSource(tmp_path / "source")
    source.replace(READER, NEXT_LINE, CHECK + NEXT_LINE)
    source.add({"momlint/messages/reserved.json": ENTRY})
    assert source.changed() == [READER]
    for image, severity, standing in (("nats", "error", "broken"), ("acme/nats", "warning", "assumed")):
        folder = tmp_path / severity
        servers = {
            name: {"image": image, "command": ["-c", "/nats.conf"], "volumes": [f"./{name}.conf:/nats.conf"]}
            for name in ("hub", "edge")
        }
        files = {
            "hub.conf": "server_name: reserved\nleafnodes { port: 7422 }\n",
            "edge.conf": 'leafnodes { remotes: [{url: "nats-leaf://hub:7422"}] }\n',
            "compose.yaml": compose(**servers),
        }
        write(files, folder)
        assert [finding["severity"] for finding in source.findings(folder)] == [severity]
        assert "No faults found:" not in source.run("check", folder)
        answer = source.run("why", folder, "--from", "edge", "--to", "hub", "--topic", "t")
        assert f"start {standing}" in " ".join(answer.split())
