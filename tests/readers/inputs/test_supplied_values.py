"""Lists that ``--var`` supplies to an Ansible role."""

import pytest

from tests.support.repositories import check, codes, write

pytestmark = pytest.mark.usefixtures("repository")

ROLE = {
    "tasks/main.yml": "- template: {src: mosquitto.conf.j2, dest: /etc/mosquitto/mosquitto.conf}\n",
    "templates/mosquitto.conf.j2": "listener 1883\n{% for one in bridges %}\nconnection {{ one.name }}\n"
    "address {{ one.host }}\ntopic # out\n{% endfor %}\n",
}


@pytest.mark.parametrize(
    ("value", "expected", "links"),
    [
        ('[{"name": "a", "host": "a.example"}, {"name": "b", "host": "b.example"}]', [], 2),
        ("[]", [], 0),
        ("cloud", ["MOM816 note"], 0),
        ('[{"name": ', ["MOM816 note"], 0),
    ],
)
def test_only_a_json_list_fills_a_loop(value, expected, links):
    write(ROLE)
    report = check(variables={"bridges": value})
    assert (codes(report), report.summary.links) == (expected, links)
