"""Turns one release of a chart into Kubernetes objects, and lists the guesses behind them.

`momlint.readers.formats.helm.private_copy` runs Helm for that.

If the values are guessed, every finding depends on that guess. For the other guesses, momlint renders the chart again
with plausible alternatives, such as the namespaces that the chart names. A fault stays an error if it is present in all
of them. The alternatives for ``lookup`` and APIs do not reach a packed dependency.
"""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Final, NamedTuple

from momlint.base.hosts import DEFAULT_NAMESPACE
from momlint.base.phrasing import fields_of, listed, phrase
from momlint.base.recording import note_failed_rendering
from momlint.findings import Problem
from momlint.readers.formats.filesystem import open_source
from momlint.readers.formats.guesses import Guess, GuessKind
from momlint.readers.formats.helm.absent_dependencies import DOWNLOAD, StandIns, mark_unknown_blocks
from momlint.readers.formats.helm.charts import TEMPLATE, Chart, has_links, starts_broker, values_text
from momlint.readers.formats.helm.dependencies import (
    dependency_release,
    derived_dependencies,
    identity_of,
    stated_identity,
)
from momlint.readers.formats.helm.printed_values import PrintedValues
from momlint.readers.formats.helm.private_copy import API_QUESTION, EVERY_VALUE, LOOKUP, PrivateCopy, deciding_versions
from momlint.readers.formats.helm.releases import PASS_VALUES, HelmChartRelease, value_layers, values_of
from momlint.readers.formats.helm.template_actions import actions_in
from momlint.readers.formats.kubernetes.building.installations import InstalledObjects
from momlint.readers.formats.kubernetes.discovery.repository import text_of
from momlint.readers.formats.kubernetes.model.mappings import merged
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest
from momlint.readers.formats.kubernetes.rendering.output import add_rendered
from momlint.readers.formats.kubernetes.rendering.programs import Renderer, RenderError
from momlint.source.decoding import decode
from momlint.source.gaps import Gap
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, walk

#: A chart may refuse an alternative of these guesses. Nobody can install it like that, so the trial is skipped.
_REFUSABLE = (GuessKind.KUBE_VERSION, GuessKind.API_VERSIONS, GuessKind.UNKNOWN_VALUES)
#: A file that Helm cannot parse. `PrivateCopy` numbers the values files of a release.
_MALFORMED = re.compile(r"(?:cannot load|failed to parse) (?P<name>values-(?P<layer>\d{1,9})\.yaml|\w+\.yaml)")

#: Each alternative costs one run of Helm for each release, but only if there is a fault.
_MAX_ALTERNATIVES: Final = 8
_COMPARISON: Final = re.compile(r"(?<![\w.])(?:eq|ne|has|contains|hasPrefix|hasSuffix)\s")
_LABEL: Final = re.compile(r"[a-z0-9](?:[a-z0-9-]{0,51}[a-z0-9])?")


class RenderedRelease(NamedTuple):
    """The objects of a release. It `is_read` if Helm has rendered it, and no deciding value is unknown."""

    installation: InstalledObjects
    is_read: bool


