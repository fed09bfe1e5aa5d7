"""Every command and integration works on every packaging format. `tests.readers.inputs.styles` has the repositories."""

import os
import re
from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.tools.lsp.folder import Folder
from momlint.tools.lsp.texts import EditorText
from tests.readers.inputs.styles import STYLES
from tests.support.repositories import check, inspect, run, verdict, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]

SECRET = "PLANTEDpw"
ONE_PER_FORMAT = (
    "kubernetes-fragment-in-secret", "kustomize-generator", "entrypoint-echo", "template-ansible", "nats-loose-values",
    "kubernetes-exported-list", "kubernetes-init-container", "operator-shovels", "script-in-broker",
    "script-curl-published-ports", "terraform-aliases", "activemq-cloudformation",
)  # fmt: skip
MALFORMED = {
    "broken.yaml": "apiVersion: v1\nkind: ConfigMap\ndata: [\n  mosquitto.conf: |\n    connection a\n    address b\n",
    "broken.sh": "#!/bin/sh\nif rabbitmqctl set_parameter shovel a '{\n",
    "broken/main.tf": 'resource "rabbitmq_shovel" "a" {\n  name = \n',
    "broken.json": '{"connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector", "topics": ',
    "broken.template": "Resources: [\n  A:\n    Type: AWS::AmazonMQ::Configuration\n",
    "broken-play.yml": "- hosts: all\n  roles: [mosquitto\n",
}

every_style = pytest.mark.parametrize("style", STYLES, ids=lambda style: style.name)
every_format = pytest.mark.parametrize(
    "style", [style for style in STYLES if style.name in ONE_PER_FORMAT], ids=lambda style: style.name
)


def faulty(style, folder="."):
    files = style.files(faulty=True)
    write(files, folder)
    return files


def places(report, folder="."):
    assert report.failures == []
    return {(os.path.relpath(finding.file, folder), *finding.span.start, finding.code) for finding in report.findings}


def concise(*arguments):
    return run("check", "--engine", "graph", "--format", "concise", *arguments)


@every_style
@pytest.mark.sample(20)
def test_the_fault_is_reported_where_the_user_edits_it(style):
    files = faulty(style)
    found = places(check())
    assert {code for *_, code in found} == {style.code}
    for file, line, column, _ in found:
        assert files[file].splitlines()[line - 1][column - 1 :].lstrip('\\"').startswith(style.text)


@every_style
@pytest.mark.sample(16)
def test_the_twin_is_proved(style):
    write(style.files(faulty=False))
    report = check()
    assert (places(report), report.summary.complete) == (set(), True)
    assert report.summary.deployments == 1 + (style.name == "nats-loose-values")
    assert verdict(report).startswith("Proved")


@every_format
@pytest.mark.sample(4)
def test_sibling_environments_are_independent(style):
    faulty(style, "a")
    alone = places(check(), "a")
    faulty(style, "b")
    write(style.files(faulty=False), "c")
    assert places(check()) == {(f"{folder}/{file}", *rest) for file, *rest in alone for folder in "ab"}


@pytest.mark.release
def test_one_repository_with_all_styles_gives_the_same_findings_in_parallel():
    expected = set()
    for style in STYLES:
        faulty(style, style.name)
        expected |= places(check(style.name))
    assert places(check(jobs=2)) == expected


@every_format
def test_naming_the_files_gives_the_same_findings(style):
    files = faulty(style)
    # These refer to files in folders that are not named, which needs a wider root.
    root = ["--root", "."] * (style.name in ("template-ansible", "emqx-three-layers"))
    assert concise(*root, *files) == concise()


@every_format
def test_windows_line_endings_give_the_same_findings(style):
    files = faulty(style)
    expected = places(check())
    write({name: text.replace("\n", "\r\n") for name, text in files.items()})
    assert places(check()) == expected


@every_format
@pytest.mark.sample(4)
def test_the_hook_follows_every_file_that_affects_the_result(style):
    files = faulty(style)
    expected = concise()
    for name, text in files.items():
        if concise("--force-exclude", "--changed", name) != expected:
            write({name: ""})
            assert concise() == expected, name
            write({name: text})


@every_format
@pytest.mark.sample(5)
def test_the_editor_follows_unsaved_changes(style, repository):
    files, folder = faulty(style), Folder(lambda _: Options(engine="graph"))
    folder.roots, expected = [str(repository)], places(check())
    for texts, wanted in ((files, expected), (style.files(faulty=False), set()), (files, expected)):
        for name, text in texts.items():
            folder.put(str(repository / name), EditorText(text))
        units = folder.units(str(repository / min(expected)[0]))
        assert {place for unit in units for place in places(folder.report(unit))} == wanted


@every_format
def test_a_comment_suppresses_the_finding(style):
    files = faulty(style)
    for file, number in sorted({place[:2] for place in places(check())}, reverse=True):
        if file.endswith(".json"):
            pytest.skip("JSON has no comments")
        lines, index = files[file].splitlines(keepends=True), number - 1
        is_script = lines[0].startswith("#!")
        while lines[index - 1].endswith("\\\n") or (is_script and re.match(r' *[{\\]?"', lines[index])):
            index -= 1  # A comment cannot interrupt a string or a command.
        indent, first = re.match(r"(\s*)(.)", lines[index]).groups()
        comment = {"<": "<!-- {} -->", "{": "% {}"}.get(first, "# {}").format(f"momlint: ignore[{style.code}]")
        files[file] = "".join([*lines[:index], f"{indent}{comment}\n", *lines[index:]])
    write(files)
    assert places(check()) == set()


@every_format
def test_malformed_neighbours_are_reported_and_hide_nothing(style):
    faulty(style)
    expected = places(check())
    write(MALFORMED)
    found = places(check())
    assert expected <= found
    assert {file for file, *_ in found - expected} == MALFORMED.keys()


@every_format
def test_an_excluded_folder_is_not_checked(style):
    faulty(style, "old")
    write(style.files(faulty=False), "new")
    assert places(check(exclude=["old"])) == set()


@every_format
def test_fix_removes_the_fault_or_changes_nothing(style):
    files = faulty(style)
    assert run("fix", ".")[0] in (0, 1)
    if {name: Path(name).read_text() for name in files} != files:
        assert places(check()) == set()


@every_format
@pytest.mark.sample(1)
def test_the_commands_work_and_show_no_secret(style, capsys):
    faulty(style, "bad")
    write(style.files(faulty=False), "good")
    formats = ("text", "json", "sarif", "github", "gitlab", "junit", "markdown")
    commands = [["check", "bad", "--engine", "graph", "--format", output_format] for output_format in formats]
    commands += [["inspect", "bad"], ["view", "bad"], ["diff", "good", "bad"], ["import", "good"]]
    for deployment in inspect("good"):
        for link in deployment["links"][:1]:
            commands.append(
                ["trace", "good", "--deployment", deployment["name"], "--from", link["from"], "--to", link["to"]]
            )
    for command in commands:
        code, output = run(*command)
        errors = capsys.readouterr().err
        assert code in (0, 1), (command, errors)
        assert output, command
        assert not re.findall(f".{{0,50}}{SECRET}", output + errors), command


@pytest.mark.parametrize(
    ("name", "pattern"), [("template-ansible", "inventories/production"), ("nats-loose-values", "*-production.yaml")]
)
def test_an_excluded_environment_is_not_checked(name, pattern):
    faulty(next(style for style in STYLES if style.name == name))
    write({"inventories/test/hosts": "[mqtt]\nalone\n"})
    assert places(check())
    assert places(check(exclude=[pattern])) == set()
