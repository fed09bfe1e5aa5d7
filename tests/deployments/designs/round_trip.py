"""The law of the round trip: the written files of a proved design are proved, with the design's promises.

Run many seeds in one process with

    python -m tests.deployments.designs.round_trip PRODUCT --seeds 500 --keep /tmp/disagreements
    python -m tests.deployments.designs.round_trip kafka --to strimzi --source detailed --seeds 500

It prints each disagreement, the causes of the refusals and the counts. `--keep` saves the design and the files of each
disagreement.
"""

import argparse
import importlib
import json
import random
import re
import shutil
import tempfile
import traceback
from collections import Counter
from pathlib import Path
from typing import NamedTuple

import yaml

import momlint
from momlint.checking.options import Options
from momlint.findings.verdict import State, Status
from momlint.model.topology.load import load_source
from momlint.plan.design import design_of
from momlint.readers.interface import link_design
from momlint.source.reader import read_any
from momlint.tools.compose.printing import completed, printed
from momlint.tools.folders.folder import Folder
from momlint.tools.folders.target import Numbers, Refused
from momlint.tools.strimzi import target as strimzi
from tests.deployments.designs.variations import add_kafka_details, vary
from tests.reference import cluster_generator
from tests.support.repositories import write

PRODUCTS = ("mosquitto", "kafka", "rabbitmq", "nats")
#: The generators: those of `tests.support.designs`, the same with `variations`, and the clusters of the reference.
#: A `detailed` design has the keys that only Kafka has, and every second one is also varied.
SOURCES = ("plain", "varied", "detailed", "reference")
TARGETS = ("compose", "strimzi")
COMPARED = "deployment: deploy\ndesign: true\n"
CLIENTS = ("producer", "consumer")
#: These limits take no promise away. They are what the comparison itself leaves out. The proof about a Strimzi cluster
#: takes the zones from the affinities of its pods, and does not match those pods with the servers of the design.
_LIMITS_OF_COMPARISON = {"compose": {"built-in-topics"}, "strimzi": {"built-in-topics", "designed-members"}}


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
    if source == "detailed":
        add_kafka_details(document, chance)
    if source == "varied" or (source == "detailed" and chance.random() < 0.5):
        vary(document, chance)
    return yaml.safe_dump(document, sort_keys=False, default_flow_style=None)


def check(folder, **options):
    return momlint.check(Path(folder, "topology.yaml"), root=folder, engine="graph", jobs=1, **options)


def written(design, target, path):
    """Write the files of a design, and return their printout. Strimzi's get their list, and Compose's no secrets."""
    if target == "strimzi":
        folder = Folder(str(path))
        rendering = strimzi.TARGET.rendering_of(design, folder, Options(root=str(path.parent)), False)
        rendering.write_to(folder)
        return rendering.printout
    project = completed(printed(design, Numbers()), "design", {})
    write(project.files | project.owner_files, path)
    return project


def round_trip(text, folder, target="compose"):
    """Write a design and its files to an empty folder, and compare the two verdicts."""
    write({"topology.yaml": text}, folder)
    alone = check(folder)
    if alone.verdict.status is not Status.PROVED:
        return Trip("not proved")
    (loaded,) = load_source(read_any(text.encode(), str(Path(folder, "topology.yaml"))), link_design=link_design)
    try:
        project = written(design_of(loaded, alone.verdict.settings), target, Path(folder, "deploy"))
    except Refused as refused:
        return Trip("refused", tuple(refusal.reason for refusal in refused.refusals))
    files = project.files | project.owner_files
    write({"topology.yaml": text + COMPARED}, folder)
    deployed = check(folder)
    details = [*findings_beyond(alone, deployed)]
    if deployed.verdict.status is not Status.PROVED:
        details.append(f"the verdict is {deployed.verdict.status}")
    else:
        external = {broker.id for broker in loaded.topology.brokers if broker.external}
        details += lost_promises(alone.verdict, deployed.verdict, _clusters_of(loaded), target, external)
        # The files cannot have the settings of a part that was left out.
        if not (external or any("leave out" in note for note in project.notes)):
            unwritten = (setting for setting in deployed.verdict.settings if setting.where.kind not in CLIENTS)
            details += (f"lists `{setting.name}` for {setting.where}" for setting in unwritten)
    return Trip("disagrees" if details else "confirmed", tuple(details), files)


