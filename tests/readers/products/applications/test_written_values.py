"""Values that a client does not use as they are written."""

import pytest

from tests.support.paths import TESTS

RABBITMQ = """services:
  rabbit:
    image: rabbitmq:4.1
    environment: {RABBITMQ_DEFAULT_USER: till, RABBITMQ_DEFAULT_PASS: walnut77}
  app: {build: app}
"""
SPRING = {
    "compose.yaml": RABBITMQ,
    "app/Dockerfile": 'FROM eclipse-temurin:21\nCOPY target/app.jar /app.jar\nCMD ["java", "-jar", "/app.jar"]\n',
    "app/pom.xml": "<project><parent><artifactId>spring-boot-starter-parent</artifactId></parent></project>",
}
SETTINGS = "app/src/main/resources/application.properties"


@pytest.mark.parametrize(
    ("password", "is_wrong"), [("@mq.password@", False), ("ENC(b2s=)", False), ("p@ss@", True), ("{cipher}6f6b", False)]
)
def test_a_placeholder_or_an_encrypted_password_is_unknown(repository, password, is_wrong):
    settings = f"spring.rabbitmq.host=rabbit\nspring.rabbitmq.username=till\nspring.rabbitmq.password={password}\n"
    assert repository.faults({**SPRING, SETTINGS: settings}) == [("error", SETTINGS)] * is_wrong


@pytest.mark.parametrize(("host", "is_wrong"), [("kafka-1", False), ("kafak-1", True)])
def test_a_kafka_client_drops_the_prefix_of_an_address(repository, host, is_wrong):
    compose = (TESTS / "journeys/shop/compose.yaml").read_text()
    servers = "KAFKA_BROKERS: kafka-1:29092,kafka-2:29092,kafka-3:29092"
    repository.write({"compose.yaml": compose.replace(servers, f"KAFKA_BROKERS: SASL_PLAINTEXT://{host}:29092")})
    report = repository.run("check", "--format", "concise")
    assert ("cannot connect" in report, f"`{host}` does not resolve" in report) == (is_wrong, is_wrong)
