"""Tests ``config``, a table with owners and a policy, as spreadsheets and word processors save them."""

from __future__ import annotations

from pathlib import Path

import pytest

import momlint
from momlint.findings import Finding
from tests.rules.custom.making import topic_rule

pytestmark = pytest.mark.usefixtures("empty_folder")

DESIGN = """\
momlint: 1
routing: {product: kafka}
brokers: {main-1: {cluster: main}}
topics:
"""
ROWS = """\
  "{topic}":
    for_each: topics.csv
    publishers: [main]
    subscribers: [main]
    owner: "{owner}"
    tags: ["{tag}"]
    config: {KEY: "{value}"}
"""
OWNED = "{required: [owner]}"
NO_PII = "{properties: {tags: {not: {contains: {const: pii}}}}}"


def check(topics: str, schema: str = OWNED, selector: str = "") -> list[Finding]:
    Path("momlint.toml").write_text('rules = ["policy.yaml"]', "utf-8")
    Path("policy.yaml").write_text(topic_rule(schema, selector), "utf-8")
    Path("topology.yaml").write_text(DESIGN + topics, "utf-8")
    return momlint.check("topology.yaml", jobs=1).findings


def check_rows(rows: list[str], schema: str, key: str = "retention.ms", selector: str = "") -> list[Finding]:
    Path("topics.csv").write_text("\r\n".join(["Topic;Owner;Tag;Value", *rows]), "utf-8-sig")
    return check(ROWS.replace("KEY", key), schema, selector)


def entry(keys: str) -> str:
    return f"  orders: {{publishers: [main], subscribers: [main], {keys}}}\n"


def setting(key: str, schema: str) -> str:
    return f"{{properties: {{config: {{properties: {{{key}: {schema}}}}}}}}}"


@pytest.mark.parametrize(
    ("key", "cell", "value"),
    [
        ("retention.ms", "1209600000,00", "1209600000"),
        ("retention.ms", "1,5d", "129600000"),
        ("retention.ms", "14d\xa0", "1209600000"),
        ("min.cleanable.dirty.ratio", "0,250", "0.25"),
        ("preallocate", "TRUE", "true"),
    ],
)
def test_a_clear_cell_has_its_value(key: str, cell: str, value: str) -> None:
    assert check_rows([f"orders;shop;;{cell}"], setting(key, f"{{const: {value}}}"), key) == []


@pytest.mark.parametrize(
    ("cell", "advice"),
    [
        ("60.000", "write `60000` for thousands, or `60` for decimals"),
        ("1.2096E+09", "a spreadsheet may have rounded the number to 1209600000"),
        ("1,21E+09", "a spreadsheet may have rounded the number to 1210000000"),
        ("60,000", "write `60000` for thousands"),
        ("1.500d", "write `1500d` for thousands, or `1.5d` for decimals"),
        ("1.125s", "write `1125s` for thousands, or `1.1250s` for decimals"),
        ("1.209.600.000,00", "write `1209600000`, without a thousands separator"),
        ("1\u202f209\u202f600\u202f000", "write `1209600000`, without a thousands separator"),
        ("\u22121", "write `-1`"),
        ("\u200b14d", "U+200B"),
    ],
)
def test_a_changed_number_is_refused_with_its_cause(cell: str, advice: str) -> None:
    refusal, gap = check_rows([f"orders;shop;;{cell}"], setting("retention.ms", "{minimum: 1}"))
    assert (refusal.code, refusal.file, refusal.span.start.line) == ("MOM813", "topics.csv", 2)
    assert advice in refusal.help
    assert gap.help == "correct the value of `retention.ms`"


def test_an_entry_that_loses_all_rows_gets_no_finding_about_its_key() -> None:
    assert [finding.code for finding in check_rows(["orders;shop;;#N/A"], OWNED)] == ["MOM102"]


@pytest.mark.parametrize(
    ("keys", "advice"),
    [
        ("config: {retention.ms: 60.000}", "write `60000` for thousands"),
        ("config: {retention.ms: 60,000}", "write `60000` without a thousands separator"),
        ("config: {cleanup.policy: compact,delete}", "put the whole value of `cleanup.policy` in quotes"),
        ("description: Paid orders, with their lines", "put the whole value of `description` in quotes"),
        ("config: retention.ms:\xa014d", "U+00A0"),
        ("config: {retention.ms: \u201c14d\u201d}", "curly quotes"),
    ],
)
def test_a_typed_value_is_refused_with_its_cause(keys: str, advice: str) -> None:
    (finding,) = check(entry(f"owner: shop, {keys}"))
    assert advice in finding.help


@pytest.mark.parametrize(("owner", "cause"), [("Team\xa0Caf\xe9", "U+00A0"), ("Team Cafe\u0301", "separate character")])
def test_a_violation_names_the_invisible_difference_of_an_owner(owner: str, cause: str) -> None:
    (finding,) = check_rows([f"orders;{owner};;"], "{properties: {owner: {enum: [Team Caf\xe9]}}}")
    assert cause in finding.help


@pytest.mark.parametrize("cell", ["pii, gold", "PII", '"gold;pii"', "\u201cpii\u201d"])
@pytest.mark.parametrize(("schema", "selector"), [(NO_PII, ""), (OWNED, "{tags: [pii]}")])
def test_a_changed_tag_in_several_rows_does_not_escape_a_rule(cell: str, schema: str, selector: str) -> None:
    findings = check_rows(["names;shop;pii;", f"cards;;{cell};", f"phones;;{cell};"], schema, selector=selector)
    assert [finding.span.start.line for finding in findings if finding.code == "MOM113"] == [3]


@pytest.mark.parametrize(
    ("schema", "selector", "advice"),
    [
        (OWNED, "{names: [\u201corders\u201d]}", "curly quotes"),
        (NO_PII.replace("pii", "pii\xa0"), "", "U\\+00A0"),
        (OWNED, "{names: [pay,\xa0orders]}", "U\\+00A0"),
        (OWNED, "\n    names: pay, orders", "write a list"),
        (OWNED, "{tags: [pii;gold]}", "write a list"),
        ("{properties: {name: {not: {pattern: \u2018^o\u2019}}}}", "", "curly quotes"),
        (setting("retention.ms", "{minimum: 60.000}"), "", "write `60000` for thousands"),
        (setting("retention.ms", "{minimum: 60,000}"), "", "a comma ends a value in braces"),
        (setting("retention.ms", "{maximum: 2.592.000.000}"), "", "write `2592000000`"),
        (setting("retention.ms", '{maximum: "2592000000"}'), "", "without quotes"),
        (f"{OWNED}\nwhy:\xa0Somebody must answer.\nremedy: Name one.", "", "U\\+00A0"),
        (f"{OWNED}\n```", "", "fence of a Markdown code block"),
    ],
)
def test_a_changed_policy_is_refused_with_its_cause(schema: str, selector: str, advice: str) -> None:
    with pytest.raises(momlint.UsageError, match=advice):
        check(entry("tags: [pii]"), schema, selector)


@pytest.mark.parametrize("selector", ['{names: ["a, b", orders]}', "\n    names: o[r,]ders"])
def test_quotes_and_the_brackets_of_a_glob_allow_a_comma(selector: str) -> None:
    assert [finding.code for finding in check(entry("tags: [pii]"), OWNED, selector)] == ["ACME1"]


def test_a_limit_with_an_exponent_is_shown_as_a_whole_number() -> None:
    (finding,) = check(entry("config: {retention.ms: 31d}"), setting("retention.ms", "{maximum: 2.592E+09}"))
    assert finding.message.endswith("at most 2592000000 (30 days)")
