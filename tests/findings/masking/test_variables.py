"""Test that an excerpt shows the reported variable, and no value of another variable on its line."""

import pytest

from momlint.findings import Position, Span
from momlint.findings.masking.variables import excerpt
from momlint.report import FORMATS
from momlint.report.snippet import rows
from tests.support.repositories import run, write
from tests.support.timing import work_seconds

URL = "nats://bus:4229"
LINES = [
    'environment: {NATS_URL: "URL!", NATS_CREDS: marrow-tulip}',
    "environment: {pin: marrow tulip, bus: URL!}",
    "environment: &shared {name: 'marrow, tulip', bus: URL!, key: !!str marrow}",
    'till: {image: app, environment: {A: "marrow\\"}tulip", B: "URL!", C: "${C:-marrow}"}}',
    'environment: ["pin=marrow tulip", "NATS_URL=URL!"]',
    "environment: [pin=marrow tulip, NATS_URL=URL!, B=marrow]",
    "environment: [NATS_URL=URL!,B=marrow]",
    'env: [{name: PIN, value: marrow}, {name: NATS_URL, value: "URL!"}, {value: tulip, name: b}]',
    '{"environment":[{"name":"PIN","value":"marrow"},{"name":"NATS_URL","value":"URL!"}]}',
    '{"NATS_URL":"URL!","pin":"marrow","more":["tulip"]}',
    '{"Nats": {"Pin": "marrow", "Url": "URL!"}}',
    'data: {pin: marrow, bus: "URL!"}',
    'x-shared: {NATS_URL: "URL!", pin: marrow}',
    "docker run -e pin=marrow --env=B='marrow tulip' -e \"C=marrow tulip\" -eD=tulip -e NATS_URL=URL! app",
    'PIN="marrow tulip" pin=marrow\\ tulip NATS_URL=URL! ./till',
    "export PIN=marrow; export NATS_URL=URL!",
    "ENV NATS_URL=URL! PIN=marrow,tulip",
    'command: sh -c "PIN=marrow NATS_URL=URL! till"',
    'JAVA_OPTS: "-Dpin=marrow -Dnats.url=URL!"',
    'variables = { pin = "marrow", bus = "URL!" }',
    'variables = {pin="marrow", bus="URL!"}',
    'environment = [{ name = "PIN", value = "marrow" }, { name = "NATS_URL", value = "URL!" }]',
]


def span_of(line, text, number=1):
    column = line.index(text) + 1
    return Span(Position(number, column), Position(number, column + len(text)))


@pytest.mark.parametrize("template", LINES)
def test_only_the_reported_value_is_shown(template):
    line = template.replace("URL!", URL)
    shown = excerpt([line], 1, [span_of(line, URL)])
    assert ("marrow" in shown, "tulip" in shown) == (False, False)
    assert (shown.index(URL), len(shown)) == (line.index(URL), len(line))
    assert ("NATS_URL" in shown) == ("NATS_URL" in line)


@pytest.mark.parametrize(
    "line", ["docker run -e PIN=marrow nats", "environment: {pin: marrow}", 'environment: ["a=marrow", "b=marrow"]']
)
def test_a_finding_about_a_whole_line_shows_no_variable(line):
    assert "marrow" not in excerpt([line], 1)


@pytest.mark.parametrize(
    "line",
    [
        '"orders/#": {publishers: [edge], subscribers: [{broker: hub, queue: jobs}]}',
        '{"source": "orders", "destination": "hub", "routing_key": "eu"}',
        '<networkConnector name="hub" duplex="true"/>',
        "rabbitmqadmin declare binding source=hub destination=jobs",
        "KAFKA_BROKERS: kafka:9092,hub:9092",
        "- KAFKA_BROKERS=kafka:9092,hub:9092",
    ],
)
def test_other_lines_stay_readable(line):
    assert excerpt([line], 1, [span_of(line, "hub")]) == excerpt([line], 1) == line


@pytest.mark.parametrize(
    "lines",
    [
        ["docker run -e PIN=marrow \\", f"  -e NATS_URL={URL} app"],
        ["environment: {pin: marrow,", f"  other: marrow, bus: {URL}}}"],
    ],
)
def test_the_line_above_the_reported_one_is_masked_too(lines):
    above, reported = rows(lines, span_of(lines[1], URL, 2), 120, parent=True)
    assert "marrow" not in above.text + reported.text
    assert URL in reported.text


@pytest.mark.slow
@pytest.mark.parametrize("piece", ["A_B=", "{a: ", ', a: "', " A=${", "nats: {", "env: ", ", A_B: c", "A", ", a: ${"])
def test_a_long_line_takes_linear_time(piece):
    started = work_seconds()
    excerpt(["env: {" + piece * 20_000], 1)
    assert work_seconds() - started < 2


@pytest.mark.slow
def test_no_output_shows_a_variable_beside_the_fault(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    till = f'{{image: app, environment: {{NATS_URL: "{URL}", PIN: marrow}}}}'
    bus = '{image: "nats:2.10", environment: {PIN: marrow}}'
    topology = "momlint: 1\ndeployment: .\ntopics: {sales: {publishers: [{client: till}], subscribers: [bus]}}\n"
    write({"compose.yaml": f"services:\n  bus: {bus}\n  till: {till}\n", "topology.yaml": topology})
    assert f'"{URL}", PIN: ******' in run("check", ".")[1]
    question = "--from", "till", "--to", "bus", "--topic", "sales", "--format", "json"
    commands = [("check", "--format", name) for name in FORMATS]
    for command in [*commands, ("inspect",), ("view",), ("why", *question), ("trace", *question)]:
        _, output = run(*command, ".")
        assert output
        assert "marrow" not in output, command
