"""A filter, topic or prefix that the brokers refuse is one error, wherever a file has it.

The invalid texts follow section 4.7 of MQTT 3.1.1, the subject rules of NATS, and Kafka's legal topic names.
"""

import pytest

import momlint

#: The keys of the link, the key of the entry, its further keys, the further sections and the keys of the sender.
PLACES = {
    "key": {"key": "TEXT"},
    "arrives_as": {"entry": ", arrives_as: TEXT"},
    "filter": {"link": ", topics: [q, TEXT]"},
    "denial": {"link": ", topics: [{filter: TEXT, deny: true}, q]"},
    "to": {"link": ", topics: [q, {filter: r, to: TEXT}]"},
    "add": {"link": ", topics: [q, {filter: r, add: TEXT}]"},
    "strip": {"link": ", topics: [q, {filter: r, strip: TEXT}]"},
    "prefix": {"sender": "prefix: TEXT"},
    "publication": {"sections": "publications: [{at: x, filter: TEXT}]"},
    "subscription": {"sections": "subscriptions: [{at: y, filter: TEXT}]"},
    "specification": {"sections": "specs: [{ltl: 'topic = TEXT -> G loc != z'}]"},
}
#: MOM839 reports an impossible name of NATS or Kafka in an entry of `topics`.
OUTSIDE_ENTRIES = [name for name in PLACES if name not in ("key", "arrives_as")]


def input_errors(syntax, text, key="q", entry="", link="", sections="", sender=""):
    """Return the text of the line of each error, and check that the file is not proved beside one."""
    topology = f"""\
momlint: 1
routing: {{protocol: relay, syntax: {syntax}}}
brokers: {{x: {{{sender}}}, y: , z: }}
links: [{{from: x, to: y{link}}}, {{from: z, to: x}}]
topics:
  {key}: {{publishers: [x], subscribers: [y]{entry}}}
{sections}
""".replace("TEXT", f'"{text}"')
    report = momlint.check_text(topology, "topology.yaml", engine="graph")
    errors = [finding for finding in report.findings if finding.code in ("MOM102", "MOM702")]
    assert not errors or report.verdict.status != "proved"
    return [topology.splitlines()[finding.span.start.line - 1] for finding in errors]


@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize(("syntax", "text"), [("mqtt", "a#"), ("mqtt", "a+/b"), ("mqtt", "a/#/b"), ("nats", "a.>.b")])
def test_a_misplaced_wildcard_is_an_error_at_its_line(place, syntax, text):
    (line,) = input_errors(syntax, text, **PLACES[place])
    assert text in line


@pytest.mark.parametrize("place", OUTSIDE_ENTRIES)
@pytest.mark.parametrize(("syntax", "text"), [("nats", "a..b"), ("nats", "a b"), ("kafka", "a b")])
def test_an_impossible_name_is_an_error_at_its_line(place, syntax, text):
    (line,) = input_errors(syntax, text, **PLACES[place])
    assert text in line


@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize(("syntax", "text"), [("mqtt", "a//b c"), ("nats", "a*b"), ("amqp", "a#..b"), ("jms", "a>b")])
def test_a_sign_that_the_syntax_reads_as_text_is_valid(place, syntax, text):
    assert not input_errors(syntax, text, **PLACES[place])


@pytest.mark.parametrize(
    ("routing", "key", "is_valid"),
    [("{}", "md/eu#", False), ("{}", "md/#/fx", False), ("{}", "C++", True), ("{syntax: mqtt}", "C++", False)],
)
def test_a_routed_key_is_a_filter_if_it_has_levels_or_a_stated_syntax(routing, key, is_valid):
    text = f"""\
momlint: 1
routing: {routing}
brokers: [x, y]
links: [[x, y]]
topics:
  "{key}": {{publishers: [x], subscribers: [y]}}
"""
    assert (momlint.check_text(text, "topology.yaml", engine="graph").verdict.status == "proved") == is_valid


def test_the_syntax_of_one_link_does_not_limit_the_names_of_the_topology():
    assert not input_errors("mqtt", "a/*", link=", syntax: kafka, topics: [q, {filter: TEXT, add: b/}]")
