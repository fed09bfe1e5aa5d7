"""Select each error of many faulty files in a browser, and compare its drawing with the file and the error's witness.

Usage: python -m tests.tools.view.case_series COUNT [FIRST]

COUNT is the number of faulty files, and FIRST the first routed seed.
"""

import sys
import tempfile
from collections import Counter
from itertools import count, islice, pairwise
from pathlib import Path

import yaml

from momlint.checking import Options
from momlint.report.causes import by_cause
from momlint.tools.view.gathering import MAX_TOPOLOGIES, gather
from momlint.tools.view.page import page
from tests.reference import bridged_comparison, routed_series
from tests.reference.bridged_generator import generate
from tests.reference.routed import link_name
from tests.support.timing import HANG_SECONDS
from tests.tools.view.browsers import open_browser

#: Select each error, and return the names of what the diagram marks. A stack counts only as failed.
DRAWINGS = """
const all = (selector) => [...document.querySelectorAll(selector)];
return all("#findings .error button").map((button) => {
  button.click();
  const { estate } = momlint.now();
  const members = (selector, elements, key) =>
    all(selector).map((node) => elements[node.dataset[key]].members || [node.dataset[key]]);
  const names = (groups) => groups.flat().map((broker) => estate.brokers[broker].id);
  const single = (selector, key = "broker") =>
    names(members(selector, estate.brokers, key).filter((group) => group.length === 1));
  const links = (selector) => members(selector, estate.links, "link").flat().map((link) => estate.links[link]);
  const ends = (selector) => links(selector).map(({ tail, head }) => names([tail, head]).sort());
  return {
    finding: Number(button.dataset.finding),
    text: momlint.$("middle").innerText,
    failed: [
      ...names(members("#drawing .broker.failed", estate.brokers, "broker")),
      ...links("#drawing .cable.failed").map(({ id }) => id),
    ],
    path: single(".broker.on"), hops: ends(".cable.walk"), refused: ends(".cable.refused"), used: ends(".cable.used"),
    missing: all("#drawing .none").length,
    start: single(".badge.start", "at"), stop: single(".badge.stop", "at"),
    goal: single(".broker.goal, .design .broker.fault"),
  };
});
"""


def candidates(first=0):
    """Yield the name and the text of bridged and routed files in turn. Some routed ones have no error."""
    for seed in count(first):
        yield f"bridged-{2 * seed + 1}.yaml", bridged_comparison.text_of(generate(2 * seed + 1))
        yield f"routed-{seed}.yaml", routed_series.text_of(routed_series.topology_of(seed))


def failed_parts(document, witness):
    """Return the brokers and links that fail in a witness, from the file alone."""
    colours = document.get("colours") or document.get("failures", {}).get("colours", {})
    waiting, parts = [*witness.cut, *colours.get(witness.colour, ())], set()
    links = document.get("links", ())
    for name in waiting:
        if name in document["brokers"]:
            parts.add(name)
        elif name in document.get("groups", {}):
            waiting += document["groups"][name]
        else:
            parts.update(link_name(link) for link in links if name in (link_name(link), link.get("connection")))
            parts.update(broker for broker, keys in document["brokers"].items() if (keys or {}).get("site") == name)
    return parts


def flaws_of(finding, document, drawing):
    """Yield what the drawing of an error lacks."""
    witness = finding.witness
    if "Nothing is lost" in drawing["text"]:
        yield "says that nothing is lost"
    if witness is None:
        return
    failed = failed_parts(document, witness)
    if not failed <= set(drawing["failed"]):
        yield f"lacks the failure of {sorted(failed.difference(drawing['failed']))}"
    for walk in filter(None, (witness.walk, *(path.split(" → ") for path in witness.paths))):
        for hop in map(sorted, pairwise(walk)):
            if hop in drawing["refused"]:
                break
            if hop not in drawing["hops"] and not drawing["missing"]:
                yield f"lacks the hop {hop}"
        if walk[0] not in drawing["path"]:
            yield f"lacks the start {walk[0]}"
    if witness.source and witness.destination:
        if not drawing["path"]:
            yield "has no path"
        if witness.destination not in drawing["path"] + drawing["goal"]:
            yield f"lacks the destination {witness.destination}"
    if finding.code == "MOM308" and "hub" in finding.data:
        uplink = sorted((finding.data["broker"], finding.data["hub"]))
        if uplink not in drawing["used"]:
            yield f"lacks the uplink {uplink}"


def compared(browser, folder, files):
    """Open some files on one page. Yield the file, the error and the flaws of each drawing."""
    texts = {str(folder / name): text for name, text in files}
    for file, text in texts.items():
        Path(file).write_text(text)
    with routed_series.without_root_causes():
        content = gather([*texts], Options(engine="graph"))
    (folder / "page.html").write_text(page(content, "series"), encoding="utf-8")
    browser.get((folder / "page.html").as_uri())
    findings = by_cause(content.report.findings)
    documents = {file: yaml.load(text, yaml.CSafeLoader) for file, text in texts.items()}
    for drawing in browser.execute_script(DRAWINGS):
        finding = findings[drawing["finding"]]
        yield Path(finding.file).name, finding, [*flaws_of(finding, documents[finding.file], drawing)]


def main(wanted, first=0):
    browser, files, totals = open_browser(1400, 900), candidates(first), Counter()
    browser.set_page_load_timeout(HANG_SECONDS)
    browser.set_script_timeout(HANG_SECONDS)
    faulty = set()
    try:
        while len(faulty) < wanted:
            with tempfile.TemporaryDirectory() as folder:
                for name, finding, flaws in compared(browser, Path(folder), islice(files, MAX_TOPOLOGIES)):
                    faulty.add(name)
                    totals["errors"] += 1
                    totals["flawed"] += bool(flaws)
                    totals[finding.code] += 1
                    if flaws:
                        print(name, finding.code, finding.message, finding.witness, flaws)
            kinds = Counter(name.partition("-")[0] for name in faulty)
            print(dict(kinds), dict(totals), browser.get_log("browser"), flush=True)
    finally:
        browser.quit()


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
