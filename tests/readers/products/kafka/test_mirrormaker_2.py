"""Tests how MirrorMaker 2 files and commands affect the verdict."""

import pytest

from tests.readers.products.kafka.legacy_mirrors import one_container
from tests.support.repositories import check, codes, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

CLUSTERS = "clusters=a,b\na.bootstrap.servers=a:9092\nb.bootstrap.servers=b:9092\n"
POLICY = "replication.policy.class"


@pytest.mark.parametrize(
    ("key", "code", "result"), [(f'"{POLICY}"', "MOM805 note", "Proved"), (POLICY, "MOM801 error", "Failed")]
)
def test_quoted_key_has_no_effect(key, code, result):
    write({"mm2.properties": f"{CLUSTERS}enabled=true\n{key}: IdentityReplicationPolicy\n"})
    report = check()
    assert (codes(report), verdict(report)[:6]) == ([code], result)


def test_second_process_of_a_container_is_reported():
    write({"out": f"{CLUSTERS}a->b.enabled=true", "back": f"{CLUSTERS}b->a.enabled=true"})
    write(one_container("connect-mirror-maker /c/out", "connect-mirror-maker /c/back"))
    assert codes(check()) == ["MOM816 note"]


def test_docker_run_with_an_unknown_image_and_config():
    write({"run.sh": 'docker run -v data:/c "$1" /bin/connect-mirror-maker.sh /c/mm2.properties\n'})
    assert verdict(check()).startswith("Incomplete")
