"""Take the screenshots for the documentation. Review them before you commit.

Usage: python scripts/generate/take_screenshots.py

Needs selenium and Debian's chromium and chromium-driver.
"""

from __future__ import annotations

import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

ROOT = Path(__file__).parents[2]
sys.path.insert(0, str(ROOT))

from tests.tools.studio.serving import studio  # noqa: E402
from tests.tools.view.browsers import Browser, open_browser  # noqa: E402
from tests.tools.view.estates import write_estate  # noqa: E402

IMAGES = ROOT / "docs" / "images"


def momlint(*arguments: str, folder: Path = ROOT) -> None:
    subprocess.run([sys.executable, "-m", "momlint", *arguments], cwd=folder, check=True)


def take(browser: Browser, page: str, image: str, steps: Sequence[str]) -> None:
    browser.get(page)
    for step in steps:
        browser.execute_script(step)
        time.sleep(2.5)
    browser.save_screenshot(str(IMAGES / image))


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        failure, aws = Path(folder, "failure.html"), Path(folder, "aws.html")
        platform = shutil.copytree(ROOT / "tests" / "journeys" / "platform", Path(folder, "platform"))
        topics = platform / "base" / "kafka" / "topics.yaml"
        topics.write_text(topics.read_text().replace("replicas: 3", "replicas: 2"))
        momlint("view", "-q", "-o", str(failure), folder=platform)
        retail = Path(folder, "retail")
        retail.mkdir()
        write_estate(retail, "retail", has_mistake=True)
        momlint("view", "-q", "topology.yaml", "-o", "case.html", folder=retail)
        momlint("view", "-q", "examples/products/aws", "-o", str(aws))
        momlint("view", "-q", "examples/topologies/triangle/topology.yaml", "--svg", "--scenario", "2", "--from", "1",
                "--to", "2", "-o", str(IMAGES / "view-triangle.svg"))  # fmt: skip
        momlint(
            "view",
            "-q",
            "examples/formats/requirements/topology.yaml",
            "--svg",
            "-o",
            str(IMAGES / "view-requirements.svg"),
        )
        browser = open_browser(1400, 900)
        try:
            take(browser, failure.as_uri(), "view-light.png", [])
            take(browser, (retail / "case.html").as_uri(), "view-case.png", [])
            take(browser, aws.as_uri(), "view-dark.png", ["document.getElementById('theme').click()"])
            edited = Path(folder, "abilene.yaml")
            edited.write_bytes((ROOT / "examples" / "real-networks" / "abilene.yaml").read_bytes())
            # Use a relative path, so that the screenshot shows no local folder.
            with studio(Path(edited.name), edited.parent) as running:
                take(browser, running.address, "studio.png", [
                    "document.querySelector('#studio [value=fail]').click()",
                    "document.querySelector('#elements summary').click()",
                    *(f"[...document.querySelectorAll('#elements table:last-child button')].filter((one) => "
                      f"one.textContent.includes('seattle'))[{n}].click();"
                      "document.querySelector('#detail .fails').click()" for n in (0, 1)),
                    "scrollTo(0, 0); document.getElementById('panel').scrollTop = 0",
                ])  # fmt: skip
                take(browser, running.address, "studio-forms.png", [
                    "document.querySelector('#elements summary').click()",
                    "[...document.querySelectorAll('#elements table:last-child button')].find((one) => "
                    "one.textContent.includes('seattle')).click();"
                    "[...document.querySelectorAll('#detail button')]"
                    ".find((one) => one.textContent === 'Change link').click()",
                    "scrollTo(0, 0)",
                ])  # fmt: skip
                browser.execute_script("window.onbeforeunload = null")
                browser.get("about:blank")
        finally:
            browser.quit()


if __name__ == "__main__":
    main()
