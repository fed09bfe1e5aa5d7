"""Lists the guesses behind a rendered release, each with the alternatives that could remove a fault.

If the values are guessed, every finding depends on that guess. For the other guesses, momlint renders the chart again
with plausible alternatives, such as the namespaces that the chart names. A fault stays an error if it is present in all
of them. The alternatives for ``lookup`` and APIs do not reach a packed dependency.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.hosts import DEFAULT_NAMESPACE
from momlint.base.phrasing import listed
from momlint.readers.formats.guesses import Guess, GuessKind
from momlint.readers.formats.helm.actions import actions_in
from momlint.readers.formats.helm.cluster_facts import API_QUESTION, LOOKUP, deciding_versions
from momlint.readers.formats.helm.private_copy import EVERY_VALUE, PrivateCopy
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest
from momlint.source.values import Invalid, walk

#: Each alternative costs one run of Helm for each release, but only if there is a fault.
_MAX_ALTERNATIVES: Final = 8
_COMPARISON: Final = re.compile(r"(?<![\w.])(?:eq|ne|has|contains|hasPrefix|hasSuffix)\s")
_LABEL: Final = re.compile(r"[a-z0-9](?:[a-z0-9-]{0,51}[a-z0-9])?")


def name_guess(name: str, chart_name: str, manifest: Manifest, derived: Sequence[str]) -> Guess:
    """Return the guess of a release name. Under each alternative, a Service or Secret gets a name that is in use.

    `derived` has the names of the absent dependencies.
    """
    defined = {*derived, *(resource.name.value for resource in manifest.resources)}
    suffixes = {dependency.removeprefix(name) + end for dependency in derived for end in ("", "-headless")}
    for resource in manifest.resources:
        if resource.kind in ("Service", "Secret", "ConfigMap") or resource in manifest.relevant:
            _, has_name, suffix = resource.name.value.partition(name)
            if has_name:
                # The usual `fullname` helper omits the chart's name if the release name contains it.
                suffixes |= {suffix, f"-{chart_name}{suffix}"}
    names: Counter[str] = Counter()
    for word in _used_names(manifest):
        if word not in defined:
            stems = (word.removesuffix(suffix) for suffix in sorted(suffixes) if word.endswith(suffix))
            names.update(stem for stem in stems if stem != name and _LABEL.fullmatch(stem))
    return Guess(
        GuessKind.RELEASE_NAME,
        f"the release is called `{name}`",
        f"the release has another name than `{name}`",
        "pass `--var HELM_RELEASE=NAME`",
        _commonest(names),
        name=name,
    )


def _used_names(manifest: Manifest) -> Iterator[str]:
    """Yield the first label of each host in the objects, and the name of each Secret and ConfigMap that they read."""
    for key, text in _strings(manifest):
        yield from re.findall(r"(?:://|@)(?![^\s/]*@)([a-z0-9-]+)", text)
        yield from re.findall(r"(?<![\w./-])([a-z][a-z0-9-]*)(?:\.[a-z0-9.-]+)?:\d{2,5}\b", text)
        # A line of a configuration file, or a variable, may hold a host without a port.
        yield from re.findall(r"(?im)(?:host|address|server)\w*[\"']?[ =:]+[\"']?([a-z][a-z0-9]*-[a-z0-9-]+)", text)
        is_reference = re.search(r"(?i)(?:Ref|configMap)\.name$|secretName$|env\.value$|^(?:string)?data\.", key)
        if is_reference and (whole := re.fullmatch(r"([a-z][a-z0-9]*-[a-z0-9-]+)(?:\.[a-z0-9.-]+)?", text)):
            yield whole[1]


def namespace_guess(manifest: Manifest) -> Guess:
    """Return the guess of a namespace. The alternatives are the namespaces that the objects name."""
    services = "|".join(re.escape(resource.name.value) for resource in manifest.resources if resource.kind == "Service")
    names: Counter[str] = Counter()
    for key, text in _strings(manifest):
        if key.endswith(("metadata.namespace", "kubernetes.io/metadata.name")):
            names[text] += 1
        elif services:
            names.update(re.findall(rf"(?<![\w-])(?:{services})\.([a-z0-9-]+)(?:\.svc|(?![\w.-]))", text))
    return Guess(
        GuessKind.NAMESPACE,
        f"the release is in the namespace `{DEFAULT_NAMESPACE}`",
        f"the release is in another namespace than `{DEFAULT_NAMESPACE}`",
        "pass `--var HELM_NAMESPACE=NAME`",
        _commonest(Counter({name: uses for name, uses in names.items() if name != DEFAULT_NAMESPACE})),
    )


def _strings(manifest: Manifest) -> Iterator[tuple[str, str]]:
    """Yield each string of the objects with its dotted key, and also the decoded values of Secrets."""
    for resource in manifest.resources:
        yield from ((".".join(path), value.value) for path, value in walk(resource.body))
        if resource.kind == "Secret":
            try:
                yield from ((f"data.{key}", value.value) for key, value in resource.data.items())
            except Invalid:
                continue  # A workload that reads the Secret reports it.


def _commonest(names: Counter[str]) -> tuple[str, ...]:
    return tuple(name for name, _ in names.most_common() if _LABEL.fullmatch(name))[:_MAX_ALTERNATIVES]


def cluster_guesses(code: str, copy: PrivateCopy) -> Iterator[Guess]:
    """Yield the guesses about the cluster that the templates' `code` asks for."""
    if not copy.stated_version and (copy.kube_version or "KubeVersion" in code):
        version = f"Kubernetes {copy.kube_version}" if copy.kube_version else "the Kubernetes version that Helm assumes"
        yield Guess(
            GuessKind.KUBE_VERSION,
            f"the cluster runs {version}",
            f"the cluster does not run {version}",
            "pass `--var HELM_KUBE_VERSION=VERSION`",
            deciding_versions(code) if "KubeVersion" in code else (),
        )
    if not copy.api_versions and API_QUESTION.search(code):
        yield Guess(
            GuessKind.API_VERSIONS,
            "the cluster has the APIs that Helm assumes",
            "the cluster has other APIs than Helm assumes for `.Capabilities.APIVersions`",
            "pass `--var HELM_API_VERSIONS=LIST`",
            ("all", "none"),
        )
    if LOOKUP.search(code):
        yield Guess(
            GuessKind.LOOKUP,
            "`lookup` finds nothing in the cluster",
            "`lookup` finds an object in the cluster",
            "check the output of `helm template --dry-run=server`",
            ("found",),
        )


