"""Tests that a help puts a single value in a list only if that list can work."""

import pytest

import momlint

pytestmark = pytest.mark.every_case

TOPOLOGY = """\
momlint: 1
routing: {{product: mosquitto}}
brokers: [hub, shop, 7]
links: [{{from: hub, to: shop}}, {link}]
topics:
  prices: {{publishers: [hub], {keys}}}
{more}
"""


def findings_of(keys="subscribers: [shop]", link='{from: "7", to: hub}', more=""):
    return momlint.check_text(TOPOLOGY.format(keys=keys, link=link, more=more)).findings


def help_for(**parts):
    (finding,) = [finding for finding in findings_of(**parts) if finding.code == "MOM102"]
    return finding.help


@pytest.mark.parametrize(
    ("written", "items"), [("shop", "shop"), ("7", "7"), ('"shop, 7"', "shop, 7"), ("shop 7", "shop, 7")]
)
def test_a_name_is_put_in_a_list(written, items):
    assert help_for(keys=f"subscribers: {written}") == f"write `subscribers: [{items}]`"


@pytest.mark.parametrize("written", ["true", "yes", "all", "3", "1.5", '"shop,"'])
def test_a_flag_or_a_count_gets_an_example_that_works(written):
    assert help_for(keys=f"subscribers: [shop], never_others: {written}") == 'write it like `never_others: ["*"]`'
    codes = [finding.code for finding in findings_of('subscribers: [shop], never_others: ["*"]')]
    assert set(codes) <= {"MOM501"}


@pytest.mark.parametrize("written", ["false", "none"])
def test_a_key_that_is_switched_off_is_to_be_removed(written):
    assert help_for(keys=f"subscribers: [shop], never: {written}").startswith("remove it, or ")


def test_a_list_that_the_model_would_refuse_is_not_advised():
    assert help_for(link="{between: hub}") == "write it like `between: [hub, shop-1]`"
    findings = findings_of(more="failures: {recovery: {hub: rain}}")
    assert any("takes a list of rows" in finding.message for finding in findings)
    assert not any("[rain]" in finding.help for finding in findings)
