"""Finish the result of a deployment: move its findings to the user's files, and record names for older baselines.

A broker's config is often *generated text*, such as a value in a ConfigMap or a rendered template. The checks report
positions in that text, and this module maps them back to the file that the user edits.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.base.drives import relative_path
from momlint.base.faults import FaultTrait, fault_of
from momlint.base.read_cache import real_path
from momlint.checking.results import FileResult, FormerNames
from momlint.checking.suppressions import apply_ignores
from momlint.deployments.incomplete import withdraw_missing_paths
from momlint.findings import (
    Finding,
    Position,
    Related,
    Span,
)
from momlint.model.opened import real_location
from momlint.model.units import Deployment
from momlint.readers.formats.terraform import MODULE_SUFFIXES, VARIABLE_SUFFIXES, is_plan

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.readers.inputs.opened import OpenedDeployment
    from momlint.rules.interface import FleetServices

_TERRAFORM = (*MODULE_SUFFIXES, *VARIABLE_SUFFIXES, ".tf.json", ".tofu.json", ".tftpl", ".tpl", ".hcl")


def finish_deployment(
    result: FileResult, opened: OpenedDeployment, options: Options, services: FleetServices
) -> FileResult:
    """Record a deployment's files and baseline names, and point its findings at the files that users edit."""
    deployment = opened.deployment
    if deployment is None:
        return result
    result.file, result.inputs, result.summary.files = None, deployment.files, 0
    result.name, result.main_files, result.labels = deployment.name, deployment.main_files, _labels(deployment)
    result.proof.assumed |= dict.fromkeys(_guesses(deployment), 0)
    result.guesses = tuple((guess.kind.value, guess.assumption) for guess in opened.guesses if guess.assumption)
    result.proof.assumed |= {condition: 0 for condition, _ in result.guesses}
    result.values = tuple(opened.values)
    result.former_names = _former_names(opened, deployment) if options.baseline.known else None
    guessed = _guessed_links(opened, dict(deployment.port_variants))
    result.findings = [
        _relocated(finding, opened)
        for finding in result.findings
        if not (finding.code == "MOM808" or finding.causes) or _own_line(finding) not in guessed
    ]
    if any(package.format == "terraform" and not any(map(is_plan, package.files)) for package in deployment.packages):
        result.findings = [_with_plan_advice(finding) for finding in result.findings]
    for name, origin in opened.origins.items():
        lines = result.sources.pop(name, ())
        result.sources.update({file: text.lines for file, text in origin.texts.items() if file not in opened.origins})
        _move_suppressions(result, opened, name, lines)
    if opened.description is not None:
        apply_ignores(result, opened.description)
    result.is_supplement = deployment.is_supplement
    if deployment.is_supplement and _adds_links(opened):
        withdraw_missing_paths(result, FileResult())
    return result


def _labels(deployment: Deployment) -> tuple[str, ...]:
    """Return the paths that can name a deployment. None of them depends on the name of the checkout's folder."""
    files = [relative_path(file) for file in deployment.main_files]
    _, colon, variant = deployment.name.rpartition(":")
    if not colon or any(deployment.name in file for file in files):  # A folder may have a colon in its name.
        colon = variant = ""
    folder = posixpath.commonpath([*map(posixpath.dirname, files)])
    if deployment.is_remainder:
        return (files[0].partition("/templates/")[0].removesuffix("/Chart.yaml"),)
    is_one_project = deployment.grouped_by == "compose" and len(deployment.packages) == 1
    paths = [folder, files[0]] if folder and not is_one_project else files[:1]
    labels = tuple(f"{path}{colon}{variant}" for path in paths)
    # The variant of a Compose project is often the name of its last file.
    override = posixpath.normpath(posixpath.join(folder, variant))
    is_override = is_one_project and variant and override in map(relative_path, deployment.files)
    return (override, *labels) if is_override else labels


def _guesses(deployment: Deployment) -> Iterator[str]:
    """Yield the assumptions about what the containers of a deployment are, and which of them run together."""
    if any(package.has_stated_image for package in (*deployment.packages, *dict(deployment.clients))):
        yield "stated-images"
    reaches = (reach for _, clients in deployment.clients for client in clients for reach in client.reaches)
    if any(resolution.doubt for _, _, resolution in reaches):
        yield "started-together"


