"""Tests how ``check --base`` reads Git, selects its inputs and reports old lines."""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path
from typing import Any

import jsonschema
import pytest
import yaml

import momlint
from momlint.base.recording import stamp_of
from momlint.comparison import comparing
from momlint.readers.formats.terraform import declarations
from momlint.report import FORMATS
from tests.cli.terraform_topics import PROVIDER, topic
from tests.support.commands import Run
from tests.support.repositories import write

pytestmark = [pytest.mark.slow, pytest.mark.skipif(shutil.which("git") is None, reason="needs git")]

RECREATED, REFUSED, REMOVED = "MOM841", "MOM842", "MOM844"
HOOK = ("--force-exclude", "--changed", "--deletions")
VARIABLE = 'variable "partitions" {\n  default = 12\n}\n'


def kafka_topic(partitions: int) -> str:
    metadata = "metadata:\n  name: orders\n  labels: {strimzi.io/cluster: log}\n"
    return f"apiVersion: kafka.strimzi.io/v1beta2\nkind: KafkaTopic\n{metadata}spec:\n  partitions: {partitions}\n"


def git(*arguments: str) -> str:
    identity = "-c", "user.name=test", "-c", "user.email=test@example.org"
    return subprocess.run(["git", *identity, *arguments], check=True, capture_output=True, text=True).stdout.strip()


def commit(files: dict[str, str]) -> None:
    write(files)
    git("add", "--all")
    git("commit", "--allow-empty", "--message", "edit")


