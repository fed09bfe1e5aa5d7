"""Tests configs that depend on a base image, a template switch or the broker's own machine."""

import pytest

from tests.readers.inputs.environments import PRODUCTS
from tests.support.repositories import check, codes, mosquitto, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")
HOME = "$ACTIVEMQ_HOME/conf/activemq.xml"


@pytest.mark.parametrize(
    ("rest", "expected"),
    [
        (HOME, "Proved"),
        ("${ACTIVEMQ_CONF}/", "Proved"),
        ("$ACTIVEMQ_HOME/examples/", "Incomplete"),
        (f"{HOME}\nCOPY activemq.xml /opt/activemq/conf/", "Incomplete"),
        ("$OTHER/conf/", "Incomplete"),
        (f"{HOME}\nRUN edit-config > {HOME}", "Incomplete"),
        (f"{HOME}\nRUN sed -i s/cloud/$PEER/ {HOME}", "Incomplete"),
        (f"{HOME}\nRUN sed -i s/cloud/hub/ /opt/activemq/conf/activemq.xml", "Incomplete"),
    ],
)
def test_the_config_folder_of_an_activemq_image(rest, expected):
    write({"compose.yaml": "services:\n  a: {build: .}", "activemq.xml": PRODUCTS["activemq"][0]("a", ["cloud"])})
    write({"Dockerfile": f"FROM own/activemq\nCOPY activemq.xml {rest}\n"})
    assert verdict(check()).startswith(expected)


@pytest.mark.parametrize(("value", "expected"), [("A=1", "--var ON="), ("ON=1", "MOM801"), ("ON=", "No faults")])
def test_a_template_comments_out_its_bridge(value, expected):
    lines = "".join(f"{{{{ off }}}}{line}\n" for line in ("connection up", "address hub", "topic t/# out"))
    write({"edge.conf.j2": '{% set off = "" if ON else "#" %}\n' + lines, "hub.conf": mosquitto("edge")})
    assert expected in run("check", ".", "--engine=graph", "--var", value)[1]


@pytest.mark.parametrize(("prefix", "expected"), [("copy/", ["MOM816 note"]), ("t/", ["MOM106 error"])])
def test_a_loopback_bridge_renames_local_topics(prefix, expected):
    write({"mosquitto.conf": f'listener 1883\nconnection c\naddress localhost:1883\ntopic t/# out 0 "" {prefix}\n'})
    assert codes(check()) == expected


@pytest.mark.parametrize(("main", "is_external"), [("include_dir /etc/parts.d\n", False), ("listener 1999\n", True)])
def test_a_main_file_does_not_hide_the_sibling_folder(main, is_external):
    write({"inner/mosquitto.conf": main, "outer/mosquitto.conf": main, "outer/ports.conf": "listener 1884\n"})
    write({"inner/up.conf": "listener 1886\nconnection c\naddress localhost:1884\ntopic t/# out\n"})
    assert bool(check().proof.external) == is_external
