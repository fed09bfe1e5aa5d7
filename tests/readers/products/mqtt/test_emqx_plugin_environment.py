"""The bridges of EMQX 4 that a container's variables configure."""

import json

import pytest

from tests.support.repositories import check, codes, write

BRIDGE = {"START_TYPE": "auto", "FORWARDS": "meters/#", "FORWARD_MOUNTPOINT": ""}
LOOP = ["MOM801 error"]


def pair(folder, settings, name="AWS", tag="4.4.19", plugins="emqx_recon,emqx_bridge_mqtt"):
    """Check two brokers that each have a bridge to the other."""
    services = {}
    for own, peer in (("left", "right"), ("right", "left")):
        bridge = {"ADDRESS": f"{peer}:1883", "CLIENTID": own, "PASSWORD": "made-up", **settings}
        environment = {f"EMQX_BRIDGE__MQTT__{name}__{key}": value for key, value in bridge.items()}
        services[own] = {"image": f"emqx/emqx:{tag}", "environment": {"EMQX_LOADED_PLUGINS": plugins, **environment}}
    write({"compose.yaml": json.dumps({"services": services}, indent=1)}, folder)
    return check(folder)


@pytest.mark.parametrize("options", [{}, {"name": "OWN_HUB"}, {"tag": "4.2.14"}])
def test_opposite_bridges_loop(tmp_path, options):
    assert codes(pair(tmp_path, BRIDGE, **options)) == LOOP


def test_a_subscription_is_read(tmp_path):
    settings = {"START_TYPE": "auto", "SUBSCRIPTION__1__TOPIC": "meters/#", "SUBSCRIPTION__1__QOS": "1"}
    assert codes(pair(tmp_path, settings, name="HUB")) == LOOP


def test_the_stock_mountpoint_prevents_the_loop(tmp_path):
    report = pair(tmp_path, {"START_TYPE": "auto", "FORWARDS": "meters/#"})
    assert (report.summary.links, "MOM801 error" in codes(report)) == (2, False)


@pytest.mark.parametrize(
    ("settings", "options"),
    [
        ({"FORWARDS": "meters/#", "FORWARD_MOUNTPOINT": ""}, {}),
        ({"FORWARDS": "meters/#"}, {"name": "HUB"}),
        (BRIDGE, {"plugins": "emqx_recon"}),
        (BRIDGE, {"tag": "5.8.0"}),
        (BRIDGE, {"tag": "4.2.14", "name": "HUB"}),
    ],
)
def test_a_bridge_that_may_not_start_is_a_gap(tmp_path, settings, options):
    assert {*codes(pair(tmp_path, settings, **options))} == {"MOM816 note"}
