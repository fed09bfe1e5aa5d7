"""The law of agreement: the other commands give the answer of ``check``, or say what they do not cover."""

import json
import random
import re
import tempfile
from contextlib import chdir

import z3

from tests.reference.bridged import Reference
from tests.reference.bridged_comparison import check, is_undecided, reported_kinds, rule_files, text_of
from tests.reference.bridged_generator import generate
from tests.reference.bridged_levels import has_levels, with_levels
from tests.support.repositories import run, write
from tests.support.verdicts import own_severity

FILE = "topology.yaml"
#: The exit code of a command that cannot decide.
UNDECIDED = 3


def agreement(document, seed, report):
    """Compare one of the commands with ``check``. The seed selects the first one to try."""
    if is_undecided(report):
        return None
    commands = [_trace, _why, _diff, _view, _export]
    first = seed // 2 % len(commands)
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        write({FILE: text_of(document)} | rule_files(document))
        for command in commands[first:] + commands[:first]:
            lines = command(document, seed, report)
            if lines is not None:
                return [f"{command.__name__.strip('_')} {line}" for line in lines]
    return None


def _normal_faults(report, *codes):
    """Return the findings with one of the codes that need no failure, except for warnings about a lost part."""
    findings = [finding for finding in report.findings if finding.code in codes and finding.witness]
    findings = [finding for finding in findings if own_severity(finding) == "error" or finding.code == "MOM804"]
    return [finding for finding in findings if not (finding.witness.colour or finding.witness.cut)]


def _follow(command, source, destination, topic, failed=()):
    arguments = ["--from", source, "--to", destination, "--topic", topic, "--format", "json"]
    code, output = run(command, FILE, *arguments, *(part for name in failed for part in ("--fail", name)))
    return code, json.loads(output or "{}")


def _follows_alike(command, document, seed, report):
    """Follow a required message of a proved file, or the message of a loss."""
    reference, rng = Reference(document), random.Random(seed)
    if report.verdict.status == "proved":
        routes = [route for route in reference.requirements if route.publisher.home != route.subscriber.home]
        routes = [route for route in routes if route.publisher.has_prefix]
        if not routes:
            return None
        route = rng.choice(routes)
        ends = route.publisher.home, route.subscriber.home
        failures = [] if "unprotected" in reference.failures else reference.tolerated()
        failures = [failed for failed in failures if reference.binds(failed, route.subscriber)]
        failed = rng.choice([(), *(sorted(failed) for failed in failures if failed.isdisjoint(ends))])
        code, answer = _follow(command, *ends, route.topic, failed)
        if code == UNDECIDED:
            return None
        return [] if code == 0 and answer.get("certain", True) else ["loses a message of a proved file"]
    # A message that arrives under the wrong name counts as arrived. The answer then reports the entry that loses it.
    renames = reference.renamings or any("prefix" in broker for broker in document["brokers"].values())
    for finding in _normal_faults(report, "MOM803"):
        witness, has_entry = finding.witness, finding.affected and finding.affected.topics
        if witness.source and witness.topic and witness.source != witness.destination and (has_entry or not renames):
            code, answer = _follow(command, witness.source, witness.destination, witness.topic)
            is_lost = any(entry["result"] == "lost" for entry in answer.get("requirements", ()))
            return ["delivers a lost message"] if code == 0 and answer.get("certain", True) and not is_lost else []
    return None


def _trace(document, seed, report):
    return _follows_alike("trace", document, seed, report)


def _why(document, seed, report):
    return _follows_alike("why", document, seed, report)


def _diff(document, seed, report):
    """Compare a faulty file with the sound one that it came from, and a sound file with itself."""
    document_of = with_levels if has_levels(document) else generate
    old = document_of(seed - 1) if seed % 2 else document
    if "rules" in document:
        return None  # `diff` does not check custom rules.
    if (check(old) if seed % 2 else report).verdict.status != "proved":
        return None
    write({f"old/{FILE}": text_of(old), f"new/{FILE}": text_of(document)})
    code, _ = run("diff", f"old/{FILE}", f"new/{FILE}")
    is_refuted = any(own_severity(finding) == "error" for finding in report.findings)  # `diff` only lists a doubt.
    if report.verdict.status == "failed" and is_refuted and code not in (1, UNDECIDED):
        return [f"passes a new {' or '.join(sorted(reported_kinds(report)))}"]
    return ["fails a proved file"] if report.verdict.status == "proved" and code not in (0, UNDECIDED) else []


def _view(document, seed, report):
    run("view", FILE, "--output", "page.html")
    with open("page.html", encoding="utf-8") as file:
        page = json.loads(re.search(r'<script id="data"[^>]*>(.*?)</script>', file.read(), re.DOTALL)[1])
    lines = [] if page["status"] == report.verdict.status else ["has another verdict"]
    # A subscription that gets nothing from anywhere has no route to draw.
    losses = [finding for finding in _normal_faults(report, "MOM803") if finding.witness.source and finding.affected]
    losing = {topic for finding in losses for topic in finding.affected.topics}
    for requirement in page["requirements"]:
        if "usual" in requirement:
            results = {requirement["usual"][0], *(result[0] for result in requirement["others"].values())}
            if requirement["state"] == "holds" and "fails" in results:
                lines.append("draws a fault of an entry that holds")
            if requirement["topic"] in losing and results == {"holds"}:
                lines.append("draws no fault of an entry that loses a message")
    return lines


def _export(document, seed, report):
    """Solve the SMT-LIB export. It says that it omits `tolerate`, latencies and subscriptions without publications."""
    has_fault = _normal_faults(report, "MOM801", "MOM804", "MOM819", "MOM803")
    reference = Reference(document)
    if not (has_fault or report.verdict.status == "proved") or any(reference.normal.unserved_subscriptions()):
        return None
    code, script = run("render", FILE, "--to", "smt2")
    # Without deduplication, the export finds further loops and duplicates. It also has each link at its first address.
    if code != 0 or re.search(r"^; Omitted.*(deduplicated|stay at a standby)", script, re.MULTILINE):
        return None
    if re.search(r"^; Omitted.*several names", script, re.MULTILINE) and _normal_faults(report, "MOM804"):
        return None
    context = z3.Context()
    answers = z3.Z3_eval_smtlib2_string(context.ref(), f"(set-option :rlimit 5000000)\n{script}").splitlines()[1::2]
    if "unknown" in answers:
        return None
    if has_fault:
        return [] if "sat" in answers else [f"proves a file with {has_fault[0].code}"]
    return ["refutes a proved file"] if "sat" in answers else []