@pytest.fixture(autouse=True)
def repository(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    for name in [name for name in os.environ if name.startswith(("GIT_", "PRE_COMMIT"))]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
    monkeypatch.setenv("GIT_CONFIG_NOSYSTEM", "1")
    (tmp_path / "shop").mkdir()
    monkeypatch.chdir(tmp_path / "shop")
    git("init", "--initial-branch=main")
    commit({"eu/main.tf": PROVIDER, "eu/topics.tf": topic(12)})
    return tmp_path / "shop"


def findings(run: Run, *arguments: str, base: str = "HEAD") -> list[dict[str, Any]]:
    ran = run("check", "--base", base, "--format", "json", *arguments)
    assert ran.code in (0, 1), ran
    return [finding for finding in json.loads(ran.out)["findings"] if finding["code"] != "MOM816"]


def codes(run: Run, *arguments: str, base: str = "HEAD") -> list[str]:
    return [finding["code"] for finding in findings(run, *arguments, base=base)]


@pytest.mark.parametrize(
    ("folder", "path"),
    [(".", "."), (".", "./eu/"), (".", "eu/topics.tf"), (".", "*/*.tf"), ("eu", ".."), ("..", "shop"), ("..", "{top}")],
)
def test_any_spelling_of_a_path(run: Run, repository: Path, folder: str, path: str) -> None:
    commit({"momlint.toml": ""})
    write({"eu/topics.tf": topic(4)})
    os.chdir(folder)
    (finding,) = findings(run, path.format(top=repository))
    assert (finding["code"], finding["span"]["start"]["line"]) == (RECREATED, 3)
    assert Path(finding["file"]).samefile(repository / "eu/topics.tf")


def test_paths_and_exclusions_limit_the_comparison(run: Run) -> None:
    commit({"us/main.tf": PROVIDER + topic(12, "bills"), "us/topology.yaml": "momlint: 1\ndeployment: .\n"})
    shutil.rmtree("eu")
    write({"us/main.tf": PROVIDER + topic(4, "bills")})
    assert codes(run) == [REMOVED, RECREATED]
    assert codes(run, "us") == codes(run, "--exclude", "eu") == codes(run, "us/topology.yaml") == [RECREATED]
    write({"momlint.toml": 'exclude = ["eu/**"]\n'})
    assert codes(run) == [RECREATED]


def test_a_deleted_deployment_is_no_missing_path(run: Run) -> None:
    shutil.rmtree("eu")
    assert codes(run) == codes(run, "eu") == codes(run, "eu/*.tf") == [REMOVED]
    assert 'resource "kafka_topic" "orders"' in run("check", "--base", "HEAD", "--notes", "full").out
    assert run("check", "--base", "HEAD", "ue").code == 2


def test_a_removed_block_is_reported_at_a_line_that_exists(run: Run) -> None:
    commit({"eu/topics.tf": topic(12) + topic(3, "bills")})
    write({"eu/topics.tf": topic(12)})
    (finding,) = findings(run)
    assert (finding["file"], finding["span"]["start"]["line"]) == ("eu/topics.tf", 5)
    assert [(place["span"]["start"]["line"], place["in_base"]) for place in finding["related"]] == [(6, True)]
    write({"momlint.toml": f'[per-file-ignores]\n"eu/*.tf" = ["{REMOVED}"]\n'})
    assert codes(run) == []


@pytest.mark.parametrize(
    ("root", "file", "text"),
    [
        ('module "log" {\n  source = "../log"\n}\n', "log/main.tf", topic(12)),
        (VARIABLE + topic("var.partitions"), "eu/terraform.tfvars", "partitions = 12\n"),
        (VARIABLE + topic("var.partitions"), "eu/envs/prod.tfvars", "partitions = 12\n"),
        (topic('yamldecode(file("${path.module}/../sizes.yaml")).orders'), "sizes.yaml", "orders: 12\n"),
    ],
    ids=["module", "variables", "environment", "data"],
)
def test_an_edit_outside_the_root_module(run: Run, root: str, file: str, text: str) -> None:
    commit({"eu/topics.tf": root, file: text})
    write({file: text.replace("12", "4")})
    assert codes(run) == codes(run, "eu") == codes(run, *HOOK, file) == [RECREATED]


def test_an_ignored_file_applies_to_both_revisions(run: Run) -> None:
    root = VARIABLE + topic("var.partitions")
    commit({"eu/topics.tf": root, ".gitignore": "*.tfvars\n", "eu/terraform.tfvars": "partitions = 4\n"})
    write({"eu/topics.tf": root + "# edited\n"})
    assert codes(run) == []


def test_each_revision_has_its_own_variable_file(run: Run) -> None:
    commit({"eu/topics.tf": VARIABLE + topic("var.partitions"), "prod.vars": "partitions=8\n"})
    write({"prod.vars": "partitions=4\n"})
    assert codes(run, "--var-file", "prod.vars") == [RECREATED]
    assert codes(run, "--var-file", "prod.vars", "--var", "partitions=2") == []


def test_a_manifest_that_moves_is_not_removed(run: Run) -> None:
    commit({"k8s/orders.yaml": kafka_topic(12)})
    git("mv", "k8s", "manifests")
    assert codes(run) == []
    shutil.rmtree("manifests")
    assert codes(run) == [REMOVED]


def test_a_sparse_checkout_deletes_nothing(run: Run) -> None:
    commit({"us/main.tf": PROVIDER + topic(12, "bills")})
    git("sparse-checkout", "set", "us")
    assert not Path("eu").exists()
    assert codes(run) == []


def test_only_the_affected_roots_of_the_base_are_parsed(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    commit({"us/main.tf": PROVIDER + topic(12, "bills")})
    load, work_tree, parsed = declarations.load, os.getcwd(), set()

    def noting(folder: str, *arguments: Any, **options: Any) -> Any:
        if os.getcwd() != work_tree:
            parsed.add(folder)
        return load(folder, *arguments, **options)

    monkeypatch.setattr(declarations, "load", noting)
    write({"eu/topics.tf": topic(4)})
    assert codes(run) == [RECREATED]
    assert parsed == {"eu"}


def test_an_unrelated_edit_copies_nothing(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(comparing, "copy_of_entries")
    write({"README.md": "# Shop\n"})
    assert codes(run) == []


def test_the_work_tree_and_the_index_are_untouched(run: Run, repository: Path) -> None:
    commit({".gitattributes": "* filter=mark\n"})
    write({"eu/topics.tf": topic(6)})
    git("add", "--all")
    for key in ("filter.mark.clean", "filter.mark.smudge", "core.fsmonitor"):
        git("config", key, "touch executed")
    write({"eu/topics.tf": topic(4), "eu/main.tf": PROVIDER, "untracked.yaml": "size: 1\n"})

    def state() -> dict[Path, object]:
        return {path: (stamp_of(str(path)), path.is_file() and path.read_bytes()) for path in repository.rglob("*")}

    before = state()
    assert codes(run) == codes(run, *HOOK, "eu/topics.tf") == [RECREATED]
    assert state() == before
    assert Path.cwd() == repository


def test_the_hook_sees_a_commit_that_only_deletes(run: Run) -> None:
    git("rm", "-r", "eu")
    assert codes(run, *HOOK) == [REMOVED]


def test_the_hook_of_a_linked_work_tree_has_git_dir(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    git("worktree", "add", "../linked")
    os.chdir("../linked")
    monkeypatch.setenv("GIT_DIR", git("rev-parse", "--absolute-git-dir"))
    write({"eu/topics.tf": topic(4)})
    assert codes(run, *HOOK, "eu/topics.tf") == [RECREATED]


def test_the_first_commit_has_no_base(run: Run) -> None:
    assert codes(run, base="HEAD^") == codes(run, base="0" * 40) == []
    git("checkout", "--orphan", "first")
    ran = run("check", *HOOK, "--base", "HEAD", "eu/topics.tf")
    assert ran.code == 0
    assert "every file is new" in ran.err


@pytest.mark.parametrize(
    ("option", "ref"),
    [
        *(("--depth=1", ref) for ref in ("HEAD^", "origin/main", "main", "{hash}", "{hash:.8}")),
        ("--single-branch", "origin/main"),
        ("--filter=blob:none", "HEAD^"),
    ],
)
def test_the_advised_command_fetches_a_missing_base(run: Run, repository: Path, option: str, ref: str) -> None:
    ref = ref.format(hash=git("rev-parse", "HEAD"))
    git("config", "uploadpack.allowFilter", "true")
    git("checkout", "-b", "edit")
    commit({"eu/topics.tf": topic(4)})
    git("clone", option, repository.as_uri(), "../clone")
    os.chdir("../clone")
    ran = run("check", "--base", ref)
    assert ran.code == 2
    (command,) = re.findall("run `git ([^`>]+)", ran.err)
    git(*shlex.split(command))
    assert codes(run, base=ref) == [RECREATED]


def test_three_dots_name_the_merge_base(run: Run) -> None:
    commit({"eu/topics.tf": topic(24)})
    git("checkout", "-b", "feature", "HEAD^")
    commit({})
    assert codes(run, base="main") == [RECREATED]
    assert codes(run, base="main...HEAD") == []
    assert run("diff", "--base", "main...HEAD").code == 0
    assert "check out `main` first" in run("check", "--base", "HEAD...main").err
    commit({"eu/topics.tf": topic(4)})
    assert codes(run, base="main...") == codes(run, base="main...feature") == [RECREATED]
    git("checkout", "--orphan", "unrelated")
    commit({})
    assert "have no common commit" in run("check", "--base", "main...HEAD").err


@pytest.mark.parametrize(("file", "text", "code"), [("topics.tf", topic, RECREATED), ("a.yaml", kafka_topic, REFUSED)])
def test_a_renamed_folder_is_followed_from_its_new_path(run: Run, file: str, text: Any, code: str) -> None:
    commit({f"eu/{file}": text(12)})
    os.renames("eu", "regions/europe")
    assert codes(run, "regions/europe") == []
    write({f"regions/europe/{file}": text(4)})
    assert codes(run, "regions/europe") == codes(run, "regions") == codes(run) == [code]
    os.chdir("regions/europe")
    assert codes(run) == [code]


def test_a_part_of_a_divided_folder_is_named_as_not_compared(run: Run) -> None:
    commit({"eu/bills.tf": topic(3, "bills")})
    os.renames("eu/bills.tf", "billing/bills.tf")
    (finding,) = findings(run, "billing")
    assert finding["message"] == "`billing` is not compared with the base: it has only some of the files of `eu`"


def test_a_changed_submodule_is_named_as_not_compared(run: Run) -> None:
    git("init", "shared")
    git("-C", "shared", "commit", "--allow-empty", "--message", "first")
    commit({".gitmodules": '[submodule "shared"]\n\tpath = shared\n\turl = ./shared\n'})
    assert codes(run) == []
    git("-C", "shared", "commit", "--allow-empty", "--message", "second")
    (finding,) = findings(run)
    assert (finding["code"], finding["file"], finding["span"]["start"]["line"]) == ("MOM848", ".gitmodules", 2)
    assert codes(run, "eu") == []
    git("add", "shared")
    shutil.rmtree("shared/.git")
    assert findings(run) == [finding]


def test_a_base_with_further_commits_gets_a_note(run: Run) -> None:
    commit({"eu/topics.tf": topic(24)})
    git("checkout", "HEAD^")
    assert "`main` has commits that HEAD lacks" in run("check", "--base", "main").err


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("--base HEAD -", "standard input has no Git history"),
        ("--base HEAD . ..", "is outside the repository"),
        ("--base main..HEAD", "a merge base, as in `main...HEAD`"),
        ("--base mian...HEAD", "there is no revision `mian`"),
        ("--base=--all", "name one branch, tag or commit"),
        ("--base mian", "`git branch --all`"),
        ("--base HEAD --certificate proof.json", "cannot be used with"),
    ],
)
def test_usage_errors(run: Run, arguments: str, message: str) -> None:
    ran = run("check", *arguments.split())
    assert ran.code == 2
    assert message in ran.err


def test_an_unreadable_copy_is_no_empty_base(run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "shm").mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "shm"))
    monkeypatch.setattr("momlint.base.access._SYSTEM", (f"{tmp_path.resolve()}/shm/",))
    write({"eu/topics.tf": topic(4)})
    ran = run("check", "--base", "HEAD")
    assert ran.code == 2
    assert "set TMPDIR" in ran.err


