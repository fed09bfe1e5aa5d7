"""A cluster that a mirror does not use is no proof that an unknown host means it."""

import pytest

from tests.readers.products.kafka.mirror_sites import Dialling, dedicated_mirror
from tests.support.repositories import check, codes, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]


@pytest.mark.parametrize(("host", "severity"), [("legacy01", "warning"), ("east2", "warning"), ("esat", "error")])
def test_only_a_misspelt_host_is_an_error(host, severity):
    files = dedicated_mirror(Dialling(f"{host}:9092"))
    files.pop("topology.yaml", None)
    write(files)
    assert codes(check()) == [f"MOM808 {severity}"]
