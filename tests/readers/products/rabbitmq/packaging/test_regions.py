"""One changed line in two federated regions fails the check at that line."""

from pathlib import Path

import pytest

from tests.readers.formats.kubernetes.manifests import links
from tests.readers.products.rabbitmq.packaging.regions import BOTH_WAYS, REGIONS, REQUIRED, edited
from tests.support.repositories import check, run, write

pytestmark = pytest.mark.usefixtures("empty_folder")

URI, FEDERATION, ROUTING = "overlays/america/upstream.yaml", "base/federation.yaml", "base/routing.yaml"
WRONG_PATTERN = FEDERATION, "^parcels$", "^parcel$"


def error_lines(report):
    errors = (finding for finding in report.findings if finding.severity == "error")
    return [Path(finding.file).read_text().splitlines()[finding.span.start.line - 1] for finding in errors]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "old", "new"),
    [
        WRONG_PATTERN,
        (ROUTING, "scanned.*", "scaned.*"),
        (ROUTING, "scanned.*", "lost.*"),
        (ROUTING, "source: parcels", "source: parcel"),
        (URI, "rabbit.europe", "rabbit.eruope"),
        (URI, "rabbit.europe", "legacy"),
        (URI, "/freight", "/frieght"),
        (FEDERATION, "vhost: freight", "vhost: frieght"),
        (ROUTING, "  name: freight", "  name: frieght"),
    ],
)
@pytest.mark.sample(3)
def test_the_error_is_at_the_changed_line(file, old, new):
    write(edited(REQUIRED, file, old, new))
    assert any(new in line for line in error_lines(check()))


@pytest.mark.slow
def test_a_word_in_a_resource_name_does_not_blame_the_requirement():
    files = edited(REQUIRED, ROUTING, "tracking-scans", "tracking-scanner")
    write(edited(files, ROUTING, "scanned.*", "scanner.*"))
    assert error_lines(check()) == ["  routingKey: scanner.*"]


@pytest.mark.slow
def test_a_quite_different_virtual_host_is_accepted():
    write(edited(REGIONS, ROUTING, "  vhost: freight\n  type: quorum", "  vhost: billing\n  type: quorum"))
    assert error_lines(check()) == []


def test_overlays_with_one_base_are_named_after_their_folders():
    write(REGIONS)
    assert links() == BOTH_WAYS


@pytest.mark.slow
def test_why_blames_the_pattern():
    write(edited(REQUIRED, *WRONG_PATTERN))
    output = run("why", ".", "--from", "europe/rabbit", "--to", "america/rabbit", "--topic", "parcels.scanned.a")[1]
    assert "pattern: ^parcel$" in output
    assert "maxHops" not in output


@pytest.mark.slow
@pytest.mark.parametrize(("edit", "loses_binding"), [(WRONG_PATTERN, False), ((ROUTING, "scanned.*", "lost.*"), True)])
def test_diff_lists_a_binding_only_if_it_changed(edit, loses_binding):
    write(REGIONS, "old")
    write(edited(REGIONS, *edit), "new")
    code, output = run("diff", "old", "new")
    assert code == 1
    assert ("no longer matches a subscription" in output) == loses_binding
