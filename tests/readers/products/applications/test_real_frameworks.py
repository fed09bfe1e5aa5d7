"""Compares the effective address of random applications with Spring Boot, and with Quarkus's SmallRye Config."""

import itertools
import json
import random
import subprocess
from pathlib import Path

import pytest
import yaml

from tests.readers.products.applications.reading import addresses, built_sessions
from tests.support.budget import seeds
from tests.support.jars import class_path
from tests.support.timing import HANG_SECONDS

RESOURCES = "app/src/main/resources"
PROFILES = ("docker", "cloud", "prod")
CONDITIONS = (
    *PROFILES,
    "default",
    "!docker",
    "docker & cloud",
    "prod | cloud",
    "docker,prod",
    "!(prod | cloud) & docker",
)
SERVERS = "spring.kafka.bootstrap-servers"


class RandomApplication:
    """Every value has its own host, so an address shows which source has won."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.hosts = (f"h{number}" for number in itertools.count())
        self.files = {"app/Dockerfile": "FROM eclipse-temurin:21\nWORKDIR /srv\n", "config/notes": ""}
        self.variables, self.properties, self.flags = {}, {}, {}

    def chance(self, probability):
        return self.random.random() < probability

    def profiles(self):
        return ",".join(self.random.sample(PROFILES, self.random.randint(1, 2)))

    def address(self):
        forms = ("H:9092", "H:9092", "H:1,H:2", "${NODE:H}:9092", "${shop.node:H}:9092", "${NODE:${shop.node:H}}:9")
        return self.random.choice(forms).replace("H", next(self.hosts))

    def add_nodes(self):
        for source, key in ((self.variables, "NODE"), (self.variables, "SHOP_NODE"), (self.properties, "shop.node")):
            if self.chance(0.15):
                source[key] = next(self.hosts)

    def address_in_momlint(self, folder):
        """Write the application for both readers, and return momlint's answer."""
        flags = {f"--{key}": value for key, value in self.flags.items()}
        lists = {"variables": lines(self.variables), "properties": lines(self.properties), "flags": lines(flags)}
        options = [f"-D{line}" for line in lists["properties"].splitlines()]
        command = ["java", *options, "-jar", "app.jar", *lists["flags"].splitlines()]
        (session,) = built_sessions(
            folder,
            self.files | lists,
            build="app",
            environment=self.variables,
            command=command,
            volumes=["./config:/srv/config"],
        )
        assert not session.doubt
        return ",".join(f"{host}:{port}" for host, port in addresses(session))


