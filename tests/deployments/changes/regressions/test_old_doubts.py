"""Tests that a doubt which is older than a change does not excuse the connection that it breaks."""

import pytest

from tests.deployments.changes.regressions.deployments import (
    AMQP_URL,
    application,
    broker,
    check_edit,
    manifests,
    service,
    workload,
)
from tests.support.evidence import compose, kafka
from tests.support.repositories import check, mosquitto

pytestmark = pytest.mark.usefixtures("repository")

WRONG_HOST, WRONG_PORT = AMQP_URL.replace("@bus", "@queue"), AMQP_URL.replace("5672", "5699")


def severity_with_base(before, edits, ignore=("MOM854",)):
    """Return the severity of the fault that is a warning without a base. MOM854 has its own reasons to raise it."""
    report = check_edit(before, edits, ignore=ignore)
    assert [finding.severity for finding in check().findings if finding.code == "MOM808"] == ["warning"]
    (finding,) = (finding for finding in report.findings if finding.code in ("MOM808", "MOM854"))
    return finding.severity


def shop(url=AMQP_URL, bus=None, more="", **orders):
    return {"compose.yaml": compose(bus=bus or broker(), orders=application({"AMQP_URL": url}, **orders)) + more}


def default(url):
    return f"${{BUS_URL:-{url}}}"


@pytest.mark.parametrize(
    ("before", "edits", "severity"),
    [
        (shop(default(AMQP_URL)), shop(default(WRONG_HOST)), "error"),
        (shop(), shop(default(WRONG_HOST)), "warning"),
        (shop(default(AMQP_URL)), shop(default(WRONG_HOST), image="acme/orders:2"), "error"),
        (shop(default(AMQP_URL)), shop(default(WRONG_HOST)) | {"deploy.txt": "BUS_URL is a secret"}, "warning"),
    ],
    ids=["old", "introduced", "other-image", "set-elsewhere"],
)
def test_a_variable_that_nothing_sets(before, edits, severity):
    assert severity_with_base(before, edits) == severity


@pytest.mark.slow
@pytest.mark.parametrize(("image", "severity"), [("acme/kafka:1", "error"), ("acme/kafka:2", "warning")])
def test_a_custom_image_that_gets_another_listener(image, severity):
    orders = application({"KAFKA_BOOTSTRAP_SERVERS": "bus:9092"})
    moved = kafka(
        image, KAFKA_LISTENERS="PLAINTEXT://:9094,CONTROLLER://:9093", KAFKA_ADVERTISED_LISTENERS="PLAINTEXT://bus:9094"
    )
    before = {"compose.yaml": compose(bus=kafka("acme/kafka:1"), orders=orders)}
    assert severity_with_base(before, {"compose.yaml": compose(bus=moved, orders=orders)}) == severity


@pytest.mark.slow
def test_a_virtual_host_that_nothing_creates():
    assert severity_with_base(shop(), shop(f"{AMQP_URL}/tickets")) == "error"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("url", "image", "severity"),
    [
        (WRONG_PORT, "acme/orders:1", "error"),
        (WRONG_HOST, "acme/orders:1", "error"),
        (WRONG_PORT, "acme/orders:2", "warning"),
        (AMQP_URL.replace("@bus", "@localhost"), "acme/orders:1", "warning"),
    ],
    ids=["port", "host", "other-image", "loopback"],
)
def test_a_file_that_the_application_may_ignore(url, image, severity):
    def files(url, image):
        return {
            "compose.yaml": compose(bus=broker(), orders={"build": "orders"}),
            "orders/Dockerfile": f"FROM {image}\nCOPY . /app\n",
            "orders/config.yaml": f"amqp_url: {url}\n",
        }

    assert severity_with_base(files(AMQP_URL, "acme/orders:1"), files(url, image)) == severity


@pytest.mark.slow
@pytest.mark.parametrize(("old_file", "severity"), [("secret.env", "error"), ([], "warning")])
def test_variables_that_were_not_read(old_file, severity):
    before = shop(bus=broker(env_file=old_file))
    assert severity_with_base(before, shop(WRONG_PORT, bus=broker(env_file="secret.env")), ignore=()) == severity


@pytest.mark.slow
def test_a_renamed_broker_on_an_external_network():
    network = "networks:\n  default: {name: shared, external: true}\n"
    renamed = {"compose.yaml": compose(post=broker(), orders=application()) + network}
    assert severity_with_base(shop(more=network), renamed) == "error"


@pytest.mark.slow
def test_a_new_host_may_be_an_external_broker():
    files = manifests()
    edits = {"k8s/orders.yaml": files["k8s/orders.yaml"].replace("@bus:", "@rabbit.platform.svc:")}
    report = check_edit(files, edits)
    assert [finding.severity for finding in report.findings if finding.code == "MOM808"] == ["warning"]


@pytest.mark.slow
def test_a_renamed_service_beside_an_old_installation_script():
    before = manifests() | {"install.sh": "helm install bus-metrics charts/exporter\n"}
    renamed = service("post", selector={"app": "bus"}, ports=[{"port": 5672}])
    assert severity_with_base(before, {"k8s/bus.yaml": workload("bus", broker()) + renamed}) == "error"


@pytest.mark.slow
@pytest.mark.parametrize(("old_port", "severity"), [(1883, "error"), (1885, "warning")])
def test_a_bridge_between_standalone_files(old_port, severity):
    before = {"edge/mosquitto.conf": mosquitto("hub:1883"), "hub/mosquitto.conf": mosquitto(port=old_port)}
    assert severity_with_base(before, {"hub/mosquitto.conf": mosquitto(port=1884)}) == severity
