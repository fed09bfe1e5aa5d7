"""Edits random designs and broker files, and compares the exit code with the verdict and with a count of paths."""

import contextlib
import json
import tempfile
from collections import Counter
from pathlib import Path

import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

import momlint
from momlint.checking import Options
from momlint.tools.lsp.folder import Folder
from tests.support.budget import SCALE
from tests.support.designs import kafka, mosquitto, nats, rabbitmq
from tests.support.repositories import run, write

#: The properties that only a requirement gives a verdict.
STATED = {"delivery", "durability", "forbidden-delivery", "fault-tolerance", "budgets", "design-conformance"}
BROKERS = "abcd"
#: Each bridge leads to a later broker, so no message loops.
BRIDGES = [tail + head for number, tail in enumerate(BROKERS) for head in BROKERS[number + 1 :]]


def exit_code_of(files):
    """Check some files in every way. Assert that all agree with the verdict, and return the exit code."""
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        write(files)
        code, output = run("check", ".", "--engine", "graph", "--format", "json")
        printed = json.loads(output)
        verdict = printed["verdict"]
        errors = Counter(finding["code"] for finding in printed["findings"] if finding["severity"] == "error")
        claims = [*verdict["requirements"], *(entry for entry in verdict["properties"] if entry["name"] in STATED)]
        assert (code == 0) == (not errors and all(claim["state"] == "holds" for claim in claims)), output
        assert (code == 1) == bool(errors.keys() - {"MOM901"}), output

        hook = "--force-exclude", "--changed", "--", "topology.yaml"
        action = "--format", "github", "--also", f"json={folder}/report.txt", "--", "."
        assert [run("check", "--engine", "graph", *words)[0] for words in (hook, action)] == [code, code]

        editor = Folder(lambda _: Options(engine="graph", folders=(folder,)))
        (unit,) = editor.units(Path("topology.yaml").absolute().as_posix())
        for report in (momlint.check(".", engine="graph"), editor.report(unit)):
            assert Counter(finding.code for finding in report.findings if finding.severity == "error") == errors
            assert report.verdict.status == verdict["status"]
            assert bool(errors or report.has_open_requirement) == bool(code)
    return code


def edit(document, random):
    """Make one mistake in a design, or require more of it."""
    links, entry = document.get("links") or [{}], random.choice([*document["topics"].values()])
    link, brokers = random.choice(links), [name for name in document["brokers"] if "{" not in name]
    match random.randrange(7):
        case 0:
            links.remove(link)
        case 1:
            links.append({key: value for key, value in link.items() if key not in ("id", "connection")})
        case 2:
            link.pop(random.choice(sorted(link.keys() - {"from", "to", "between"}) or ["durable"]), None)
        case 3:
            entry["durable"] = True
        case 4 if brokers:
            entry["never"] = [random.choice(brokers)]
        case 5 if brokers:
            entry["subscribers"] = [random.choice(brokers)]
        case 6:
            entry["max_latency_ms"] = 5


@settings(max_examples=20 * SCALE)
@given(st.sampled_from([mosquitto, nats, rabbitmq, kafka]), st.randoms(use_true_random=True), st.integers(0, 2))
def test_an_edited_design_passes_exactly_if_its_requirements_hold(product, random, edits):
    document = product.random_design(random)
    for _ in range(edits):
        edit(document, random)
    exit_code_of({"topology.yaml": yaml.safe_dump(document, sort_keys=False)})


def paths(bridges, source, destination):
    if source == destination:
        return 1
    return sum(paths(bridges, head, destination) for tail, head in bridges if tail == source)


def configuration(broker, filters):
    bridges = (
        f"connection to-{head}\naddress {head}:1883\ntopic {text} out 1\n"
        for (tail, head), text in filters.items()
        if tail == broker
    )
    return f"listener 1883\nallow_anonymous true\n{''.join(bridges)}"


@settings(max_examples=25 * SCALE)
@given(
    filters=st.dictionaries(st.sampled_from(BRIDGES), st.sampled_from(["t/#", "t/#", "#", "u/#"]), min_size=3),
    allows_duplicates=st.booleans(),
    has_unread_file=st.booleans(),
)
def test_broker_files_pass_exactly_if_each_message_arrives_as_required(filters, allows_duplicates, has_unread_file):
    entry = {"publishers": ["a"], "subscribers": ["d"]} | ({"duplicates": "allow"} if allows_duplicates else {})
    brokers = {name: {"config": f"{name}.conf"} for name in BROKERS}
    files = {f"{name}.conf": configuration(name, filters) for name in BROKERS}
    files["topology.yaml"] = yaml.safe_dump({"momlint": 1, "brokers": brokers, "topics": {"t/x": entry}})
    if has_unread_file:
        files["b.conf"] += "include_dir /etc/mosquitto/elsewhere\n"
    copies = paths([bridge for bridge, text in filters.items() if text != "u/#"], "a", "d")
    holds = copies == 1 or (copies > 1 and allows_duplicates)
    code = exit_code_of(files)
    if has_unread_file:
        assert code == 3 or (code == 1 and not holds)
    else:
        assert code == (0 if holds else 1)