class SpringApplication(RandomApplication):
    def __init__(self, seed):
        super().__init__(seed)
        self.files["app/pom.xml"] = "<project/>"
        folders, infixes = (RESOURCES, f"{RESOURCES}/config", "config"), ("", "-default", "-docker", "-cloud", "-prod")
        for folder, infix, suffix in itertools.product(folders, infixes, (".yml", ".yaml", ".properties")):
            if self.chance(0.08 if folder == "config" else 0.2):
                self.add_file(f"{folder}/application{infix}{suffix}", {} if infix else self.activation())
        main = {SERVERS: self.address(), **self.activation()}
        if self.chance(0.3):
            main["spring.config.import"] = self.random.choice(("bus.yml", "classpath:bus.yml,optional:file:none.yml"))
            self.add_file(f"{RESOURCES}/bus.yml", {})
            self.add_file(f"{RESOURCES}/bus-docker.yml", {})
        self.add_file(f"{RESOURCES}/application{self.random.choice(('.yml', '.properties'))}", main)
        self.add_nodes()
        self.add_overrides()

    def add_overrides(self):
        variable = self.random.choice(("SPRING_KAFKA_BOOTSTRAP_SERVERS", "SPRING_KAFKA_BOOTSTRAPSERVERS"))
        share = 0.5 if self.chance(0.2) else 0
        for source, key in ((self.variables, variable), (self.properties, SERVERS), (self.flags, SERVERS)):
            if self.chance(share):
                source[key] = f"{next(self.hosts)}:9092"
        if self.chance(share):
            self.variables["SPRING_APPLICATION_JSON"] = json.dumps({SERVERS: f"{next(self.hosts)}:9092"})
        for key, probability in (("SPRING_PROFILES_ACTIVE", 0.5), ("SPRING_PROFILES_INCLUDE", 0.1), ("STAGE", 0.5)):
            if self.chance(probability):
                self.variables[key] = self.profiles()
        for source in (self.properties, self.flags):
            if self.chance(0.15):
                source["spring.profiles.active"] = self.profiles()
        if self.chance(0.1):
            key = self.random.choice(("SPRING_CONFIG_LOCATION", "SPRING_CONFIG_ADDITIONAL_LOCATION"))
            self.variables[key] = "file:config/site.yml"
            self.add_file("config/site.yml", {SERVERS: self.address()})
            self.add_file("config/site-cloud.yml", {})

    def activation(self):
        keys = ("active", "include", "default", "group.docker")
        values = {f"spring.profiles.{key}": self.profiles() for key in keys if self.chance(0.12)}
        return values | ({"spring.profiles.active": "${STAGE:cloud}"} if self.chance(0.1) else {})

    def document(self, required):
        values = {"shop.node": next(self.hosts)} if self.chance(0.3) else {}
        if SERVERS not in required and self.chance(0.7):
            values[self.random.choice((SERVERS, "spring.kafka.bootstrapServers"))] = self.address()
        return values | required

    def add_file(self, name, first):
        documents = [self.document(first)]
        while self.chance(0.3):
            documents.append(self.document({"spring.config.activate.on-profile": self.random.choice(CONDITIONS)}))
        if name.endswith(".properties"):
            self.files[name] = "#---\n".join(map(lines, documents))
        else:
            self.files[name] = yaml.safe_dump_all(map(nested, documents))


class QuarkusApplication(RandomApplication):
    def __init__(self, seed):
        super().__init__(seed)
        self.files["app/pom.xml"] = "<project>io.quarkus</project>"
        key = "kafka.bootstrap.servers"
        for folder in (RESOURCES, "config")[: self.random.randint(1, 2)]:
            prefixes = [prefix for prefix in ("", "%prod.", "%dev.", "%docker.", "%dev,cloud.") if self.chance(0.4)]
            prefixes += [""] if folder == RESOURCES else []
            self.files[f"{folder}/application.properties"] = lines(
                {prefix + key: self.address() for prefix in prefixes}
            )
            for profile in PROFILES:
                if self.chance(0.25):
                    self.files[f"{folder}/application-{profile}.properties"] = lines({key: self.address()})
        variable = "KAFKA_BOOTSTRAP_SERVERS"
        for source, name in ((self.variables, variable), (self.variables, f"_PROD_{variable}"), (self.properties, key)):
            if self.chance(0.15):
                source[name] = f"{next(self.hosts)}:9092"
        if self.chance(0.6):
            self.variables["QUARKUS_PROFILE"] = self.profiles()
        self.add_nodes()


def lines(values):
    return "".join(f"{key}={value}\n" for key, value in values.items())


def nested(values):
    root = {}
    for key, value in values.items():
        *parents, last = key.split(".")
        table = root
        for parent in parents:
            table = table.setdefault(parent, {})
        table[last] = value.split(",") if "," in value else value
    return root


@pytest.mark.slow
def test_the_real_frameworks_agree_on_the_effective_address(tmp_path):
    java = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", class_path("frameworks")]
    applications = {f"spring-{seed}": SpringApplication(seed) for seed in seeds(60)}
    applications |= {f"quarkus-{seed}": QuarkusApplication(seed) for seed in seeds(30)}
    ours = {name: application.address_in_momlint(tmp_path / name) for name, application in applications.items()}
    command = [*java, Path(__file__).with_name("EffectiveAddress.java"), *(tmp_path / name for name in applications)]
    run = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=HANG_SECONDS, check=False)
    assert run.returncode == 0, run.stderr
    assert ours == dict(zip(applications, run.stdout.splitlines(), strict=True))
