"""Tests ``trace``, ``render``, ``explain``, ``rules``, ``schema``, ``init`` and ``--version``."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import jsonschema
import pytest
import yaml
import z3

from momlint import __version__
from momlint.findings.catalogue import load_rules
from momlint.solvers.nusmv import run as run_nusmv
from tests.cli.topologies import BLACK_HOLE, GOOD, LOOP
from tests.prove.routed.engines.nusmv import nusmv
from tests.support.commands import Run, without_progress
from tests.support.paths import CHECKOUT

pytestmark = pytest.mark.usefixtures("folder")


# -- trace --


def test_a_path_that_stops(run: Run) -> None:
    ran = run("trace", "bad.yaml", "--from", "1", "--to", "5")
    assert ran.code == 1
    assert ran.out == (
        "topology six: a message from 1 to 5\n"
        "  1 → 2  link 1--2  bad.yaml:15:22  1: {2: [2, 3, 4, 5, 6]}\n"
        "  2 → 4  link 2--4  bad.yaml:19:14  4: [4, 5, 6]\n"
        "  4 → 6  link 4--6  bad.yaml:21:11  6: [5, 6]\n"
        "stopped at 6: it has no next hop for 5\n"
    )


def test_a_path_that_arrives_by_computed_entries(run: Run) -> None:
    ran = run("trace", "good.mom.yaml", "--from", "1", "--to", "3")
    assert ran == (
        0,
        "topology triangle: a message from 1 to 3\n  1 → 3  link 1--3  shortest path\narrived at 3 after 1 hop\n",
        "",
    )


def test_a_path_that_loops(run: Run) -> None:
    ran = run("trace", "-", "--from", "1", "--to", "3", stdin=LOOP.encode())
    assert ran.code == 1
    assert ran.out.splitlines()[1:] == [
        "  1 → 2  link 1--2  <stdin>:12:16  1: {2: [2, 3]}",
        "  2 → 1  link 1--2  <stdin>:13:16  2: {1: [1, 3]}",
        "looped: the message returns to 1",
    ]


def test_a_next_hop_without_a_link(run: Run) -> None:
    wrong = LOOP.replace("1: {2: [2, 3]}", "1: {2: [2], 3: [3]}")
    ran = run("trace", "-", "--from", "1", "--to", "3", stdin=wrong.encode())
    assert ran.code == 1
    assert ran.out.splitlines()[1:] == [
        "  1 → 3  no link  <stdin>:12:21  1: {2: [2], 3: [3]}",
        "stopped at 1: the next hop 3 is not its neighbour",
    ]


def test_a_message_to_its_own_broker(run: Run) -> None:
    assert run("trace", "good.mom.yaml", "--from", "2", "--to", "2").out.endswith("arrived at 2 after 0 hops\n")


COLOURS = (
    GOOD
    + """\
failures:
  colours:
    normal: []
    cut: [1--2]
"""
)


def test_a_colour(run: Run) -> None:
    ran = run("trace", "-", "--from", "1", "--to", "2", "--scenario", "cut", stdin=COLOURS.encode())
    assert ran.code == 0
    assert ran.out == (
        "topology triangle: a message from 1 to 2 in scenario cut (1--2 failed)\n"
        "  1 → 3  link 1--3  shortest path\n  3 → 2  link 2--3  shortest path\narrived at 2 after 2 hops\n"
    )
    first = run("trace", "-", "--from", "1", "--to", "2", stdin=COLOURS.encode())
    assert "in scenario normal\n  1 → 2" in first.out


@pytest.mark.parametrize(
    ("source", "dest", "printed"),
    [
        ("1", "2", "no path: broker 1 has failed in this failure scenario"),
        ("2", "1", "no path: broker 1 has failed in this failure scenario"),
        ("1", "1", "no path: broker 1 has failed in this failure scenario"),
        ("1", "3", "no path: brokers 1 and 3 have failed in this failure scenario"),
    ],
)
def test_a_failed_source_or_destination(run: Run, source: str, dest: str, printed: str) -> None:
    text = GOOD + "failures: {colours: {down: [1, 3]}}\n"
    ran = run("trace", "-", "--from", source, "--to", dest, "--scenario", "down", stdin=text.encode())
    assert (ran.code, ran.out.splitlines()[1:], ran.err) == (1, [printed], "")


def test_trace_names_the_parallel_link_in_use(run: Run) -> None:
    text = """\
