"""Tests that a gap makes a deployment incomplete only if it can change the verdict.

The oracle fills the unknowns with concrete values and forwards messages one by one. It shares no code with momlint.
"""

import itertools
import random
import re
from collections import Counter

import pytest

from tests.support.budget import seeds
from tests.support.repositories import check, codes, inspect, mosquitto, run, verdict, write

CUSTOM = "replication.policy.class = org.example.Custom"


@pytest.fixture(autouse=True)
def _empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def mirror_maker(*flows, more=""):
    aliases = sorted({alias for flow in flows for alias in flow})
    lines = [f"clusters = {', '.join(aliases)}"]
    lines += [f"{alias}.bootstrap.servers = {alias.lower()}.example:9092" for alias in aliases]
    return "\n".join([*lines, *(f"{source}->{target}.enabled = true" for source, target in flows), more, ""])


@pytest.mark.parametrize(
    ("flows", "setting", "expected"),
    [
        (["AB"], CUSTOM, "Proved"),
        (["AB", "BC", "DB"], CUSTOM, "Proved"),
        (["AB"], "A->B.transforms = rename", "Proved"),
        (["AB", "CD", "DC"], f"A->B.{CUSTOM}", "Proved"),
        (["AB", "BA"], "topics = ${TOPICS}", "Proved"),
        (["AB", "BA"], f"A->B.{CUSTOM}", "Incomplete"),
        (["AB", "BC", "AC"], f"B->C.{CUSTOM}", "Incomplete"),
        (["AB", "BA", "CD"], CUSTOM, "Incomplete"),
        (["AB", "CD", "DC"], CUSTOM, "Incomplete"),
    ],
)
@pytest.mark.slow
def test_unknown_topic_names_matter_only_on_a_cycle_or_a_second_path(flows, setting, expected):
    write({"mm2.properties": mirror_maker(*flows, more=setting)})
    report = check()
    assert verdict(report).startswith(expected)
    assert (codes(report), report.summary.links) == ([] if expected == "Proved" else ["MOM816 note"], len(flows))


@pytest.mark.slow
def test_only_inspect_lists_a_gap_that_cannot_matter():
    write({"edge.conf": mosquitto("hub", topic="${TOPIC} both"), "hub.conf": mosquitto()})
    code, output = run("check", "--strict")
    assert (code, "MOM816" in output, "\nNo faults found: " in output) == (0, False, True)
    assert [entry["status"] for entry in inspect()[0]["inputs"]] == ["partial", "read"]


@pytest.mark.slow
def test_only_the_gap_on_the_cycle_gets_a_note():
    write({"left.conf": mosquitto("right", topic="${A} out"), "right.conf": mosquitto("left")})
    write({"leaf.conf": mosquitto("right", topic="${B} in"), "mid.conf": mosquitto("leaf", topic="${C} out")})
    write({"far.conf": mosquitto("mid", topic="${D} out")})
    assert {finding.file for finding in check().findings} & {"left.conf", "far.conf"} == {"left.conf"}


def test_a_gap_that_may_add_a_route_makes_the_others_count():
    write({"edge.conf": mosquitto("hub", topic="${TOPIC} out"), "hub.conf": mosquitto("${PEER}")})
    assert codes(check()) == ["MOM816 note"] * 2


def test_a_gap_in_one_deployment_does_not_touch_another():
    write({"a/edge.conf": mosquitto("hub", topic="${TOPIC} out"), "a/hub.conf": mosquitto()})
    write({"b/other.conf": mosquitto("${PEER}")})
    assert [finding.file for finding in check().findings] == ["b/other.conf"]


def test_a_similar_name_cannot_matter_on_a_one_way_bridge():
    write({"edge.conf": mosquitto("mqtt-hub.prod.example"), "hub.conf": mosquitto()})
    assert verdict(check()).startswith("Proved")


