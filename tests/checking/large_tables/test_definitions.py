"""Compares the check by class with the ordinary one, for tables with owners, configs and a ``topics-match`` rule."""

import json
import random
from pathlib import Path

import pytest

from bench.topologies.registries import POLICY, add_definitions, write_registry
from momlint.checking import Options
from momlint.model.custom_rules.read import read_policies
from momlint.run.given_tables import read_given_tables
from momlint.source.parquet_table import GivenTable, columns_of
from tests.checking.large_tables.comparing import check_file, differences
from tests.run.workers.reports import rendered
from tests.support.budget import seeds
from tests.support.repositories import write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("empty_folder")]

NETWORK = """\
momlint: 1
routing: {product: kafka}
brokers: [a, b, c]
links: [{from: a, to: b, kind: identity, topics: ["shop.*", "logs.*"]}]
topics:
"""
DEFINING = 'for_each: topics.csv, owner: "{team}", description: "{about}", config: {retention.ms: "{keep}"}'
REQUIRED = f'  "{{name}}": {{{DEFINING}, publishers: [a], subscribers: ["{{to}}"]}}\n'
DEFINED = f'  "{{name}}": {{{DEFINING}}}\n'
RULE = POLICY[: POLICY.index("with:")]
SOUND = {"name": "shop.t{}", "to": "b", "team": "team-{}", "about": "The total of order {}", "keep": "14d"}


def write_topics(edits, entries=REQUIRED, count=24):
    """Write a topology with `count` sound rows. `edits` has other cells for some of them, by their number."""
    rows = [
        {key: text.format(number) for key, text in (SOUND | edits.get(number, {})).items()} for number in range(count)
    ]
    lines = [",".join(SOUND), *(",".join(row.values()) for row in rows)]
    write({"topology.yaml": NETWORK + entries, "topics.csv": "\n".join(lines) + "\n"})


def with_rule(parameters=None):
    Path("policy.yaml").write_text(POLICY if parameters is None else f"{RULE}with: {json.dumps(parameters)}\n")
    return read_policies(["policy.yaml"], ".", "momlint.toml")


def compared(policies=(), units_per_slice=4):
    """Return the report by class, after comparing its findings and claims with those of the ordinary check."""
    options = {
        "policies": policies,
        "engine": "graph",
    }
    different, report = differences(units_per_slice=units_per_slice, **options)
    ordinary = check_file(**options)
    assert (different, report.proof.without_classes) == ({}, ())
    assert faults_of(report) == faults_of(ordinary)
    assert (following(report), report.idle_rules) == (following(ordinary), ordinary.idle_rules)
    return report


def faults_of(report):
    findings = json.loads(rendered(report, ["json"])["json"])["findings"]
    return [finding for finding in findings if finding["severity"] != "note"]


def following(report):
    return {claim.many: count for claim, count in report.proof.claims.items() if "follow `" in claim.many}


def broken(report):
    return [(finding.affected.topics, finding.owners) for finding in report.findings if finding.code == "ACME1"]


def test_owners_and_descriptions_divide_no_class():
    write_topics({})
    report = compared(with_rule())
    assert (report.verdict.status.value, following(report)) == ("proved", {"topics follow `topic-policy`": 24})
    assert max(entry.alike for entry in report.verdict.requirements) == 21


@pytest.mark.parametrize(
    ("cells", "topic", "owners"),
    [
        ({"name": "shop.Orders"}, "shop.Orders", ("team-11",)),
        ({"team": ""}, "shop.t11", ()),
        ({"team": "\u200b"}, "shop.t11", ()),
        ({"team": "nobody"}, "shop.t11", ("nobody",)),
        ({"about": "Orders"}, "shop.t11", ("team-11",)),
        ({"keep": "31d"}, "shop.t11", ("team-11",)),
    ],
    ids=["name", "no owner", "invisible owner", "owner", "description", "config"],
)
@pytest.mark.parametrize("entries", [REQUIRED, DEFINED], ids=["required", "only defined"])
@pytest.mark.sample(5)
def test_one_row_among_alike_ones_breaks_the_policy(cells, topic, owners, entries):
    write_topics({11: cells}, entries)
    assert broken(compared(with_rule())) == [((topic,), owners)]


@pytest.mark.parametrize("faulty", [(5, 20), (0, 7, 20), (1, 4, 9, 10, 13, 17, 18, 20, 21)], ids=len)
@pytest.mark.parametrize("cells", [{"keep": "31d"}, {"team": ""}], ids=["at a cell", "at the row"])
@pytest.mark.sample(3)
def test_the_rows_of_one_cause_share_a_finding_across_slices(faulty, cells):
    write_topics(dict.fromkeys(faulty, cells))
    topics = [topics for topics, _ in broken(compared(with_rule()))]
    names = [f"shop.t{number}" for number in faulty]
    assert topics == ([tuple(names)] if len(faulty) > 3 else [(name,) for name in names])


def test_a_class_that_breaks_the_policy_is_checked_once():
    write_topics({number: {"keep": "31d"} for number in range(3, 24)})
    report = compared(with_rule())
    ((topics, owners),) = broken(report)
    assert (len(topics), len(owners), max(entry.alike for entry in report.verdict.requirements)) == (21, 21, 20)


def test_the_rows_that_a_rule_cannot_judge_share_a_finding():
    write_topics({number: {"keep": ""} for number in range(6, 20)})
    Path("topology.yaml").write_text(
        Path("topology.yaml").read_text().replace("[a, b, c]", "{a: {external: true}, b: , c: }")
    )
    report = compared(with_rule())
    assert [len(finding.affected.topics) for finding in report.findings if finding.code == "MOM816"] == [14]
    assert (len(report.proof.gaps), report.has_open_requirement) == (1, True)