momlint: 1
brokers: {1: , 2: }
links:
  - {id: copper, between: [1, 2], cost: 3}
  - {id: fibre, between: [1, 2]}
failures: {colours: {normal: [], dug: [fibre]}}
"""
    hops = [
        run("trace", "-", "--from", "1", "--to", "2", "--scenario", colour, stdin=text.encode()).out.splitlines()[1]
        for colour in ("normal", "dug")
    ]
    assert hops == ["  1 → 2  link fibre  shortest path", "  1 → 2  link copper  shortest path"]


RECOVERY = (
    COLOURS
    + """\
  recovery:
    1:
      - {to: 2, via: 2, colours: [normal, cut]}
"""
)


def test_a_recovery_route_over_a_failed_link(run: Run) -> None:
    ran = run("trace", "-", "--from", "1", "--to", "2", "--scenario", "cut", stdin=RECOVERY.encode())
    assert ran.code == 1
    assert ran.out.splitlines()[1:] == [
        "  1 → 2  link 1--2  <stdin>:18:9  - {to: 2, via: 2, colours: [normal, cut]}",
        "stopped at 1: the link to 2 has failed",
    ]


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (("--from", "london", "--to", "2"), "--from: there is no broker `london`"),
        (("--from", "1", "--to", "22"), "--to: there is no broker `22`; did you mean `2`?"),
        (("--from", "1", "--to", "2", "--scenario", "x"), "--scenario: this topology declares no failure scenarios"),
        (
            ("--from", "1", "--to", "2", "--topology", "triangel"),
            "there is no topology `triangel`; did you mean `triangle`?",
        ),
    ],
)
def test_names_that_do_not_exist(run: Run, arguments: tuple[str, ...], said: str) -> None:
    ran = run("trace", "good.mom.yaml", *arguments)
    assert (ran.code, ran.out) == (2, "")
    assert said in ran.err


def test_one_of_several_topologies(run: Run) -> None:
    both = (GOOD + "---\n" + LOOP).encode()
    ran = run("trace", "-", "--from", "1", "--to", "3", stdin=both)
    assert (ran.code, "choose one with --topology: triangle, loop" in ran.err) == (2, True)
    assert run("trace", "-", "--from", "1", "--to", "3", "--topology", "loop", stdin=both).code == 1


def test_two_topologies_with_the_same_name(run: Run, tmp_path: Path) -> None:
    path = tmp_path / "two.mom.yaml"
    document = "momlint: 1\nname: A\nbrokers: {1: , 2: }\nlinks: [{between: [1, 2]}]\n"
    path.write_text(f"{document}---\n{document}")
    ran = run("trace", str(path), "--topology", "A", "--from", "1", "--to", "2")
    assert ran.code == 2
    assert "2 topologies are called `A`; give each a unique `name`" in ran.err


def test_files_without_brokers(run: Run) -> None:
    for text in (b"", b"a: 1\n", b"{{ x }}", b"\xff\xfe\x00", b"momlint: 1\nbrokers: ["):
        ran = run("trace", "-", "--from", "1", "--to", "3", stdin=text)
        assert (ran.code, ran.out) == (2, "")
        assert ran.err.startswith("momlint: error: ")
    assert run("trace", "gone.yaml", "--from", "1", "--to", "3").code == 2


# -- render --


def verdicts(script: str) -> list[str]:
    """Return z3's answer to each check-sat in an SMT-LIB script."""
    context = z3.Context()  # Each script needs a new context that outlives the call.
    answer = z3.Z3_eval_smtlib2_string(context.ref(), script)
    return [line for line in answer.split() if line.endswith("sat")]