@pytest.mark.parametrize(("subscriber", "expected"), [("hub", "Proved"), ("archive", "Incomplete")])
@pytest.mark.slow
def test_a_gap_matters_on_the_way_to_a_declared_subscriber(subscriber, expected):
    archive = mosquitto("hub", topic="${TOPIC} in")
    write({"edge.conf": mosquitto("hub"), "hub.conf": mosquitto(), "archive.conf": archive})
    topics = f"topics: {{t/1: {{publishers: [edge], subscribers: [{subscriber}]}}}}"
    write({"topology.yaml": f"momlint: 1\ndeployment: .\n{topics}\n"})
    assert verdict(check()).startswith(expected)


def test_the_suppression_of_a_gap_that_cannot_matter_is_not_unused():
    text = "connection up\naddress hub.example\n# momlint: ignore[MOM816]\ntopic ${TOPIC} out\n"
    write({"mosquitto.conf": text})
    report = check()
    assert (codes(report), verdict(report)[:6]) == ([], "Proved")


@pytest.mark.slow
def test_a_guessed_input_topic_does_not_raise_a_warning():
    server = "seed_brokers: [kafka.example:9092]"
    pipeline = f"""
input: {{kafka_franz: {{{server}, topics: ["${{TOPICS}}"], consumer_group: sampler}}}}
pipeline: {{processors: [{{mapping: 'if random_int(max: 9) > 0 {{ deleted() }}'}}]}}
output: {{kafka_franz: {{{server}, topic: sampled}}}}
"""
    write({"sampler.yaml": pipeline})
    assert set(codes(check())) == {"MOM816 note"}
    assert codes(check(variables={"TOPICS": "sampled"})) == ["MOM816 warning"]


@pytest.mark.slow
def test_a_delivery_that_needs_an_optional_fragment_is_incomplete():
    bridge, file = "connection up\naddress hub\ntopic t/# out", "/conf.d/up.conf"
    script = "echo include_dir /conf.d > /edge.conf\n"
    script += f"if [ $UP = 1 ]; then echo '{bridge}' > {file}; else rm -f {file}; fi\nmosquitto -c /edge.conf\n"
    write({"start.sh": script, "hub.conf": mosquitto()})
    assert verdict(check()).startswith("Proved")
    write({"topology.yaml": "momlint: 1\ndeployment: .\ntopics: {t/1: {publishers: [edge], subscribers: [hub]}}\n"})
    assert verdict(check()).startswith("Incomplete")
    assert verdict(check(variables={"UP": "1"})).startswith("Proved")


def has_fault(origins, topics, forward):
    """Return whether a publication loops, or reaches one of `origins` twice under one name."""
    for origin, topic in itertools.product(origins, topics):
        copies, arrivals = [(origin, topic, None)], Counter()
        for _ in range(12):
            arrivals.update(copy[:2] for copy in copies if copy[0] in origins)
            if max(arrivals.values()) > 1:
                return True
            copies = [sent for copy in copies for sent in forward(*copy)]
        if copies:
            return True
    return False


BROKERS = ("north", "south", "east", "west")
MQTT_VALUES = {"F": ["#", "a/#", "b/#", "+/b"], "P": ["a/", "b/", "a/b/"]}
MQTT_TOPICS = ["/".join(levels) for count in (1, 2, 3) for levels in itertools.product("ab", repeat=count)]


def random_bridges(rng):
    """Return bridges as (owner, address, is_private, lines). A line is (pattern, direction, remote prefix)."""
    bridges = []
    for _ in range(rng.randint(1, 4)):
        owner, peer = rng.sample(BROKERS, 2)
        address = rng.choices([peer, f"mqtt-{peer}.prod.example", "iot.example"], [6, 1, 1])[0]
        prefix = rng.choices(["", "a/", "${P}"], [6, 1, 1])[0]
        patterns = rng.choices(["#", "a/#", "b/#", "${F}", "a/${F}"], k=rng.choice([1, 1, 2]))
        lines = [(pattern, rng.choice(["in", "out", "both"]), prefix) for pattern in dict.fromkeys(patterns)]
        bridges.append((owner, address, rng.random() < 0.8, lines))
    return bridges


