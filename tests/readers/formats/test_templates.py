"""Loose templates, the limits of Jinja rendering, and EMQX's layers."""

import shutil

import pytest

from momlint.source.decoding import Text
from momlint.source.jinja.rendering import RenderedFile
from momlint.source.values import Invalid, PackagingFile
from tests.support.paths import TESTS
from tests.support.repositories import check, codes, inspect, mosquitto, verdict, write

pytestmark = pytest.mark.usefixtures("repository")
LAYERS = TESTS / "readers/inputs/repositories/mqtt-emqx-layers"


def render(text):
    return RenderedFile(PackagingFile("t.j2", Text(text), "."), {}).text


@pytest.mark.parametrize(
    ("suffix", "address"),
    [("template", "${PEER}"), ("tpl", "$PEER"), ("tmpl", "{{ .Env.PEER }}"), ("j2", "{{ PEER | lower }}")],
)
def test_values_come_from_the_env_file(suffix, address):
    write({f"edge/mosquitto.conf.{suffix}": mosquitto(address), "hub/mosquitto.conf": mosquitto("edge")})
    assert codes(check()) == ["MOM816 note"]
    write({".env": "PEER=hub\n"})
    assert codes(check()) == ["MOM801 error"]


def test_a_template_is_an_alternative_to_its_rendered_copy():
    write(
        {"edge/mosquitto.conf.tpl": mosquitto("hub"), "edge/mosquitto.conf": mosquitto("hub"), "hub.conf": mosquitto()}
    )
    assert [sorted(broker["name"] for broker in deployment["brokers"]) for deployment in inspect()] == [
        ["edge", "hub"]
    ] * 2
    assert codes(check()) == []


def test_a_jinja_loop_keeps_its_location():
    write({"a.conf.j2": "connection c\naddress b\n{% for t in 'xy' %}\ntopic {{ t }} sideways\n{% endfor %}\n"})
    assert {finding.span for finding in check().findings if "direction" in finding.message} == {((4, 15), (4, 23))}


@pytest.mark.parametrize(
    "text",
    [
        "{{ 'x' * 10**12 }}",
        "{{ 9 ** 999999999 }}",
        "{{ range(10**9) }}",
        "{{ ('x' * 99999) | replace('x', 'y' * 99999) }}",
        "{{ 'a' | indent(10**11) }}",
        "{% set a = 'x' * 999 %}" + "{% set a = [a, a] %}" * 60,
        "{% macro m() %}{{ m() }}{% endmacro %}{{ m() }}",
        "{% for a in range(9999) %}{% set b = 'x' * 99999 %}{% endfor %}",
        "{{ " + "(" * 999 + "1" + ")" * 999 + " }}",
        pytest.param("{{ ('a' * 99) is match('(a+)+b') }}", marks=pytest.mark.slow),
    ],
    ids=lambda text: text[:30],
)
def test_rendering_is_limited(text):
    with pytest.raises(Invalid, match=r"more than|not valid"):
        render(text)


@pytest.mark.parametrize("code", ["''.__class__", "lookup('file', 'x')", "'{0.real}'.format(1)", "'%999999999d' % 1"])
def test_only_plain_data_is_available(code):
    assert render(f"{{{{ {code} }}}}").startswith("${")


def test_a_change_under_an_unknown_condition_makes_the_value_unknown():
    text = "{% set a, b = 1, [] %}{% if x %}{% set a = 2 %}{% do b.append(1) %}{% endif %}{{ a }} {{ b | length }}"
    assert render(text) == "${x} ${x}"


@pytest.mark.parametrize("has_main", [True, False])
@pytest.mark.slow
def test_each_emqx_layer_overrides_the_previous_one(has_main):
    shutil.copytree(LAYERS, ".", dirs_exist_ok=True, ignore=None if has_main else shutil.ignore_patterns("emqx.conf"))
    assert codes(check()) == ["MOM801 error"]
    write({"core/data/configs/cluster.hocon": 'connectors.mqtt.peer.server = "cloud.example:1883"\n'})
    assert verdict(check()).startswith("Proved")
    write({"core/etc/emqx.conf": 'connectors.mqtt.peer.server = "field:1883"\n'})
    assert codes(check()) == ["MOM801 error"]
    compose = """\
services:
  field: {image: eclipse-mosquitto, volumes: ["./field:/mosquitto/config"]}
  core:
    image: emqx
    volumes: ["./core/etc:/opt/emqx/etc", "./core/data:/opt/emqx/data"]
    environment:
      EMQX_RULE_ENGINE__RULES__OUTWARD__SQL: SELECT * FROM "valve/#"
"""
    write({"compose.yaml": compose})
    assert verdict(check()).startswith("Proved")
    write({"compose.yaml": compose.replace("valve", "pump")})
    assert codes(check()) == ["MOM801 error"]
