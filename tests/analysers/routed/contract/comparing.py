"""Compare a report with the results of the oracle."""

from momlint.findings import Report
from tests.analysers.routed.contract.oracle import Expected, Topology

#: The rules compared with the oracle.
CODES = ("MOM301", "MOM304", "MOM401", "MOM402", "MOM403", "MOM404", "MOM405", "MOM409", "MOM501", "MOM502", "MOM601")
CODES += ("MOM602",)
#: The rules that report lost messages.
LOSING = ("MOM301", "MOM302", "MOM303", "MOM304", "MOM403", "MOM404", "MOM405")


def differences(topology: Topology, expected: Expected, found: Report) -> list[object]:
    """Return the differences between the report and the oracle's results."""
    codes = {finding.code for finding in found.findings}
    wrong: list[object] = []
    # The input is valid, and every query must be decided.
    wrong += sorted(codes & {"MOM101", "MOM102", "MOM103", "MOM104", "MOM106", "MOM108", "MOM901", "MOM902"})
    # MOM404 supersedes other findings about conflicting routes.
    doubled = {"MOM304", "MOM403", "MOM405"} if "MOM404" in codes else set()
    # MOM502 supersedes MOM501, and MOM302 or MOM303 can supersede MOM403.
    reported = ({"MOM501"} if "MOM502" in codes else set()) | ({"MOM403"} if codes & {"MOM302", "MOM303"} else set())
    for code in CODES:
        if code in reported - codes:
            continue
        if code not in expected.open and code not in doubled and (code in codes) != (code in expected.fires):
            wrong.append((code, "found" if code in codes else "expected"))
    losing = [finding for finding in found.findings if finding.code in LOSING]
    # The findings must cover exactly the pairs and topics that lose messages.
    ends = {end for end, _ in expected.walks.values()}
    if {"MOM302", "MOM303"} & codes and not ends & {"loop", "black hole", "missing", "no neighbour", "failed"}:
        wrong.append(("a walk is lost", sorted(codes)))
    if expected.broken and not doubled:
        counted = sum(finding.affected.pairs for finding in losing if finding.affected)
        topics = {name for finding in losing if finding.affected for name in finding.affected.topics}
        if counted < len(expected.broken):
            wrong.append(("pairs", counted, sorted(expected.broken)))
        lost = {name for pair in expected.broken for name in topology.pairs[pair]}
        if topics != lost:
            wrong.append(("topics", topics, lost))
    for finding in found.findings:
        if finding.code in {"MOM302", "MOM303"} and finding.witness is not None and not doubled:
            witness = finding.witness
            # A failure without a colour is identified by its failed elements.
            colour = f"if {', '.join(witness.cut)} fail" if witness.colour is None and witness.cut else witness.colour
            key = (colour, witness.source or witness.walk[0], witness.destination or "")
            walks = [expected.walks[key]] if key in expected.walks else []
            if not walks or walks[0][0] == "arrives" or list(witness.walk)[: len(walks[0][1])] != walks[0][1]:
                wrong.append(("witness", finding.code, key, witness.walk, walks))
    errors = (expected.fires - {"MOM501"}) or expected.has_cut or any(end != "arrives" for end in ends)
    if bool(found.summary.errors) != bool(errors) and not expected.open:
        wrong.append(("errors", found.summary.errors))
    return wrong
