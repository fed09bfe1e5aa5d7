"""Compares momlint's verdict on the values of a chart with its verdict on the output of ``helm template``.

Usage: python -m bench.accuracy.compare_charts CHARTS OUTPUT [PATTERN]

Each subfolder of CHARTS holds one version of a supported chart, with its dependencies. The script writes each set-up of
`chart_setups.yaml` to ``OUTPUT/CHART-VERSION/SETUP/FORM``, and reuses output that Helm has rendered there. PATTERN is
a regular expression that selects such paths. The script prints every finding. It fails if the forms of a set-up
disagree, if a working set-up has an error or a warning, or if a broken one has neither.

The set-ups are model-labelled. They omit two known differences: only the rendered NATS chart has its own client, and
only the rendered chart 0.x shows that TLS is missing.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections import defaultdict
from contextlib import chdir
from pathlib import Path
from typing import Any

import yaml

import momlint
from scripts.generate.record_chart_facts import nested

SETUPS = Path(__file__).with_name("chart_setups.yaml")
RELEASE, NAMESPACE = "bus", "works"
BITNAMI = ("bitnami", "https://charts.bitnami.com/bitnami")
REPOSITORIES = {"kafka": BITNAMI, "rabbitmq": BITNAMI, "nats": ("nats", "https://nats-io.github.io/k8s/helm/charts/")}
Document = dict[str, Any]


def manifest(api_version: str, kind: str, name: str, spec: Document) -> Document:
    """Return an object in the namespace of the release."""
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name, "namespace": NAMESPACE}, "spec": spec}


def application(variables: dict[str, str]) -> Document:
    """Return the Deployment of a client."""
    environment = [{"name": name, "value": value} for name, value in variables.items()]
    container = {"name": "till", "image": "example/till:1", "env": environment}
    template = {"metadata": {"labels": {"app": "till"}}, "spec": {"containers": [container]}}
    return manifest(
        "apps/v1", "Deployment", "till", {"selector": {"matchLabels": {"app": "till"}}, "template": template}
    )


def topology(broker: str, failures: Document) -> Document:
    """Return a topology file that requires the topic ``fares`` to survive some failures."""
    topics = {"fares": {"publishers": [broker], "subscribers": [broker]}}
    return {"momlint": 1, "deployment": ".", "topics": topics, "failures": {"tolerate": failures}}


def declarations(chart: str, version: str, values: Document) -> dict[str, dict[str, Document | str]]:
    """Return the files of each form that states a release without rendering it."""
    repository, url = REPOSITORIES[chart]
    template = {"chart": chart, "version": version, "sourceRef": {"kind": "HelmRepository", "name": repository}}
    flux = {"chart": {"spec": template}, "values": values}
    source = {"repoURL": url, "chart": chart, "targetRevision": version, "helm": {"valuesObject": values}}
    argo = {"destination": {"namespace": NAMESPACE}, "source": source}
    release = {"name": RELEASE, "namespace": NAMESPACE, "chart": f"{repository}/{chart}", "version": version}
    helmfile = {"repositories": [{"name": repository, "url": url}], "releases": [{**release, "values": ["bus.yaml"]}]}
    dependency = {"name": chart, "version": version, "repository": url}
    return {
        "flux": {"bus.yaml": manifest("helm.toolkit.fluxcd.io/v2", "HelmRelease", RELEASE, flux)},
        "argo": {"bus.yaml": manifest("argoproj.io/v1alpha1", "Application", RELEASE, argo)},
        "helmfile": {"helmfile.yaml": helmfile, "bus.yaml": values},
        "dependency": {
            "bus/Chart.yaml": {"apiVersion": "v2", "name": RELEASE, "version": "1.0.0", "dependencies": [dependency]},
            "bus/values.yaml": {chart: values},
            "install.sh": f"helm install {RELEASE} ./bus --namespace {NAMESPACE}\n",
        },
    }


def write(folder: Path, files: dict[str, Document | str]) -> None:
    """Write texts and YAML documents."""
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(content if isinstance(content, str) else yaml.safe_dump(content, sort_keys=False))


def rendered(chart_folder: Path, values: Document) -> str:
    """Return the output of Helm."""
    command = ["helm", "template", RELEASE, str(chart_folder), f"--namespace={NAMESPACE}", "--values=-"]
    return subprocess.run(command, input=json.dumps(values), stdout=subprocess.PIPE, text=True, check=True).stdout


def compare(folders: list[Path], *, is_broken: bool) -> bool:
    """Check the forms of one set-up, print the results, and return whether they are right."""
    outcomes: dict[tuple[str, ...], list[str]] = defaultdict(list)
    messages: dict[str, list[str]] = defaultdict(list)
    for folder in folders:
        with chdir(folder):
            report = momlint.check(".")
        faults = {f"{entry.code} {entry.severity.value}" for entry in report.findings if entry.severity.value != "note"}
        outcomes[(report.verdict.status.value, *sorted(faults))].append(folder.name)
        for finding in report.findings:
            messages[f"{finding.code} {finding.severity.value}: {finding.message}"].append(folder.name)
    is_right = len(outcomes) == 1 and all(bool(codes) == is_broken for _, *codes in outcomes)
    summary = "; ".join(f"{', '.join(outcome)} ({' '.join(forms)})" for outcome, forms in outcomes.items())
    print("right" if is_right else "WRONG", "/".join(folders[0].parts[-3:-1]), summary, flush=True)
    for message, forms in messages.items():
        print(f"    {message} ({' '.join(dict.fromkeys(forms))})")
    return is_right


def main(charts: str, output: str, pattern: str = "") -> int:
    """Compare every set-up of every chart, and return the exit code."""
    setups = yaml.safe_load(SETUPS.read_text())
    results = []
    for file in sorted(Path(charts).glob("*/Chart.yaml")):
        metadata = yaml.safe_load(file.read_text())
        chart, version = metadata["name"], metadata["version"]
        major = int(version.partition(".")[0])
        for name, setup in setups[chart].items():
            first, last = setup.get("majors", (major, major))
            values, parent = nested(setup.get("values", {})), Path(output, f"{chart}-{version}", name)
            forms = {"rendered": {}, **declarations(chart, version, values)}
            folders = [parent / form for form in forms if re.search(pattern, f"{chart}-{version}/{name}/{form}")]
            if not (folders and first <= major <= last):
                continue
            for folder in folders:
                write(folder, forms[folder.name])
                if folder.name == "rendered" and not (folder / "bus.yaml").exists():
                    write(folder, {"bus.yaml": rendered(file.parent, values)})
                if "client" in setup:
                    write(folder, {"till.yaml": application(setup["client"])})
                if "tolerate" in setup:
                    write(folder, {"topology.yaml": topology(setup["broker"], setup["tolerate"])})
            results.append(compare(folders, is_broken=setup.get("broken", False)))
    print(f"{sum(results)} of {len(results)} set-ups are right")
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