class ChartRenderer:
    """Renders the releases of one chart."""

    def __init__(self, chart: Chart, helm: Renderer, variables: Mapping[str, str]) -> None:
        self.chart, self._helm, self._variables = chart, helm, variables
        self._stand_ins = StandIns(chart)
        self._count = 0
        #: The Kubernetes version that a repair has found for an earlier release.
        self._kube_version = ""

    def render(self, release: HelmChartRelease, *, is_guess: bool = False) -> RenderedRelease:
        """Return the objects of a release, or else the reason why it has none. A guess ignores unknown switches."""
        chart, result = self.chart, _empty(release, release.gaps)
        name, namespace = identity_of(chart, release, self._variables)
        self._count += 1
        if release.gaps and not (release.values or release.settings):
            result.resources += derived_dependencies(chart, chart.required, release, name)
            return RenderedRelease(result, is_read=False)  # Rendering would show the defaults, which are not deployed.
        wrapped: list[KubernetesObject] = []
        missing: list[Problem] = []
        is_read = False
        try:
            if chart.error:
                raise chart.error
            wrapped, missing = _absent(chart, release, name)
            copy, output = self._output(release, name, namespace or DEFAULT_NAMESPACE)
        except Invalid as error:
            result.problems.append(replace(error.problem, message=phrase("chart-failed", why=error)))
        except RenderError as error:
            note_failed_rendering()
            advice = _advice_for(error, chart, release)
            failure = _place_of(str(error), chart, release).problem(phrase("chart-failed", why=error), advice)
            assert isinstance(failure, Gap)
            result.problems.append(replace(failure, refusal_doubt=_doubt_about_failure(error, chart, release)))
        else:
            manifest = self._add_output(result, release, output)
            result.problems += () if is_guess else _unknown_switches(chart, release, output)
            is_read = not result.problems
            missing += self._record_unknown_blocks(result, manifest, copy)
            if not is_read:
                result.resources = [replace(resource, has_unread_change=True) for resource in result.resources]
            result.guesses += self._guesses(release, copy, manifest, name)
            result.values = _values_files(chart, release)
        wrapped += derived_dependencies(chart, chart.absent if result.manifests else chart.required, release, name)
        result.resources = [resource.placed(namespace) for resource in (*result.resources, *wrapped)]
        result.problems[:0] = missing
        return RenderedRelease(result, is_read)

    def unread(self, release: HelmChartRelease, rendered: RenderedRelease) -> RenderedRelease:
        """Return only the gaps of a release that was rendered with some of its values."""
        problems = rendered.installation.problems
        result = _empty(release, [problem for problem in problems if problem.file not in rendered.installation.origins])
        result.texts = rendered.installation.texts
        return RenderedRelease(result, is_read=False)

    @cached_property
    def _contents(self) -> dict[str, bytes]:
        return self.chart.contents()

    @cached_property
    def _code(self) -> str:
        return "\n".join(self.chart.texts.values())

    def _output(self, release: HelmChartRelease, name: str, namespace: str) -> tuple[PrivateCopy, bytes]:
        """Run Helm. Raise `Invalid` or `RenderError` on failure."""

        def run(variables: Mapping[str, str]) -> tuple[PrivateCopy, bytes]:
            copy = PrivateCopy(self.chart, release, self._contents, self._stand_ins, variables)
            output = copy.output(self._helm, name, namespace, self._kube_version)
            self._kube_version = "" if copy.stated_version else copy.kube_version
            return copy, output

        try:
            return run(self._variables)
        except RenderError as error:
            trials = self._variables.keys() & {kind.variable for kind in _REFUSABLE}
            if not (trials and error.printed):
                raise
            return run({key: value for key, value in self._variables.items() if key not in trials})

    def _add_output(self, result: InstalledObjects, release: HelmChartRelease, output: bytes) -> Manifest:
        chart = self.chart
        used = {chart.files[path]: decode(self._contents[path])[0] for path in _used(self._contents, release)}
        result.texts = {file: text for file, text in result.texts.items() if file not in used} | used
        templates = {path: file for path, file in chart.files.items() if re.search(TEMPLATE, path)}
        add_rendered(
            installation=result,
            file=chart.file,
            number=self._count - 1,
            output=output,
            templates=templates,
            variables=self._variables,
            products=chart.products,
        )
        manifest = result.manifests[-1]
        origin = result.origins[manifest.file]
        defaults = {
            chart.keys_of(path): file
            for path, file in chart.files.items()
            if re.fullmatch(r"(?:charts/[^/]+/)*values\.yaml", path) and file in origin.texts
        }
        scopes = {file: chart.keys_of(path) for path, file in templates.items()}
        values = PrintedValues(manifest.source.text, origin, release, defaults, scopes)
        result.origins[manifest.file] = origin._replace(locate=values.locate, values=values)
        return manifest

    def _record_unknown_blocks(self, result: InstalledObjects, manifest: Manifest, copy: PrivateCopy) -> list[Problem]:
        """Record the unknown blocks in `copy`, and return their gaps.

        A trial also removes their objects from `result`, to show which faults depend on them.
        """
        gaps = [*mark_unknown_blocks(manifest)]
        copy.unknown.update(fields_of(gap.message)["name"] for gap in gaps)
        if GuessKind.UNKNOWN_VALUES.trial(self._variables):
            result.resources = [resource for resource in result.resources if not resource.has_unread_change]
        return gaps

    def _guesses(self, release: HelmChartRelease, copy: PrivateCopy, manifest: Manifest, name: str) -> Iterator[Guess]:
        stated_name, stated_namespace = stated_identity(release, self._variables)
        # A dependency names its objects after the release, even if the chart's own templates do not.
        if not stated_name and (".Release.Name" in self._code.replace(".Release.Namespace", "") or self.chart.required):
            derived = [f"{name}-{absent.key}" for absent in self.chart.absent]
            yield name_guess(name, self.chart.name.value, manifest, derived)
        if not stated_namespace:
            guess = namespace_guess(manifest)
            if guess.alternatives or ".Release.Namespace" in self._code:
                yield guess
        if release.omits_combinations:
            yield combinations_guess(self.chart.name.value)
        yield from cluster_guesses(self._code, copy)
        if copy.unknown:
            yield unknown_guess(self._code, copy, self._stand_ins.tested_helpers)