def test_a_written_value_that_breaks_the_policy_has_one_finding():
    write_topics(
        {number: {"keep": ""} for number in range(4, 20)}, REQUIRED + '  "shop.*": {config: {retention.ms: -1}}\n'
    )
    ((topics, owners),) = broken(compared(with_rule()))
    assert (len(topics), len(owners)) == (16, 16)


@pytest.mark.parametrize(
    "parameters",
    [
        {"topics": {"names": ["*1?"]}, "schema": {"properties": {"replicas": {"minimum": 3}}}},
        {"topics": {"names": ["*.t17"]}, "schema": {"required": ["owner"]}},
        {"topics": {"names": ["other.*"]}, "schema": {"required": ["owner"]}},
        {"schema": {"not": {"properties": {"owner": {"const": "team-17"}}}}},
        {
            "schema": {
                "anyOf": [{"properties": {key: {"pattern": end}}} for key, end in (("name", "t.$"), ("owner", "-1"))]
            }
        },
        {"schema": {"if": {"properties": {"name": {"pattern": "7$"}}}, "then": {"required": ["tags"]}}},
    ],
    ids=["selected", "one selected", "none selected", "not", "two fields", "condition"],
)
def test_a_rule_tells_rows_apart_in_any_part_of_its_schema(parameters):
    write_topics({})
    compared(with_rule(parameters))


def test_an_internal_topic_is_not_judged():
    write_topics(
        {number: {"name": f"logs.x{number}"} for number in range(5, 9)} | {6: {"name": "mm2-x.internal"}}, DEFINED
    )
    assert [topics for topics, _ in broken(compared(with_rule()))] == [("logs.x5",), ("logs.x7",), ("logs.x8",)]


@pytest.mark.parametrize("cells", [{"team": "#N/A"}, {"about": "a\x01b"}, {"keep": "soon"}], ids=str)
def test_a_damaged_cell_in_one_row_is_reported(cells):
    write_topics({11: cells})
    report = check_file(units_per_slice=3, policies=with_rule())
    assert {finding.span.start.line for finding in report.findings if finding.severity == "error"} == {13}


def test_a_description_that_mentions_a_total_is_data():
    write_topics({number: {"about": ""} for number in range(24) if number != 11})
    assert compared().summary.topics == 24


def test_each_failing_row_has_its_own_owner():
    write_topics({number: {"to": "c"} for number in (8, 15)})
    errors = [finding for finding in compared().findings if finding.code == "MOM803"]
    assert [finding.owners for finding in errors] == [("team-8",), ("team-15",)]


def test_a_finding_about_a_wildcard_names_the_owners_of_all_its_rows():
    write_topics({20: {"name": "logs.t"}}, DEFINED + '  "shop.t*": {publishers: [a], subscribers: [c]}\n')
    errors = [finding for finding in compared().findings if finding.code == "MOM803"]
    assert [len(finding.owners) for finding in errors] == [23]


def test_the_name_of_a_row_in_a_dataframe_omits_its_owner():
    class Runner:
        def take_table(self, key, file, given, name, wanted):
            return GivenTable(columns_of(file, [*SOUND], wanted)._replace(frame=name), given)

    write({"topology.yaml": NETWORK + REQUIRED})
    rows = [("shop.t", "c", "payments", "Orders", "14d")]
    tables = read_given_tables({"topics.csv": rows}, ["topology.yaml"], Options(), Runner())
    (error,) = (finding for finding in check_file(tables=tables).findings if finding.code == "MOM803")
    assert (error.file, error.owners) == ("topics.csv[name=shop.t, to=c, keep=14d]", ("payments",))


def test_a_mirror_gets_the_setting_for_its_largest_records():
    entries = REQUIRED.replace("retention.ms", "max.message.bytes")
    write_topics({number: {"keep": f"{2 + number % 8}000000"} for number in range(24)}, entries)
    settings = compared(units_per_slice=2).verdict.settings
    assert [setting.value for setting in settings if setting.name.endswith("max.request.size")] == ["9000000"]


def test_partitions_from_a_column_allow_classes():
    write_topics({number: {"keep": str(1 + number // 12)} for number in range(24)})
    write({"topology.yaml": NETWORK + REQUIRED.replace('config: {retention.ms: "{keep}"}', 'partitions: "{keep}"')})
    ((topics, _),) = broken(compared(with_rule({"schema": {"properties": {"partitions": {"minimum": 2}}}})))
    assert len(topics) == 12


@pytest.mark.parametrize("shape", ["kafka-lists", "kafka-prefixes", "kafka-clusters"])
@pytest.mark.parametrize("seed", seeds(3))
@pytest.mark.sample(1)
def test_slices_change_no_result_of_a_registry_with_definitions(shape, seed):
    write_registry(".", shape, 60, sites=5, teams=3, seed=seed)
    add_definitions(".", seed=seed)
    header, *rows = Path("topics.csv").read_text().splitlines()
    rng = random.Random(seed)
    for number in rng.sample(range(len(rows)), rng.choice([0, 3, 20])):
        rows[number] = rows[number].replace(*rng.choice([(",14d,", ",90d,"), (",team-", ",squad-"), (",lz4", ",gzip")]))
    write({"topics.csv": "\n".join([header, *rows]) + "\n"})
    compared(with_rule(), units_per_slice=7)
