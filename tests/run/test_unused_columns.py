"""Tests that the columns of a CSV file that no entry uses have no effect, and appear in no output."""

import csv
import io
from pathlib import Path
from random import Random

import pytest

from momlint.checking import Options
from momlint.tools.studio.session import StudioSession
from tests.installation.hook_projects import commit, repository
from tests.support.budget import seeds
from tests.support.repositories import check, run, verdict, write

pytestmark = pytest.mark.usefixtures("empty_folder")

MARKER = "Zq7xKv"
TOPOLOGY = """momlint: 1
brokers:
  "hub-{r}": {for_each: {r: [north, south]}}
  "shop-{id}": {for_each: shops.csv, site: "{region}"}
links:
  - {between: [hub-north, hub-south], latency_ms: 8}
  - {for_each: shops.csv, between: ["shop-{id}", "hub-{hub}"], latency_ms: "{ms}"}
topics:
  prices: {publishers: [hub-north], subscribers: [{site: eu}], max_latency_ms: 50}
"""
USED = ["id", "region", "hub", "ms"]
#: The cells that a fault puts into one row.
FAULTS = [
    {"hub": "nroth"},
    {"hub": "North"},
    {"region": "EU"},
    {"region": "us, eu"},
    {"region": "#REF!"},
    {"region": "Zürich"},
    {"id": "# 9"},
    {"id": "1"},
    {"id": ""},
    {"id": "Total", "region": "", "hub": ""},
    {"ms": "400"},
    {"ms": "1.200"},
    {"ms": "1,200"},
    {"ms": "4 ms"},
    {"ms": "#N/A"},
    dict.fromkeys(USED, ""),
    dict(zip(USED, USED, strict=True)),
]
HEADINGS = ["Manager", "Door\ncode, rear", "firmware", "", "Größe", "password", "a;b|c", "2026"]
NOISE = [
    "2.1",
    "2,5",
    "1.200",
    "",
    "#REF!",
    "Total",
    "EU",
    "hub",
    "Müller",
    "a\x0bb",
    'a 12" till',
    "1, Quay\nCork, IE",
]
FORMATS = ["text", "concise", "json", "sarif", "github", "gitlab", "junit", "markdown"]


def random_rows(random):
    mark = random.choice(".,")
    rows = []
    for number in range(1, random.randint(4, 7)):
        region = "eu" if number == 1 else random.choice(["eu", "us"])
        latency = str(random.choice([4, 12, 3.5])).replace(".", mark)
        rows.append({"id": str(number), "region": region, "hub": random.choice(["north", "south"]), "ms": latency})
    for row in random.sample(rows[1:], random.randint(0, 2)):
        row.update(random.choice(FAULTS))
    return rows


def saved(rows, dialect, encoding, random=None, cell=None):
    """Return a CSV file. With `random`, it also has unused columns, which the function `cell` fills."""
    table = [[*USED], *([row[name] for name in USED] for row in rows)]
    for heading in random.sample(HEADINGS, random.randint(1, 4)) if random else ():
        position = random.randint(0, len(table[0]))
        for number, line in enumerate(table):
            line.insert(position, cell() if number else heading)
    text = io.StringIO()
    csv.writer(text, **dialect).writerows(table)
    return text.getvalue().encode(encoding)


def random_sheets(seed):
    """Return one sheet without unused columns, with noise in them, and with the marker in each of their cells."""
    random = Random(seed)
    dialect = {"delimiter": random.choice(",;\t|"), "lineterminator": random.choice(["\n", "\r\n"])}
    form = random_rows(random), dialect, random.choice(["utf-8", "utf-8-sig", "utf-16", "cp1252"])
    noisy = saved(*form, random, lambda: random.choice(NOISE))
    marked = saved(*form, random, lambda: f"{MARKER}{random.choice(NOISE)}{MARKER}")
    return saved(*form), noisy, marked


def outcome(sheet):
    write({"topology.yaml": TOPOLOGY, "shops.csv": sheet})
    report = check("topology.yaml")
    findings = [(finding.code, finding.file, finding.message, finding.help) for finding in report.findings]
    return findings, verdict(report).partition("\n")[0], report.summary.brokers, report.summary.links