def mosquitto_files(bridges):
    files = {f"{name}.conf": "listener 1883\nallow_anonymous true\nallow_duplicate_messages true\n" for name in BROKERS}
    for number, (owner, address, is_private, lines) in enumerate(bridges):
        text = f"connection c{number}\naddress {address}\ntry_private {str(is_private).lower()}\n"
        for pattern, direction, prefix in lines:
            text += f"topic {pattern} {direction} 0" + (f' "" {prefix}\n' if prefix else "\n")
        files[f"{owner}.conf"] += text
    return files


def mqtt_matches(pattern, topic):
    return re.fullmatch(pattern.replace("+", "[^/]*").replace("/#", "(/.*)?").replace("#", ".*"), topic) is not None


def bridges_have_fault(bridges, rng):
    values = {name: rng.choice(choices) for name, choices in MQTT_VALUES.items()}
    hosts = {f"mqtt-{name}.prod.example": name for name in BROKERS if rng.random() < 0.7}

    def filled(text):
        return re.sub(r"\$\{(\w)\}", lambda match: values[match[1]], text)

    def forward(broker, topic, came):
        for number, (owner, address, is_private, lines) in enumerate(bridges):
            peer, prefix = hosts.get(address, address), filled(lines[0][2])
            # A client has one subscription for each filter, and gets a copy for each that matches.
            sent, wanted = ({filled(line[0]) for line in lines if line[1] != other} for other in ("in", "out"))
            if broker == owner and came != number:
                yield from ((peer, prefix + topic, number) for pattern in sent if mqtt_matches(pattern, topic))
            if broker == peer and not (came == number and is_private) and topic.startswith(prefix):
                copies = [pattern for pattern in wanted if mqtt_matches(prefix + pattern, topic)]
                yield from ((owner, topic.removeprefix(prefix), number) for _ in copies[: 9 if peer in BROKERS else 1])

    return has_fault(BROKERS, MQTT_TOPICS, forward)


POLICIES = {
    "default": "",
    "identity": "replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
    "custom": CUSTOM,
}


def random_flows(rng):
    """Return the policy and the topic list of each flow."""
    flows = rng.sample([source + target for source, target in itertools.permutations("ABCD", 2)], rng.randint(1, 4))
    return {flow: (rng.choice([*POLICIES]), rng.choice([".*", ".*", "x", "y", "${TOPICS}"])) for flow in flows}


def mirror_maker_files(flows):
    lines = [
        f"{flow[0]}->{flow[1]}.{setting}"
        for flow, (policy, topics) in flows.items()
        for setting in filter(None, [POLICIES[policy], f"topics = {topics}"])
    ]
    return {"mm2.properties": mirror_maker(*flows, more="\n".join(lines))}


def flows_have_fault(flows, rng):
    unknown_topics = rng.choice([".*", "x", ".*y"])
    custom = {flow: rng.choice(["{}", "x", "y", "z.{}"]) for flow in flows}

    def forward(cluster, topic, _):
        for flow, (policy, topics) in flows.items():
            is_returning = policy == "default" and flow[1] in topic.split(".")[:-1]
            if (
                cluster == flow[0]
                and not is_returning
                and re.fullmatch(topics.replace("${TOPICS}", unknown_topics), topic)
            ):
                name = {"default": flow[0] + ".{}", "identity": "{}", "custom": custom[flow]}[policy]
                yield flow[1], name.format(topic), None

    return has_fault("ABCD", ["x", "y", "z"], forward)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("generate", "files_of", "is_faulty"),
    [(random_bridges, mosquitto_files, bridges_have_fault), (random_flows, mirror_maker_files, flows_have_fault)],
)
def test_a_proof_never_hides_a_fault(generate, files_of, is_faulty):
    outcomes = Counter()
    for seed in seeds(13):
        rng = random.Random(seed)
        deployment = generate(rng)
        files = files_of(deployment)
        if not re.search(r"\$|Custom|prod", "".join(files.values())):
            continue
        write(files)
        outcome = verdict(check()).partition(":")[0]
        is_refuted = any(is_faulty(deployment, rng) for _ in range(25))
        assert not (outcome in ("Proved", "Nothing to prove") and is_refuted), (seed, files)
        outcomes[outcome, is_refuted] += 1
    print(dict(outcomes))
    assert outcomes["Proved", False]
    assert outcomes["Incomplete", True]
