"""The law of the round trip: the written files of a proved design are proved, with the design's promises.

Run many seeds in one process with

    python -m tests.deployments.designs.round_trip PRODUCT --seeds 500 --keep /tmp/disagreements

It prints each disagreement and the counts. `--keep` saves the design and the files of each disagreement.
"""

import argparse
import importlib
import json
import random
import shutil
import tempfile
import traceback
from collections import Counter
from pathlib import Path
from typing import NamedTuple

import yaml

import momlint
from momlint.findings.verdict import State, Status
from momlint.model.topology.load import load_source
from momlint.plan.design import design_of
from momlint.readers.interface import link_design
from momlint.source.reader import read_any
from momlint.tools.compose.printing import completed, printed
from momlint.tools.folders.target import Numbers, Refused
from tests.deployments.designs.variations import vary
from tests.reference import cluster_generator
from tests.support.repositories import write

PRODUCTS = ("mosquitto", "kafka", "rabbitmq", "nats")
#: The generators: those of `tests.support.designs`, the same with `variations`, and the clusters of the reference.
SOURCES = ("plain", "varied", "reference")
COMPARED = "deployment: deploy\ndesign: true\n"
CLIENTS = ("producer", "consumer")
#: This limit takes no promise away. It is what the comparison itself leaves out.
_LIMITS_OF_COMPARISON = {"built-in-topics"}


class Trip(NamedTuple):
    """`outcome` is ``not proved``, ``refused``, ``confirmed`` or ``disagrees``. `details` has the reasons."""

    outcome: str
    details: tuple[str, ...] = ()
    files: dict[str, str] | None = None


def design_text(product, seed, source="plain"):
    """Return a design from one of the `SOURCES`."""
    chance = random.Random(seed)
    if source == "reference":
        generated = cluster_generator.generate(product, 2 * seed)
    else:
        generated = importlib.import_module(f"tests.support.designs.{product}").random_design(chance)
    document = json.loads(json.dumps(generated))  # Its entries then share no list.
    if source == "varied":
        vary(document, chance)
    return yaml.safe_dump(document, sort_keys=False, default_flow_style=None)


def check(folder, **options):
    return momlint.check(Path(folder, "topology.yaml"), root=folder, engine="graph", jobs=1, **options)


def round_trip(text, folder):
    """Write a design and its files to an empty folder, and compare the two verdicts."""
    write({"topology.yaml": text}, folder)
    alone = check(folder)
    if alone.verdict.status is not Status.PROVED:
        return Trip("not proved")
    (loaded,) = load_source(read_any(text.encode(), str(Path(folder, "topology.yaml"))), link_design=link_design)
    try:
        project = completed(printed(design_of(loaded, alone.verdict.settings), Numbers()), "design", {})
    except Refused as refused:
        return Trip("refused", tuple(refusal.reason for refusal in refused.refusals))
    files = project.files | project.owner_files
    write(files, Path(folder, "deploy"))
    write({"topology.yaml": text + COMPARED}, folder)
    deployed = check(folder)
    details = [*findings_beyond(alone, deployed)]
    if deployed.verdict.status is not Status.PROVED:
        details.append(f"the verdict is {deployed.verdict.status}")
    else:
        details += lost_promises(alone.verdict, deployed.verdict, _clusters_of(loaded))
        # The files cannot have the settings of a part that was left out.
        if not (
            any("leave out" in note for note in project.notes)
            or any(broker.external for broker in loaded.topology.brokers)
        ):
            unwritten = (setting for setting in deployed.verdict.settings if setting.where.kind not in CLIENTS)
            details += (f"lists `{setting.name}` for {setting.where}" for setting in unwritten)
    return Trip("disagrees" if details else "confirmed", tuple(details), files)


def findings_beyond(before, after):
    """Describe the errors and warnings of a report whose rule has no finding in an earlier one."""
    known = {finding.code for finding in before.findings}
    for finding in after.findings:
        if finding.code not in known and (finding.severity != "note" or after.verdict.status is not Status.PROVED):
            yield f"{finding.code} {Path(finding.file).name}:{finding.span.start.line}: {finding.message}"