@pytest.mark.slow
def test_the_rendered_script_agrees_with_check(run: Run) -> None:
    ran = run("render", "good.mom.yaml", "--to", "smt2")
    assert ran.code == 0
    assert set(verdicts(ran.out)) == {"unsat"}
    ran = run("render", "bad.yaml", "--to", "smt2", "--output", "six.smt2")
    assert (ran.code, ran.out) == (0, "")
    assert "sat" in verdicts(Path("six.smt2").read_text())
    script = run("render", "bad.yaml", "--to", "smt2", "--dest", "2").out
    assert verdicts(script) == ["unsat"]


def test_languages_that_do_not_exist(run: Run) -> None:
    ran = run("render", "good.mom.yaml", "--to", "smt")
    assert ran.code == 2
    assert "must be one of smv, smt2, graphml, cub, yaml, compose, strimzi, not 'smt'; did you mean `smt2`?" in ran.err


SPECS = """\
specs:
  - {name: arrives, ctl: "src = 1 -> AF loc = dest"}
  - {name: comes-back, ltl: "G (!broker1.state -> X publisher1.pub_bro2)"}
"""
TAKEOVER = """\
failures:
  colours: {calm: [], one: [1]}
  takeover: {1: 2}
"""


def smv_verdicts(model: str) -> list[bool]:
    return [answer.holds for answer in run_nusmv(nusmv(), model)]


@pytest.mark.slow
def test_the_rendered_model_agrees_with_check(run: Run) -> None:
    for shape in ((), ("--literal",), ("--all-pairs",), ("--all-pairs", "--literal")):
        ran = run("render", "good.mom.yaml", "--to", "smv", *shape)
        assert ran.code == 0
        # Two delivery specifications, and one loop specification for each of the three brokers.
        assert smv_verdicts(ran.out) == [True] * 5
        ran = run("render", "bad.yaml", "--to", "smv", "--output", "six.smv", *shape)
        assert (ran.code, ran.out) == (0, "")
        # 1 → 2 arrives. 1 → 5 stops at broker 6, which is not a loop.
        assert smv_verdicts(Path("six.smv").read_text()) == [True, False, *[True] * 6]


@pytest.mark.slow
def test_user_specifications_are_rendered(run: Run) -> None:
    Path("own.yaml").write_text(GOOD + TAKEOVER + SPECS)
    walk = run("render", "own.yaml", "--to", "smv", "--model", "walk").out
    assert walk == run("render", "own.yaml", "--to", "smv").out
    assert "-- arrives" in walk
    assert "-- comes-back is not rendered: it needs --model takeover" in walk
    # While broker 1 is down, its clients send and receive at the failover target.
    assert smv_verdicts(walk) == [True] * 6
    for shape in ((), ("--literal",)):
        takeover = run("render", "own.yaml", "--to", "smv", "--model", "takeover", *shape).out
        assert "-- comes-back" in takeover
        assert "-- arrives is not rendered: it needs --model walk" in takeover
        assert all(smv_verdicts(takeover))


@pytest.mark.slow
def test_a_model_with_addresses(run: Run) -> None:
    ran = run("render", "good.mom.yaml", "--to", "smv", "--model", "addresses")
    assert ran.code == 2
    assert "an address of four numbers for each broker; broker `1` has none" in ran.err
    brokers = ", ".join(f"{i}: {{address: 10.0.0.{i}}}" for i in (1, 2, 3))
    Path("own.yaml").write_text(GOOD.replace("1: , 2: , 3: ", brokers))
    assert smv_verdicts(run("render", "own.yaml", "--to", "smv", "--model", "addresses").out) == [True, True]