def findings_beyond(before, after):
    """Describe the errors and warnings of a report whose rule has no finding in an earlier one."""
    known = {finding.code for finding in before.findings}
    for finding in after.findings:
        if finding.code not in known and (finding.severity != "note" or after.verdict.status is not Status.PROVED):
            yield f"{finding.code} {Path(finding.file).name}:{finding.span.start.line}: {finding.message}"


def lost_promises(before, after, cluster_of, target="compose", external=frozenset()):
    """Describe what the verdict `after` promises less than `before`.

    `cluster_of` has the cluster of each server. No file shows the size of an `external` cluster.
    """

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
        if target == "strimzi":  # A proof about pods words the loss of one zone as `zones: 1`, and names it last.
            losses = [(topics, loss.replace("`zones: 1`", "any one zone")) for topics, loss in losses]
            losses = [(topics, frozenset(re.findall(r"any \w+ \w+|`[^`]+`", loss))) for topics, loss in losses]
        return {(topic, loss) for topics, loss in losses for topic in with_written_keys(set(topics))}

    def of_clients(verdict):
        settings = (setting for setting in verdict.settings if setting.where.kind in CLIENTS)
        return {(setting.name, setting.value, name) for setting in settings for name in setting.where.names}

    def limits(verdict):
        def is_external_size(limit):
            return limit.name == "unknown-cluster-size" and external.issuperset(limit.subjects)

        return {limit.name for limit in verdict.limits if not is_external_size(limit)} - _LIMITS_OF_COMPARISON[target]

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


def series_parser(description):
    """Return a parser with the arguments that choose the designs and their files. Call it with `parsed`."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("product", choices=PRODUCTS)
    parser.add_argument("--to", choices=TARGETS, default="compose", help="the target of `render`")
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--source", choices=SOURCES, default="plain", help="the generator of the designs")
    return parser


def parsed(parser):
    arguments = parser.parse_args()
    if (arguments.product, arguments.source) == ("mosquitto", "reference"):
        parser.error("the reference generates clusters, and Mosquitto has none")
    if arguments.product != "kafka" and (arguments.to == "strimzi" or arguments.source == "detailed"):
        parser.error("--to strimzi and --source detailed need the product kafka")
    return arguments


def main():
    parser = series_parser(__doc__)
    parser.add_argument("--seeds", type=int, default=20, help="the number of proved designs")
    parser.add_argument("--keep", type=Path, help="a folder for the disagreements")
    arguments = parsed(parser)
    counts, causes, seed = Counter(), Counter(), arguments.first
    while counts.total() - counts["not proved"] < arguments.seeds:
        with tempfile.TemporaryDirectory() as folder:
            try:
                trip = round_trip(design_text(arguments.product, seed, arguments.source), folder, arguments.to)
            except Exception:  # noqa: BLE001  The series goes on, and reports the crash.
                trip = Trip("disagrees", (traceback.format_exc(limit=-3),))
            if trip.outcome in ("disagrees", "refused"):
                print(f"seed {seed} {trip.outcome}:", *dict.fromkeys(trip.details), sep="\n  ", flush=True)
            if trip.outcome == "disagrees" and arguments.keep:
                kept = arguments.keep / f"{arguments.product}-{seed}"
                shutil.rmtree(kept, ignore_errors=True)
                shutil.copytree(folder, kept)
        if trip.outcome == "refused":
            causes[re.sub("`[^`]*`", "…", trip.details[0])] += 1
        counts[trip.outcome] += 1
        seed += 1
    for cause, count in causes.most_common():
        print(f"refused, {count} x {cause}")
    print(f"{arguments.product}, seeds {arguments.first} to {seed - 1}: {dict(sorted(counts.items()))}")
    return 1 if counts["disagrees"] else 0


if __name__ == "__main__":
    raise SystemExit(main())