def _empty(release: HelmChartRelease, problems: Sequence[Problem]) -> InstalledObjects:
    return InstalledObjects(release.file, release.words, release.environment, texts=release.texts, problems=[*problems])


def _values_files(chart: Chart, release: HelmChartRelease) -> list[str]:
    """Return the files with the values of a release. The defaults are named only if nothing overrides them."""
    files = [*dict.fromkeys(value.source.file for _, value in release.strings())]
    return files or [chart.files.get("values.yaml", chart.file)]


def _advice_for(error: RenderError, chart: Chart, release: HelmChartRelease) -> str:
    """Return a step that the user has not taken yet."""
    if not error.printed:
        return error.help
    steps = ["correct the values" if release.values or release.settings else "pass values with `--values FILE`"]
    if chart.absent and "execution error" not in error.printed:
        steps.append("run `helm dependency build`")
    return f"{' or '.join(steps)} so that `helm template` succeeds, or exclude the chart"


def _doubt_about_failure(error: RenderError, chart: Chart, release: HelmChartRelease) -> str:
    """Return why a real installation may succeed although Helm has refused the private copy, or an empty string."""
    if "parse error at" in error.printed:
        return ""  # Neither a value nor a dependency corrects the syntax of a template.
    if release.gaps or release.has_hidden_values or any(value.unset for _, value in release.strings()):
        return "values that momlint cannot read make the chart render"
    signs = ("no template", ".Subcharts", ".global", *(absent.key for absent in chart.absent))
    if chart.absent and any(sign in error.printed for sign in signs):
        return "a dependency that is not in `charts/` makes the chart render"
    is_demand = "execution error" in error.printed or "schema(s)" in error.printed
    if is_demand and not release.is_given:
        return "each installation passes the values that the chart demands"
    return ""


def _absent(chart: Chart, release: HelmChartRelease, name: str) -> tuple[list[KubernetesObject], list[Problem]]:
    """Return the absent dependencies whose values a product reads, and a gap for any other that may be a broker."""
    objects, gaps = [], []
    values = merged(chart.defaults, *value_layers(release)) if chart.absent else Table()
    keys = [key for _, assignment in release.settings for key in re.findall(r"(?:^|,)([\w.-]+)", assignment.value)]
    for dependency in chart.absent:
        if dependency.is_derived:
            continue
        is_top = dependency.place.count("/") == 1
        if is_top and text_of(values, dependency.condition) == "false" and dependency.condition not in keys:
            continue
        subchart_values = values.get(dependency.key) if is_top else None
        settings = [setting for setting in release.settings if f"{dependency.key}." in setting.assignment.value]
        text = values_text(
            HelmChartRelease(
                release.chart, values=[subchart_values] if isinstance(subchart_values, Table) else [], settings=settings
            )
        )
        if dependency.has_reader and is_top:
            with_settings = values_of(release, chart.defaults)
            if text_of(with_settings, dependency.condition) != "false":
                wrapped = dependency_release(chart, dependency, with_settings, name)
                objects.append(replace(wrapped, has_unread_change=bool(release.gaps)))
        elif dependency.is_broker or (starts_broker(text, chart.products) and has_links([text], chart.products)):
            message = phrase("chart-dependency-missing", name=dependency.name.value)
            gaps.append(dependency.name.problem(message, DOWNLOAD))
    return objects, gaps


