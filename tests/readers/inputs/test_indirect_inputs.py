"""Every command sees the files that only supply values, links or images to a deployment."""

import os
import subprocess
from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.tools.lsp.folder import Folder
from momlint.tools.lsp.texts import EditorText
from tests.readers.formats.kubernetes.deployed_sites import ENVSUBST, both
from tests.readers.formats.kubernetes.manifests import broker, dump
from tests.support.repositories import mosquitto, run, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]
MANIFEST = {"b.yaml": dump(*broker("${SITE}", "${PEER}"))}
IMAGES = {
    "compose.yaml": "services: {hub: {build: {context: ., args: {PEER: edge}}}, edge: {image: own/mosquitto}}",
    "Dockerfile": "FROM eclipse-mosquitto\nARG PEER\n"
    f"RUN cat <<END > /mosquitto/config/mosquitto.conf\n{mosquitto('$PEER')}END\n",
}
BUILD = "all:\n\tdocker build -t own/mosquitto --build-arg PEER={} .\n"
#: The other files, the changed file, and its text without and with a loop.
CASES = {
    "make-values": (MANIFEST, "Makefile", both("\t" + ENVSUBST, "far.example"), both("\t" + ENVSUBST)),
    "image": (IMAGES, "Makefile", BUILD.format("far.example"), BUILD.format("hub")),
}
each_case = pytest.mark.parametrize(("others", "file", "good", "bad"), CASES.values(), ids=CASES)


@each_case
def test_the_hook_and_diff_see_a_change_and_fix_leaves_it(others, file, good, bad):
    write({**others, file: good})
    for command in ("init -q", "add .", "-c user.name=test -c user.email=test@example.com commit -qm first"):
        subprocess.run(["git", *command.split()], check=True)
    write({file: bad})
    assert "MOM801" in run("check", "--engine=graph", "--force-exclude", "--changed", file)[1]
    assert "MOM801" not in run("check", "--engine=graph", ".", "--exclude", file)[1]
    assert run("diff", "--base", "HEAD")[0] == 1
    assert run("fix", ".")[0] == 1
    assert all(Path(name).read_text() == text for name, text in {**others, file: bad}.items())


@each_case
def test_the_language_server_sees_unsaved_text(others, file, good, bad):
    write({**others, file: good})
    folder, path = Folder(lambda _: Options(engine="graph")), os.path.abspath(file)
    folder.roots = [os.getcwd()]
    for text in (good, bad, good):
        folder.put(path, EditorText(text, "utf-16"))
        found = {finding.code for unit in folder.units(path) for finding in folder.report(unit).findings}
        assert ("MOM801" in found) == (text == bad)
