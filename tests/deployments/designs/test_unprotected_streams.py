"""A route need not deliver while the unprotected cluster of its stream is lost, with the files as in the design."""

import pytest

import momlint
from tests.deployments.designs.round_trip import COMPARED, round_trip

pytestmark = pytest.mark.slow

#: The stream lies in `vault`, which is neither end of the route.
DESIGN = """\
momlint: 1
routing: {product: nats}
brokers: {hub: {}, shop: {}, vault-1: {cluster: vault}, vault-2: {cluster: vault}, vault-3: {cluster: vault}}
links:
  - {id: to-shop, between: [shop, hub], kind: leaf}
  - {id: to-vault, between: [vault, hub], kind: leaf}
topics:
  orders.>: {publishers: [hub], subscribers: [shop], replicas: 3, placement: vault}
  prices.>: {publishers: [hub], subscribers: [shop]}
"""
LOSSES = {
    "scenario": "failures: {unprotected: [vault], scenarios: {closed: [vault]}}\n",
    "cluster": "failures: {unprotected: [vault], tolerate: {clusters: 1, among: [vault]}}\n",
    "link": "groups: {line: [to-vault]}\nfailures: {unprotected: [vault], tolerate: {groups: 1}}\n",
}


def checked(folder, failures, engine):
    (folder / "topology.yaml").write_text(DESIGN + failures + COMPARED)
    return momlint.check(folder / "topology.yaml", root=folder, engine=engine, jobs=1)


def errors(report):
    return {finding.code for finding in report.findings if finding.severity == "error"}


@pytest.mark.parametrize("loss", LOSSES)
def test_the_files_are_proved_and_the_verdict_names_the_stream(loss, tmp_path):
    assert round_trip(DESIGN + LOSSES[loss], tmp_path)[:2] == ("confirmed", ())
    report = checked(tmp_path, LOSSES[loss], "smt")
    assert report.verdict.status == "proved"
    (guarantees,) = report.proof.guarantees
    assert guarantees.unprotected[-2:] == (("vault",), ("orders.>",))


@pytest.mark.parametrize("engine", ["graph", "smt"])
@pytest.mark.parametrize(("loss", "code"), [("scenario", "MOM506"), ("cluster", "MOM502"), ("link", "MOM502")])
@pytest.mark.sample(2)
def test_the_loss_of_a_protected_cluster_still_fails(loss, code, engine, tmp_path):
    round_trip(DESIGN + LOSSES[loss], tmp_path)
    assert code in errors(checked(tmp_path, LOSSES[loss].replace("unprotected: [vault], ", ""), engine))


@pytest.mark.parametrize("engine", ["graph", "smt"])
@pytest.mark.parametrize("links", ["to-shop", "to-shop, to-vault"])
@pytest.mark.sample(2)
def test_a_protected_subscriber_may_not_be_cut_off(links, engine, tmp_path):
    round_trip(DESIGN + LOSSES["link"], tmp_path)
    report = checked(tmp_path, LOSSES["link"].replace("to-vault", links), engine)
    (finding,) = (finding for finding in report.findings if finding.code == "MOM502")
    assert "orders.>" in finding.affected.topics