def _unknown_switches(chart: Chart, release: HelmChartRelease, output: bytes) -> Iterator[Problem]:
    """Report the unknown values that decide what a template prints. The products report those that it prints."""
    for key, value in release.strings():
        if not value.unset:
            continue
        code = "\n".join([chart.name.source.text.text, *chart.texts.values()])
        for path, variable in _variables(key, value.value):
            *parents, name = map(re.escape, path.split("."))
            # Inside `with` or `range`, a template refers to a value by its last key.
            start = rf"{parents[-1]}|Values|\$\w+|(?<= )" if parents else ""
            reference = rf"(?:{start})\.{name}\b"
            tests = re.findall(rf"(?:\b(?:if|with|range)\b|condition:)[^}}\n]*?{reference}[^}}\n]*", code)
            is_compared = any(re.search(r"\b(?:eq|ne|not|has\w*|contains)\b", test) for test in tests)
            is_structure = re.search(rf"(?:toYaml|toJson) \S*?{reference}|{reference}(?:\.|.*ternary)", code)
            # A comparison is always reported. Other uses are reported only if the output lacks the placeholder.
            if is_compared or ((tests or is_structure) and f"${{{variable}}}".encode() not in output):
                message = phrase("depends-on-variable", what=phrase("release-output"), name=variable)
                yield value.problem(message, PASS_VALUES)


def _variables(key: str, text: str) -> list[tuple[str, str]]:
    """Return the key and variable of each unknown value in a YAML text, an assignment or the value of `key`."""
    if not key:
        return re.findall(r"""(?m)^[ -]*([\w-]+): *["']?\$\{(\w+)\}""", text)
    assigned = re.findall(r"(?:^|,)([\w.-]+)=[^,]*?\$\{(\w+)", text) if text.startswith(f"{key}=") else []
    return assigned or [(key, name) for name in re.findall(r"\$\{(\w+)", text)[:1]]


def _used(contents: Mapping[str, bytes], release: HelmChartRelease) -> Sequence[str]:
    """Return the chart's own files, and the other files that its templates or values name or whose folder they name."""
    chart_paths = {path for path in contents if re.search(rf"{TEMPLATE}|^charts/|^values\.yaml$|^Chart\.yaml$", path)}
    code = b"".join([*(contents[path] for path in sorted(chart_paths)), values_text(release).encode(errors="replace")])
    named = {path for path in contents if os.fsencode("".join(path.partition("/")[:2])) in code}
    return sorted(
        (path for path in chart_paths | named if not path.endswith(".md")), key=lambda path: (path.count("/"), path)
    )


def _place_of(message: str, chart: Chart, release: HelmChartRelease) -> Scalar:
    """Return the line that an error message of Helm names, or else the chart's name."""
    template = re.search(r"/((?:charts/[\w.-]+/)*templates/[\w./-]+)(?::(\d{1,9}))?", message)
    if template and template[1] in chart.files:
        return _line_start(open_source(chart.files[template[1]], chart.access), int(template[2] or 1))
    malformed = _MALFORMED.search(message)
    if malformed is None:
        return chart.name
    stated_line = re.search(r"\bline (\d{1,9})", message)
    line = int(stated_line[1]) if stated_line else 1
    if malformed["layer"]:
        layer = dict(enumerate(release.values, 1)).get(int(malformed["layer"]))
        if not isinstance(layer, Scalar):
            return release.chart
        return _line_start(layer.source, line) if layer.value == layer.source.text.text else layer
    subcharts = re.findall(r"unpacking (?:subchart )?(\S+) in ", message)
    path = "".join(f"charts/{name}/" for name in subcharts) + malformed["name"]
    return _line_start(open_source(chart.files[path], chart.access), line) if path in chart.files else chart.name


def _line_start(source: PackagingFile, line: int) -> Scalar:
    start = source.text.starts[min(line, len(source.text.starts)) - 1]
    return Scalar("", source, start, start)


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