def test_the_cache_follows_the_base(run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("MOMLINT_NO_CACHE", raising=False)
    cache = "--cache-dir", str(tmp_path / "cache")
    write({"eu/topics.tf": topic(4)})
    assert codes(run, *cache) == codes(run, *cache) == [RECREATED]
    assert run("check", *cache) == run("check", "--no-cache")
    commit({})
    assert codes(run, *cache) == []


def test_workers_and_the_api_give_the_same_findings(run: Run) -> None:
    commit({"k8s/orders.yaml": kafka_topic(12)})
    write({"eu/topics.tf": topic(4), "k8s/orders.yaml": kafka_topic(4)})
    assert findings(run, "--jobs", "2") == findings(run)
    report = momlint.check(Path.cwd(), base="HEAD", select=["MOM84"])
    assert [finding.code for finding in report.findings] == [RECREATED, REFUSED]
    (old,) = report.findings[0].related
    assert report.sources[old.file][old.span.start.line - 1] == "  partitions = 12"


def test_a_baseline_hides_no_effect(run: Run) -> None:
    write({"eu/topics.tf": topic(4), "hub.conf": "listener 1883\nconnection up\ntopic # out\n"})
    assert len(codes(run)) > 1
    assert run("baseline", "write").code == 0
    assert codes(run, "--baseline", "momlint-baseline.json") == [RECREATED]


@pytest.mark.parametrize("file", ["eu/topics.tf", "eu/moved.tf"])
def test_a_comment_accepts_only_the_change_that_adds_it(run: Run, file: str) -> None:
    comment = f"# momlint: ignore[{RECREATED}]"
    write({"eu/topics.tf": topic(f"4 {comment}")})
    assert codes(run) == []
    assert "MOM109" not in run("check").out
    commit({})
    os.remove("eu/topics.tf")
    write({file: "\n" + topic(f"2 {comment}")})
    assert codes(run) == [RECREATED]
    write({file: topic(f"2 {comment} it is still empty")})
    assert codes(run) == []


def test_an_ignore_entry_accepts_only_the_change_that_adds_it(run: Run) -> None:
    topology = f"momlint: 1\ndeployment: eu\nignore:\n  - {{code: {RECREATED}, about: orders}}\n"
    write({"eu/topics.tf": topic(4), "topology.yaml": topology})
    assert codes(run) == []
    commit({})
    write({"eu/topics.tf": topic(2), "topology.yaml": topology + "# edited\n"})
    assert codes(run) == [RECREATED]


def test_every_format_has_the_old_line_without_its_secret(run: Run, tmp_path: Path) -> None:
    commit({"eu/topics.tf": topic("12 # see https://ops:Tr0ub4dor@wiki.example")})
    write({"eu/topics.tf": topic(4)})
    run("check", "--verbose", "--base", "HEAD", *(f"--also={name}={tmp_path / name}" for name in FORMATS))
    reports = {name: (tmp_path / name).read_text() for name in FORMATS}
    for name, report in reports.items():
        assert RECREATED in report, name
        assert "Tr0ub4dor" not in report, name
        assert "wiki" not in report, name
        assert ("partitions = 12 " in report) == (name not in ("concise", "json")), name
        assert ("(base)" in report) == (name == "text"), name
    assert reports["text"].count("\n  The base revision is what runs") == 1
    jsonschema.validate(json.loads(reports["json"]), json.loads(run("schema", "--of", "report").out))


def rabbitmq_with(*shovels: str) -> dict[str, str]:
    """Return a lasting RabbitMQ whose definitions are one line of JSON in a ConfigMap."""
    ends = {"src-uri": "amqp://ops:Tr0ub4dor@far", "src-queue": "in", "dest-uri": "amqp://", "dest-queue": "out"}
    parameters = [{"component": "shovel", "vhost": "/", "name": name, "value": ends} for name in shovels]
    definitions = {"vhosts": [{"name": "/"}], "users": [{"name": "ops", "password": "c0rrecth0rse", "tags": ""}]}
    data = {
        "rabbitmq.conf": "load_definitions = /etc/rabbitmq/definitions.json\n",
        "definitions.json": json.dumps({**definitions, "parameters": parameters}),
    }
    mounts = [{"name": "config", "mountPath": "/etc/rabbitmq"}, {"name": "data", "mountPath": "/var/lib/rabbitmq"}]
    pod = {
        "containers": [{"name": "mq", "image": "rabbitmq:4.2-management", "volumeMounts": mounts}],
        "volumes": [{"name": "config", "configMap": {"name": "mq"}}],
    }
    spec = {"template": {"spec": pod}, "volumeClaimTemplates": [{"metadata": {"name": "data"}}]}
    resources = [
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "mq"}, "data": data},
        {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "mq"}, "spec": spec},
    ]
    return {"mq.yaml": yaml.safe_dump_all(resources, width=1000)}


