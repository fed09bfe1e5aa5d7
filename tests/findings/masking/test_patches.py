"""Test that the context of ``fix --diff`` shows no free text, and that the patch still applies."""

import shutil
import subprocess
from pathlib import Path

import pytest

from tests.support.repositories import run, write

pytestmark = pytest.mark.usefixtures("empty_folder")

SECRET = "Zx4heronQ7"
TOPOLOGY = """\
momlint: 1
brokers:
  alder:
  birch:
  damson:
links:
  - between: [alder, birch]
  - between: [birch, damsno]
  - between: [damson, alder]
topics:
  apples:
    publishers: [alder]
    subscribers: [damson]
  pears:
    publishers: [birch]
    subscribers: [damson]
  plums:
    publishers: [birch]
    subscribers: [adler]
"""
#: A line of the file, what replaces it, and the header of the first hunk.
PLACES = {
    "comment beside": ("  damson:\n", f"  damson:  # ssh root / {SECRET}\n", "@@ -6,5 +6,5 @@"),
    "comment above": ("links:\n", f"links:\n  # {SECRET} opens the router\n", "@@ -8,3 +8,3 @@"),
    "comment below": ("damsno]\n", f"damsno]\n  # root / {SECRET}\n", "@@ -8 +8 @@"),
    "ignored key": ("\ntopics:\n", f"\nx-login: root / {SECRET}\ntopics:\n", "@@ -7,3 +7,3 @@"),
    "block of text": ("links:\n", f"x-notes: |\n  {SECRET}\nlinks:\n", "@@ -8,5 +8,5 @@"),
    "out of reach": ("  alder:\n", f"  alder:  # {SECRET}\n", "@@ -5,7 +5,7 @@"),
}


def planted(place):
    old, new, _ = PLACES[place]
    write({"topology.yaml": TOPOLOGY.replace(old, new)})
    return run("fix", "--diff", "topology.yaml")[1]


@pytest.mark.parametrize("place", PLACES)
def test_only_the_hunk_beside_free_text_loses_context(place):
    patch = planted(place)
    assert SECRET not in patch
    assert patch.splitlines()[2] == PLACES[place][2]
    unaffected = "     subscribers: [damson]\n   plums:\n     publishers: [birch]\n"
    assert patch.endswith(f"@@\n{unaffected}-    subscribers: [adler]\n+    subscribers: [alder]\n")


@pytest.mark.slow
@pytest.mark.skipif(shutil.which("patch") is None, reason="needs patch")
@pytest.mark.parametrize("place", PLACES)
def test_the_patch_gives_the_fixed_file(place):
    patch = planted(place)
    expected = Path("topology.yaml").read_text().replace("damsno", "damson").replace("adler", "alder")
    subprocess.run(["patch", "-p0", "--fuzz=0"], input=patch.encode(), capture_output=True, check=True)
    assert Path("topology.yaml").read_text() == expected


def test_a_secret_in_a_changed_line_has_three_asterisks():
    write({"topology.yaml": TOPOLOGY.replace("damsno]", f"damsno]  # password: {SECRET}")})
    assert "+  - between: [birch, damson]  # password: ***\n" in run("fix", "--diff", "topology.yaml")[1]