@pytest.mark.parametrize(
    ("options", "complaint"),
    [
        (("--to", "smv", "--dest", "1"), "--dest has no effect with --to smv --model walk"),
        (("--to", "smt2", "--literal"), "--literal has no effect with --to smt2"),
        (("--to", "smt2", "--all-pairs"), "--all-pairs has no effect with --to smt2"),
        (("--to", "smt2", "--model", "walk"), "--model has no effect with --to smt2"),
        (("--to", "smv", "--model", "takeover"), "--model takeover: this topology has no `takeover`"),
        (("--to", "smv", "--model", "takeover", "--all-pairs"), "--all-pairs has no effect with --to smv --model take"),
        (("--to", "smv", "--model", "addresses", "--literal"), "--literal has no effect with --to smv --model addr"),
        (("--to", "smv", "--model", "walks"), "--model must be one of walk, takeover, addresses"),
    ],
)
def test_options_that_would_have_no_effect(run: Run, options: tuple[str, ...], complaint: str) -> None:
    ran = run("render", "good.mom.yaml", *options)
    assert (ran.code, ran.out) == (2, "")
    assert complaint in ran.err


# -- explain and rules --


@pytest.mark.parametrize("rule", load_rules(), ids=lambda rule: rule.code)
def test_every_rule_is_explained(run: Run, rule: object, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    by_code = run("explain", rule.code)  # type: ignore[attr-defined]
    assert by_code.code == 0
    assert by_code == run("explain", rule.id)  # type: ignore[attr-defined]
    assert by_code == run("explain", rule.code.lower())  # type: ignore[attr-defined]
    assert by_code.out.startswith(f"{rule.code} {rule.id}\n")  # type: ignore[attr-defined]
    assert "\nWhy\n" in by_code.out
    assert "\nWhat to do\n" in by_code.out
    prose = by_code.out.split("\nWrong\n")[0]
    assert all(len(line) <= 80 for line in prose.splitlines())


def test_a_rule_that_does_not_exist(run: Run) -> None:
    ran = run("explain", "MOM320")
    assert (ran.code, ran.out) == (2, "")
    assert "there is no rule or key `MOM320`; did you mean `MOM" in ran.err
    assert "did you mean `forwarding-loop`?" in run("explain", "forwarding-lop").err
    assert "`momlint rules` lists the rules" in run("explain", "quite something else").err


def test_the_list_of_rules(run: Run) -> None:
    codes = [rule.code for rule in load_rules()]
    kinds = [kind.id for rule in load_rules() for kind in rule.kinds]
    lines = run("rules").out.splitlines()
    assert [line.split()[0] for line in lines if not line.startswith(" ")] == codes
    assert [line.split()[1] for line in lines if line.startswith(" ")] == kinds
    listed = json.loads(run("rules", "--format", "json").out)
    assert [rule["code"] for rule in listed] == codes
    assert set(listed[0]) == {"code", "id", "title", "severity", "since", "family", "url", "mend"}
    table = run("rules", "--format", "markdown").out.splitlines()
    assert len(table) == len(codes) + len(kinds) + 2
    assert len({line.replace("\\|", "").count("|") for line in table}) == 1
    assert run("rules", "--format", "xml").code == 2


# -- schema and init --


@pytest.mark.slow
def test_the_schema_is_valid(run: Run) -> None:
    schema = json.loads(run("schema").out)
    jsonschema.Draft202012Validator.check_schema(schema)
    assert run("schema", "--output", "momlint.schema.json").code == 0
    assert json.loads(Path("momlint.schema.json").read_text()) == schema


@pytest.mark.slow
def test_the_starter_has_a_schema_for_editors(run: Run) -> None:
    assert run("init").code == 0
    first, _, rest = Path("topology.yaml").read_text().partition("\n")
    name = first.removeprefix("# yaml-language-server: $schema=")
    assert name == "momlint.schema.json"
    schema = json.loads(Path(name).read_text())
    jsonschema.validate(yaml.safe_load(rest), schema)
    assert schema == json.loads(run("schema").out)


@pytest.mark.slow
def test_the_starter_passes_its_own_check(run: Run) -> None:
    ran = run("init")
    assert ran.code == 0
    checked = run("check", "topology.yaml", "--fail-on", "note")
    assert checked.code == 0
    assert (
        "Proved: 1 topic is delivered in normal operation.\n  weather  from `london` reaches `paris` and `berlin`."
        in checked.out
    )


@pytest.mark.slow
def test_init_overwrites_only_with_force(run: Run) -> None:
    Path("topology.yaml").write_text("mine\n")
    ran = run("init")
    assert (ran.code, "topology.yaml already exists; --force overwrites it" in ran.err) == (2, True)
    assert Path("topology.yaml").read_text() == "mine\n"
    assert run("init", "--force").code == 0
    assert Path("topology.yaml").read_text() != "mine\n"
    assert run("init", "gone/topology.yaml").code == 2


# -- the program --


def test_the_version(run: Run) -> None:
    assert run("--version") == (0, f"momlint {__version__}\n", "")
    assert run("-V") == (0, f"momlint {__version__}\n", "")


# So that a checkout that is not installed can be tested too.
ENVIRONMENT = {**os.environ, "PYTHONPATH": str(CHECKOUT)}


def modules_after(*arguments: str) -> set[str]:
    """Return the top-level modules that a momlint run imports."""
    script = (
        "import sys; from momlint.cli import main; main(sys.argv[1:]); "
        "sys.stderr.write(' '.join(sorted({name.partition('.')[0] for name in sys.modules})))"
    )
    ran = subprocess.run(
        [sys.executable, "-c", script, *arguments],
        capture_output=True,
        text=True,
        check=True,
        env=ENVIRONMENT,
    )
    return set(ran.stderr.split())


HEAVY = {"z3", "pysmt", "pyspark", "pandas", "networkx", "scipy", "rustworkx", "jinja2", "rich", "pyarrow"}
#: Modules that a simple check must not import. bench/deployments/bench_startup.py measures the start-up time.
SPARED = {"tomllib"}
#: Modules that only the broker configuration readers need.
NATIVE = {"momlint.model.network.addresses"}


@pytest.mark.slow
def test_help_does_not_import_rich() -> None:
    assert not modules_after("--help") & HEAVY


def test_the_version_loads_next_to_nothing() -> None:
    assert not modules_after("--version") & (HEAVY | {"typer", "numpy", "pydantic", "yaml", "json", "re"})


@pytest.mark.slow
def test_a_small_check_loads_no_more_than_it_needs(folder: Path) -> None:
    (folder / "momlint.toml").unlink()
    assert not modules_after("check", "good.mom.yaml", "--engine", "graph", "-q") & (HEAVY | SPARED | NATIVE)
    assert not modules_after("check", "good.mom.yaml", "-q") & (HEAVY - {"z3", "jinja2"} | SPARED)


@pytest.mark.slow
def test_a_check_of_the_triangle_loads_no_more_than_it_needs() -> None:
    """The example has colours, recovery tables, budgets and a specification. It also reads pyproject.toml."""
    heavy = HEAVY | SPARED - {"tomllib"}
    triangle = str(CHECKOUT / "examples" / "topologies" / "triangle" / "topology.yaml")
    assert not modules_after("check", triangle, "--engine", "graph", "-q") & (heavy | NATIVE)
    assert not modules_after("check", triangle, "-q") & (heavy - {"z3", "jinja2"})


def test_running_as_a_module() -> None:
    ran = subprocess.run(
        [sys.executable, "-m", "momlint", "--version"],
        capture_output=True,
        text=True,
        check=True,
        env=ENVIRONMENT,
    )
    assert ran.stdout == f"momlint {__version__}\n"


@pytest.mark.slow
def test_a_closed_pipe_is_not_an_error(folder: Path) -> None:
    many = BLACK_HOLE.replace("\n  A:", "\n" + "".join(f"  t{i}: {{publishers: [1]}}\n" for i in range(3000)) + "  A:")
    (folder / "many.yaml").write_text(many)
    ran = subprocess.run(
        f"{sys.executable} -m momlint check many.yaml -f json | head -c 10; exit ${{PIPESTATUS[0]}}",
        shell=True,
        executable="/bin/bash",
        capture_output=True,
        text=True,
        env=ENVIRONMENT,
        check=False,
    )
    assert (ran.returncode, without_progress(ran.stderr)) == (1, "")