def test_the_passwords_of_embedded_json_are_masked_in_the_base(run: Run, tmp_path: Path) -> None:
    commit(rabbitmq_with("pull"))
    write(rabbitmq_with())
    run("check", "--verbose", "--base", "HEAD", *(f"--also={name}={tmp_path / name}" for name in FORMATS))
    old_text = "\n".join(momlint.check(".", base="HEAD").sources["mq.yaml (base)"])
    for text in (old_text, *((tmp_path / name).read_text() for name in FORMATS)):
        assert "pull" in text
        assert not re.search("Tr0u|c0rr", text)


def test_a_failure_in_the_resulting_state_keeps_the_other_findings(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    commit(rabbitmq_with("pull"))
    write(rabbitmq_with())
    monkeypatch.delattr("momlint.deployments.changes.effects.resulting_findings.units_of")
    ran = run("check", "--base", "HEAD")
    assert ran.code == 2
    assert "MOM846" in ran.out
    assert "MOM902" in ran.out


def test_line_endings_and_a_byte_order_mark_are_no_change(run: Run) -> None:
    files = {"eu/topics.tf": topic(12), "k8s/orders.yaml": kafka_topic(12), **rabbitmq_with("pull")}
    commit(files)
    for file, text in files.items():
        Path(file).write_text(text, encoding="utf-8-sig", newline="\r\n")
    assert codes(run, "--select", "MOM84") == []
