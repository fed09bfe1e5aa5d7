"""Finds the releases that Helm commands create."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Sequence

from momlint.base.phrasing import phrase
from momlint.base.screening import NameTest
from momlint.readers.formats import unread
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.helm.finders.command_lines import OTHER_SCRIPTS, commands_in
from momlint.readers.formats.helm.releases import PASS_VALUES, HelmChartRelease, SetOption, ValuesPath
from momlint.readers.formats.kubernetes.discovery.gitops import known, save_output
from momlint.readers.formats.kubernetes.discovery.repository import YAML, ManifestRepository, words_of
from momlint.readers.formats.scripts.runs import ROOT
from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.strings import Str
from momlint.source.decoding import as_utf8
from momlint.source.values import Scalar

_ACTIONS = ("install", "upgrade", "template")
#: Matches what follows the name of a chart in the name of an archive, or in an OCI reference.
_VERSION = r"(?:-(?:v?\d+\.|\$\{|\*)[^/]*)?\.(?:tgz|tar\.gz)$|[:@][^/]*$"
_VALUED = (
    "f values n namespace set set-string set-json set-literal set-file name-template repo burst-limit ca-file "
    "cert-file color colour content-cache description history-max key-file keyring kube-apiserver kube-as-group "
    "kube-as-user kube-ca-file kube-context kube-tls-server-name kube-token kubeconfig l labels o output password "
    "post-renderer post-renderer-args qps registry-config repository-cache repository-config timeout username version "
    "a api-versions kube-version output-dir s show-only"
)
#: The inputs of a CI step: a ``with:`` or ``inputs:`` line, and the more deeply indented lines below it.
_ACTION_INPUTS = re.compile(r"(?m)^( +)(?:with|inputs): *\r?\n(?:\1 .*\n?)+")
#: An indented input that names the chart, such as ``chart: ./mq`` or ``helm-chart-path: ./mq``.
_CHART_INPUT = re.compile(r"""(?im)^ +(?:helm-?)?chart(?:[-_]?name|[-_]path)?: *["']?(?P<chart>[^\n"']+)""")
#: A call in a Tiltfile, such as ``helm("./mq", values=[...])`` or ``helm_resource("name", "./mq")``.
_TILT_CALL = re.compile(r"""\bhelm(?:_resource\([^,()]*,|\()\s*["'](?P<chart>[^\n"']+)[^()]*""")


def find(repository: ManifestRepository) -> Iterator[HelmChartRelease]:
    """Yield a release for each command. A command in a document is no evidence of a release."""
    for file, data in (repository.matching(b"(?i)helm") | repository.other_files(_is_other_script, "(?i)helm")).items():
        # Windows PowerShell saves scripts as UTF-16. A file with a NUL character is a binary.
        letters = as_utf8(data)
        is_candidate = b"helm" in letters.lower() and any(action.encode() in letters for action in _ACTIONS)
        if is_candidate and not unread.is_ignored(file) and "/templates/" not in f"/{file}" and b"\0" not in letters:
            for words in commands_in(repository.source(file), repository):
                yield from _release(words, repository)


def _release(words: Sequence[Str], repository: ManifestRepository) -> Iterator[HelmChartRelease]:
    """Yield the release that the arguments of a Helm command describe.

    Yield nothing for a dry run, a request for help, or a subcommand that is not in `_ACTIONS`.
    """
    options = CommandOptions(words, _VALUED)
    operands = [word.scalar() for word in options.operands]
    if operands and operands[0].value == "secrets":  # This plugin decrypts values files and then runs Helm.
        del operands[0]
    if len(operands) < 2 or operands[0].value not in _ACTIONS or options.all("dry-run h help"):
        return
    action = operands.pop(0)
    name = operands.pop(0).value if len(operands) > 1 and not options.all("g generate-name") else ""
    chart, *others = operands
    folders = repository.folders_above(action.source.file)
    is_archive = chart.value.endswith((".tgz", ".tar.gz"))
    if is_archive or "://" in chart.value:
        chart = chart.with_value(re.sub(_VERSION, "", chart.value))
    path = _relative(chart)._replace(source=action.source, start=action.start, end=action.end)
    is_path = chart.value.startswith((".", "$", "/")) or chart.value.count("/") != 1 or repository.from_top(path)
    release = HelmChartRelease(
        path,
        name,
        options.text("n namespace"),
        origin=options.text("repo"),
        version=options.text("version"),
        kube_version=known(options.text("kube-version")),
        api_versions=known(
            ",".join(value.scalar().value for key, value in options.given if key in ("a", "api-versions"))
        ),
        words=repository.words(action.source.file) | words_of(known(options.text("kube-context"))),
        is_packaged=is_archive or not is_path or bool(options.all("repo")) or "://" in chart.value,
    )
    for word in others:
        release.hide(word, phrase("release-arguments-unknown"))
    for option, value in options.given:
        argument = value.scalar()
        if option in ("f", "values"):
            paths = (_relative(argument.with_value(part)) for part in argument.value.split(","))
            release.values += [ValuesPath(path, folders) for path in paths]
        elif option == "set-file":
            key, _, file = argument.value.partition("=")
            release.set_file(
                argument.with_value(key), ValuesPath(_relative(argument.with_value(file)), folders), repository
            )
        elif option in ("set", "set-string", "set-json", "set-literal"):
            if "${" in argument.value.partition("=")[0]:
                release.hide(argument, phrase("release-arguments-unknown"))
            else:
                release.settings.append(SetOption(option, argument))
        elif allow_lists("helm")["option"].status(option) == "gap":
            release.gaps.append(
                argument.problem(phrase("deployment-key", key=f"--{option}"), save_output("helm template"))
            )
    yield release


def _relative(path: Scalar) -> Scalar:
    """Remove an unknown first folder, and the folder in which the evaluator places the repository."""
    value = posixpath.normpath(path.value) if path.value.startswith(ROOT) else path.value
    return path.with_value(re.sub(rf"^\$\{{\w+\}}/(?:\.\./)*|^{ROOT}(?:/|$)", "", value) or ".")


def _given_values(file: str, text: str) -> Iterator[re.Match[str]]:
    """Find the charts that are installed with values."""
    if file.endswith("Tiltfile"):
        yield from (match for match in _TILT_CALL.finditer(text) if re.search(r"\b(?:set|values|flags) *=", match[0]))
    elif file.endswith(YAML):
        for inputs in _ACTION_INPUTS.finditer(text):
            if re.search(r"(?im)^ +(?:values?|overrides?|set|arguments)[\w-]*:", inputs[0]):
                yield from _CHART_INPUT.finditer(text, *inputs.span())


def unread_actions(repository: ManifestRepository) -> Iterator[HelmChartRelease]:
    """Yield a release with hidden values for each chart that a CI action or a Tiltfile gives values."""
    for file, data in repository.matching(b"(?i)helm").items():
        if b"with:" in data or b"inputs:" in data or file.endswith("Tiltfile"):
            source = repository.source(file)
            for match in _given_values(file, source.text.text):
                at = Scalar(match["chart"].strip(), source, *match.span("chart"))
                is_packaged = not at.value.startswith(".") and repository.from_top(at) is None
                release = HelmChartRelease(at, is_packaged=is_packaged, is_declared=True)
                release.hide(at, phrase("release-not-read"))
                yield release


def unread_installers(repository: ManifestRepository) -> Iterator[HelmChartRelease]:
    """Yield a release without values for each chart that a tool without a reader installs, or a malformed file."""
    installers = repository.matching(
        rb'"helm_release"|\bchart_ref:|\bchartPath:|(?m:^helmCharts:|^helm:\s+(?:\w.*\s+)*?chart:)'
    )
    for file in repository.files:
        if file in repository.errors or file in installers:
            source = repository.source(file)
            pattern = r"""(?m)\b(?:chart|chart_ref|chartPath|path)["']? *[:=] *["']?([^\n"']+)"""
            for match in re.finditer(pattern, source.text.text):
                path = re.sub(r"^(?:\$\{.*\}|\{\{.*\}\})/", "", match[1].strip())
                at = Scalar(path, source, *match.span(1))
                gaps = [at.problem(phrase("release-not-read"), PASS_VALUES)]
                yield HelmChartRelease(at, gaps=gaps, is_declared=True, has_hidden_values="values" in source.text.text)


@NameTest
def _is_other_script(name: str) -> bool:
    return name.lower().endswith(OTHER_SCRIPTS)