def unknown_guess(code: str, copy: PrivateCopy, tested_helpers: Sequence[str]) -> Guess:
    """Return the guess that the placeholders of a release are only printed. A template may also compute with one."""
    # `int` turns a placeholder into 0, so a fault that differs for 1 depends on it.
    alternatives, switches = [f"{EVERY_VALUE}=1"], [*tested_helpers]
    alternatives += (f"{helper}={text}" for helper in tested_helpers for text in ("", "true"))
    for keys in copy.missing:
        comparisons = (action[1] for action in actions_in(code) if _COMPARISON.search(action[1]))
        own = " ".join(action for action in comparisons if re.search(rf"\.{re.escape(keys[-1])}\b", action))
        if texts := sorted(set(re.findall(r'"([^"]*)"', re.sub(r'\brequired\s+"[^"]*"', "", own))) - {""}):
            switches.append(".".join(keys))
            alternatives += (f"{switches[-1]}={text}" for text in texts)
    names = listed(sorted(switches or copy.unknown))
    return Guess(
        GuessKind.UNKNOWN_VALUES,
        f"the unknown {listed(sorted(switches))} would not change what the chart deploys" if switches else "",
        f"an unknown value of the chart ({names})",
        "pass it with `--values FILE`" if copy.missing else "run `helm dependency build` first",
        tuple(alternatives[:_MAX_ALTERNATIVES]),
    )


def combinations_guess(chart: str) -> Guess:
    """Return the guess that the combinations of values files which were not rendered have no faults of their own."""
    return Guess(
        GuessKind.COMBINATIONS,
        f"the other combinations of the values files of `{chart}` add no fault",
        "the chart gets another combination of values files",
        "pass each combination with `--values FILE`",
    )