def lost_promises(before, after, cluster_of):
    """Describe what the verdict `after` promises less than `before`. `cluster_of` has the cluster of each server."""

    def clusters(names):
        return {cluster_of.get(name, name) for name in names}

    def proved(verdict):
        requirements = {entry.topic for entry in verdict.requirements if entry.state is State.HOLDS}
        return requirements | {entry.name for entry in verdict.properties if entry.state is State.HOLDS}

    def with_written_keys(keys):
        # Between the servers of a cluster, overlaps such as `readers from orders.>` replace the entry `readers`.
        return keys | {key.partition(" from ")[0] for key in keys if isinstance(key, str)}

    def exempt(verdict):
        routes = verdict.exemptions
        return {(route.topic, *sorted(clusters([route.publisher, route.subscriber])), route.colour) for route in routes}

    def new_exemptions():
        # A design counts no route within one cluster beside others. It promises none while that cluster is lost.
        lost = {(cluster, colour) for _, *ends, colour in exempt(before) for cluster in ends}
        for route in exempt(after) - exempt(before):
            _, cluster, *others, colour = route
            if others or not ((cluster, colour) in lost or cluster in clusters(before.unprotected)):
                yield route

    def safe(verdict):
        return {topic for claim in verdict.acknowledgements for topic in claim.topics} - {
            topic for claim in verdict.acknowledgements if claim.lost_in for topic in claim.topics
        }

    def levels(verdict):
        # After `among`, a design names a cluster and its deployment names the servers.
        losses = [(level.topics, level.survives.partition(" among ")[0]) for level in verdict.service_levels]
        return {(topic, loss) for topics, loss in losses for topic in with_written_keys(set(topics))}

    def of_clients(verdict):
        settings = (setting for setting in verdict.settings if setting.where.kind in CLIENTS)
        return {(setting.name, setting.value, name) for setting in settings for name in setting.where.names}

    def limits(verdict):
        return {limit.name for limit in verdict.limits} - _LIMITS_OF_COMPARISON

    losses = {
        "does not prove": proved(before) - with_written_keys(proved(after)),
        "exempts": set(new_exemptions()),
        "leaves unprotected": clusters(after.unprotected) - clusters(before.unprotected),
        "does not keep the acknowledged messages of": safe(before) - safe(after),
        "lacks the service level": levels(before) - levels(after),
        "does not list": of_clients(before) - of_clients(after),
        "does not cover": limits(after) - limits(before),
    }
    return [f"{what} {sorted(map(str, lost))}" for what, lost in losses.items() if lost]


def _clusters_of(loaded):
    return {member.name: cluster for cluster, members in loaded.origins.members.items() for member in members}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("product", choices=PRODUCTS)
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--seeds", type=int, default=20, help="the number of proved designs")
    parser.add_argument("--source", choices=SOURCES, default="plain", help="the generator of the designs")
    parser.add_argument("--keep", type=Path, help="a folder for the disagreements")
    arguments = parser.parse_args()
    if (arguments.product, arguments.source) == ("mosquitto", "reference"):
        parser.error("the reference generates clusters, and Mosquitto has none")
    counts, seed = Counter(), arguments.first
    while counts.total() - counts["not proved"] < arguments.seeds:
        with tempfile.TemporaryDirectory() as folder:
            try:
                trip = round_trip(design_text(arguments.product, seed, arguments.source), folder)
            except Exception:  # noqa: BLE001  The series goes on, and reports the crash.
                trip = Trip("disagrees", (traceback.format_exc(limit=-3),))
            if trip.outcome in ("disagrees", "refused"):
                print(f"seed {seed} {trip.outcome}:", *dict.fromkeys(trip.details), sep="\n  ", flush=True)
            if trip.outcome == "disagrees" and arguments.keep:
                kept = arguments.keep / f"{arguments.product}-{seed}"
                shutil.rmtree(kept, ignore_errors=True)
                shutil.copytree(folder, kept)
        counts[trip.outcome] += 1
        seed += 1
    print(f"{arguments.product}, seeds {arguments.first} to {seed - 1}: {dict(sorted(counts.items()))}")
    return 1 if counts["disagrees"] else 0


if __name__ == "__main__":
    raise SystemExit(main())