def _own_line(finding: Finding) -> tuple[str, int]:
    file, span = finding.stable_location
    return file, span.start.line


def _move_suppressions(result: FileResult, opened: OpenedDeployment, name: str, lines: Sequence[str]) -> None:
    """Move the suppression comments of the generated text `name` to the files that it was generated from."""
    for target, codes, span in result.suppressions.pop(name, ()):
        line = lines[target - 1].rstrip() if target <= len(lines) else ""
        indent = len(line) - len(line.lstrip())
        setting = Span(Position(target, indent + 1), Position(target, len(line) + 1))
        file, moved = real_location(opened, name, span)
        _, real_setting = real_location(opened, name, setting)
        others = [comment for comment in result.suppressions.get(file, ()) if comment[2].start.line != moved.start.line]
        result.suppressions[file] = [*others, (real_setting.start.line, codes, moved)]


def _with_plan_advice(finding: Finding) -> Finding:
    """Advise checking the plan in a note about Terraform code, unless the plan would have the same gap."""
    if finding.code != "MOM816" or not finding.file.endswith(_TERRAFORM):
        return finding
    if FaultTrait.ALSO_IN_PLANS in fault_of(finding.phrase).traits:
        return finding
    return replace(finding, help=f"{finding.help}; or check the output of `terraform show -json PLAN`")


def _guessed_links(opened: OpenedDeployment, variants: Mapping[str, str]) -> set[tuple[str, int]]:
    """Return the lines of the links whose ambiguous address was resolved to a broker of another variant.

    If such a link cannot connect, the two variants do not run together, so the link is not a fault.
    """
    if not variants:
        return set()
    lines = set()
    for part in opened.joined.values():
        peers = part.network.peers
        for broker in part.network.brokers.values():
            for address in broker.addresses():
                target = peers.target(broker, address)
                if not target or len(peers.resolution(broker, address).targets) <= 1:
                    continue
                if variants.get(broker.id, "") != variants.get(target.id, ""):
                    lines.add((broker.file_of(address.at), address.at.span.start.line))
    return lines


def _adds_links(opened: OpenedDeployment) -> bool:
    """Return whether a deployment's topology file has links or configuration files that the deployment lacks."""
    assert opened.deployment is not None
    if opened.description is None:
        return False
    from momlint.readers.inputs.topology_files.manifest import config_paths

    deployed = {*map(real_path, opened.deployment.files)}
    has_links = any(checked.model and checked.model.links for checked in opened.description.checked)
    return has_links or not deployed.issuperset(config_paths(opened.description).values())


def _former_names(opened: OpenedDeployment, deployment: Deployment) -> FormerNames:
    """Return the former names. A broker was named after its file, or after its address if it had none."""
    renamed: dict[str, str] = {}
    replicas: dict[str, str] = {}
    for joined in opened.joined.values():
        peers = joined.network.peers
        first_names: dict[str, str] = {}
        for id_, former in deployment.former_names:
            if (name := peers.names.get(id_)) and first_names.setdefault(former, name) != name:
                replicas[name] = first_names[former]
        # The replicas of the service NAME are NAME-1, NAME-2 and so on.
        services = {name.removesuffix("-1"): name for name in replicas.values()}
        renamed |= {service: services[service] for service in services.keys() - peers.names.values()}
        renamed |= {**first_names, **joined.network.spellings}
        for broker in peers.brokers.values():
            for address in broker.addresses():
                if name := peers.name_at(broker, address):
                    renamed |= {address.text: name, f"{address.host}:{address.port}": name}
    return FormerNames({old: new for old, new in renamed.items() if old != new}, replicas)


def _relocated(finding: Finding, opened: OpenedDeployment) -> Finding:
    def moved(places: Iterable[Related]) -> tuple[Related, ...]:
        return tuple(Related(*real_location(opened, place.file, place.span), place.message) for place in places)

    file, span = real_location(opened, finding.file, finding.span)
    anchor = finding.anchor and real_location(opened, *finding.anchor)
    causes = tuple((code, *real_location(opened, name, cause_span)) for code, name, cause_span in finding.causes)
    related, steps = moved(finding.related), moved(finding.steps)
    return replace(finding, file=file, span=span, anchor=anchor, related=related, steps=steps, causes=causes)