def outputs(capsys, commands):
    """Return what some commands print, and the content of every file that they write."""
    printed = [run(*command)[1] for command in commands]
    assert printed[0]
    files = (path for path in Path().rglob("*") if path.is_file() and path.name != "shops.csv")
    return "\n".join([*printed, capsys.readouterr().err, *(path.read_text("latin-1") for path in files)])


def commands():
    checking = ["check", "topology.yaml", "--engine", "graph", "--cache-dir", "cache"]
    yield from ([*checking, "--format", name] for name in FORMATS)
    yield ["view", "topology.yaml", "--output", "page.html"]
    yield ["why", "topology.yaml", "--from", "hub-north", "--to", "shop-1"]
    yield ["inspect", "topology.yaml"]
    yield ["fix", "--diff", "topology.yaml"]


@pytest.mark.slow
def test_unused_columns_change_no_finding_and_no_verdict():
    for seed in seeds(20):
        plain, noisy, marked = random_sheets(seed)
        assert outcome(plain) == outcome(noisy) == outcome(marked), seed


@pytest.mark.slow
def test_an_unused_cell_reaches_no_output_and_no_cache_file(capsys, monkeypatch):
    monkeypatch.delenv("MOMLINT_NO_CACHE")
    for seed in seeds(4):
        write({"topology.yaml": TOPOLOGY, "shops.csv": random_sheets(seed)[2]})
        assert MARKER not in outputs(capsys, commands()), seed
    assert "shop-1" in Path("page.html").read_text()
    assert any(path.is_file() for path in Path("cache").rglob("*"))


@pytest.mark.slow
def test_the_studio_shows_no_unused_cell():
    write({"topology.yaml": TOPOLOGY, "shops.csv": f"id,note,region,hub,ms\n1,{MARKER},eu,north,400\n"})
    page = str(StudioSession("topology.yaml", Options()).data())
    assert "1,***,eu,north,400" in page
    assert MARKER not in page


@pytest.mark.parametrize(
    "sheet",
    [
        "1,eu,north,4,@\n2,eu,north,4,@\n",
        "1,@,hub,4,@\n2,eu,north,4,@\n",
        "Shops,@\nid,region,hub,ms,note\n1,Z\xfcrich,north,4,@\n",
        "@\nid,region,hub,ms,note\n1,eu,north,4,@\n2,eu,north,@,4,@\n3,eu,north,4,@\n",
        'id,region,hub,ms,note\n1,eu,north,4,@\n2,",north,4,@\n3,",north,4,@\n',
        'id,region,hub,ms,note\n1,eu,north,4,@\n2,"eu,north,4,@\n3,eu,north,4,@\n',
        "note,id,region,hub,ms\n@,1,eu,north,4\n# @,2,eu,north,4\n# call @, or @\n",
    ],
    ids=["no header", "a cell like a heading", "title", "extra cell", "ditto marks", "open quote", "comments"],
)
def test_a_broken_sheet_shows_no_cell_of_an_unknown_column(sheet, capsys):
    write({"topology.yaml": TOPOLOGY, "shops.csv": sheet.replace("@", MARKER).encode("cp1252")})
    text = outputs(capsys, [["check", "topology.yaml", "--engine", "graph"]])
    assert "shops.csv:" in text
    assert MARKER.lower() not in text.lower()


@pytest.mark.slow
def test_a_comparison_shows_no_unused_cell_of_either_version(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(repository(tmp_path / "project"))
    shops = f"id,region,hub,ms,note\n1,eu,north,4,{MARKER}\n2,eu,south,4,{MARKER}\n3,eu,south,4,{MARKER}\n"
    write({"topology.yaml": TOPOLOGY, "shops.csv": shops})
    commit(Path.cwd())
    write({"shops.csv": shops.replace("2,eu", "2,us").replace("3,eu,south,4", "3,eu,south,400")})
    text = outputs(capsys, [["check", ".", "--base", "HEAD"], ["diff", ".", "--base", "HEAD"]])
    assert "3,eu,south,400,***" in text
    assert MARKER not in text


def test_only_the_columns_of_numbers_decide_the_decimal_mark():
    findings, *_ = outcome("id;region;hub;ms;firmware\n1;eu;north;4;2.1\n2;2.5;north;1.200;2.1\n")
    assert ["decimals or thousands" in message for _, _, message, _ in findings] == [True]
