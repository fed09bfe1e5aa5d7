"""The names, files, environment and image of one Compose service."""

from __future__ import annotations

import pickle
from pathlib import Path

import pytest

from momlint.readers.formats import filesystem
from momlint.readers.formats.model import Service
from momlint.source.decoding import Text
from tests.readers.formats.support import environment, projects, service, write

CONFIGS = {"conf/main.conf": "main", "conf/d/a.conf": "a", "conf/d/b.conf": "b", "other.conf": "other"}


def contents(broker: Service) -> dict[str, str]:
    return {path: broker.files.read("", path).data.decode() for path in broker.container.paths}


def test_host_names_are_per_network() -> None:
    hub = service(
        "hostname: MQ, domainname: example, networks: {a: {aliases: [bus], ipv4_address: 192.0.2.1}, b: {}}",
        rest="networks: {a: {}, b: {external: true}}",
    )
    assert hub.networks["b"] >= {"hub", "mq", "mq.example", "app-hub-1", "app_hub_1", "hub.b"}
    assert hub.networks["./app_a"] - hub.networks["b"] >= {"bus", "192.0.2.1"}


@pytest.mark.parametrize(
    ("mode", "shared"), [("host", "host"), ("service:vpn", "vpn"), ("container:c", "vpn"), ("none", None)]
)
def test_network_mode(mode: str, shared: str | None) -> None:
    hub = service(f"network_mode: '{mode}'", rest="  vpn: {image: a, container_name: c}")
    assert (hub.shares_network, hub.networks) == (shared, {})


def test_links_hosts_and_ports() -> None:
    hub = service("links: ['edge:Peer'], extra_hosts: ['a:::1', 'b=host-gateway'], ports: ['[::1]:1-2:3-4', 22:22, 5]")
    assert hub.extra_hosts == {"peer": "edge", "a": "::1", "b": "host-gateway"}
    assert hub.published == {1: 3, 2: 4, 22: 22}


def test_variables_never_come_from_the_process(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PEER", "leak")
    hub = service("environment: [A=$PEER, PEER, B=$X, C=old]", {".env": "X=file"}, X="given", C="new")
    assert environment(hub) == {"A": "${PEER}", "PEER": "${PEER}", "B": "given", "C": "new"}


def test_nested_mount_hides_the_file_below_it() -> None:
    hub = service("volumes: ['./other.conf:/c/d/b.conf', '${PWD}/conf:/c/'], working_dir: /c", CONFIGS)
    main = hub.files.read("", "main.conf")
    assert [file.name for file in hub.files.folder(main.name, "d", ".conf")] == ["conf/d/a.conf", "other.conf"]
    assert contents(hub) == {"/c/main.conf": "main", "/c/d/a.conf": "a", "/c/d/b.conf": "other"}


def test_volumes_from_secrets_and_bound_volumes() -> None:
    rest = (
        "  data: {image: a, volumes: ['v:/v'], volumes_from: [hub]}\n"
        "volumes: {v: {driver_opts: {o: bind, device: ./conf/d}}}\nsecrets: {s: {file: other.conf}}"
    )
    hub = service("volumes_from: ['data:ro'], secrets: [s]", CONFIGS, rest)
    assert contents(hub) == {"/v/a.conf": "a", "/v/b.conf": "b", "/run/secrets/s": "other"}


@pytest.mark.parametrize(
    "source", ["named", "./missing", "$UNSET/conf", "~/conf", "..", "{cwd}-other/conf", "C:\\conf"]
)
def test_unknown_mount_is_opaque(source: str) -> None:
    hub = service(f"volumes: ['{source.format(cwd=Path.cwd())}:/c']", CONFIGS)
    assert ([path.value for path in hub.container.opaque], contents(hub)) == (["/c"], {})
    with pytest.raises(FileNotFoundError):
        hub.files.folder("", "/c", ".conf")


def test_symbolic_link_cannot_leave_the_root(monkeypatch: pytest.MonkeyPatch) -> None:
    write({"outside.conf": "", "root/conf/a.conf": ""})
    monkeypatch.chdir("root")
    Path("conf/link.conf").symlink_to("../../outside.conf")
    with pytest.raises(OSError, match="outside the root"):
        service("volumes: ['./conf:/c']").files.folder("", "/c", ".conf")


def test_large_mount_is_listed_in_part_but_stays_readable(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(filesystem, "MAX_LISTED", 2)
    hub = service("volumes: ['./conf:/c']", CONFIGS)
    assert list(hub.container.paths) == ["/c/main.conf"]
    assert "first 2 names" in hub.problems[0].message
    assert hub.files.read("", "/c/d/b.conf").data == b"b"


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
@pytest.mark.parametrize(
    "content", ["&a |\n      é $$SYS\n\n      to ${P:-far} port\n", '"é $$SYS\\nto ${P:-far} port"']
)
def test_inline_config_maps_to_its_line_and_column(content: str, newline: str) -> None:
    text = f"services:\n  a: {{configs: [c]}}\nconfigs:\n  c:\n    content: {content}".replace("\n", newline)
    (project,) = pickle.loads(pickle.dumps(projects({"compose.yml": text})))
    file = project.services[0].files.read("", "/c")
    inner = file.data.decode()
    for word, written in (("$SYS", "$$SYS"), ("far", "${P:-far}"), ("port", "port")):
        _, span = project.origins[file.name].locate(Text(inner).span(inner.index(word), inner.index(word) + len(word)))
        assert span == Text(text).span(text.index(written), text.index(written) + len(written))


def test_command_words_have_their_own_locations() -> None:
    words = service("command: --name $N 'a b'", N="long-name").container.command
    written = [word.text.lines[2][word.span.start.column - 1 : word.span.end.column - 1] for word in words]
    assert written == ["--name", "$N", "'a b'"]


DOCKERFILE = """\
ARG TAG=1
FROM alpine AS files
COPY conf /src
FROM nats:${TAG} AS base
ARG DIR=/etc/app
ENV A="x y" \\
  # comment
  B=$DIR C='$DIR'
ENV OLD two words
WORKDIR $DIR
CMD ["ignored"]
FROM base AS final
COPY --from=files /src/d ./d
COPY --chown=1 *.conf .
ADD ["conf/main.conf", "/opt"]
COPY <<END /inline.conf
$B
END
ENTRYPOINT ["run", "-c"]
FROM scratch
"""


def test_multi_stage_build() -> None:
    files = {"Dockerfile": DOCKERFILE, ".dockerignore": "**/d/*\n!conf/d/a.conf", **CONFIGS}
    hub = service("build: {target: final, args: [TAG=2]}, volumes: ['data:/opt']", files)
    assert (hub.container.image, hub.problems) == ("nats:2", [])
    assert environment(hub) == {"A": "x y", "B": "/etc/app", "C": "$DIR", "OLD": "two words"}
    assert [word.value for word in (*hub.container.entrypoint, *hub.container.command)] == ["run", "-c"]
    assert contents(hub) == {
        "/etc/app/d/a.conf": "a",
        "/etc/app/other.conf": "other",
        "/opt/main.conf": "main",
        "/inline.conf": "/etc/app\n",
    }


def test_service_uses_the_image_that_another_service_builds() -> None:
    rest = '  b: {image: broker, build: {dockerfile_inline: "FROM nats\\nCOPY other.conf /a.conf\\nCMD run"}}'
    hub = service("entrypoint: start", CONFIGS, rest)
    assert (hub.container.image, hub.container.command, contents(hub)) == ("nats", [], {"/a.conf": "other"})


@pytest.mark.parametrize(
    ("definition", "reason"),
    [
        ("hostname: $H", "${H}"),
        ("ports: ['$P:1883']", "${P}"),
        ("ports: ['1-2:1-5']", "not valid"),
        ("env_file: [none.env, {path: b.env, required: false}]", "does not exist"),
        ("build: none", "does not exist"),
        ("build: 'https://git.example/a.git'", "not in the repository"),
        ("build: .", "may change or move `other.conf`"),
        ("volumes_from: ['container:x']", "unknown"),
        ("deploy: {replicas: 3}", "3 replicas"),
    ],
)
def test_unknown_setting_is_a_problem_of_the_service(definition: str, reason: str) -> None:
    dockerfile = "FROM a\nCOPY other.conf /\nRUN chmod 600 /other.conf\nRUN sed -i 's/a/b/;s/c/d/' /other.conf\n"
    (problem,) = service(definition, {"Dockerfile": dockerfile, **CONFIGS}).problems
    assert problem.code == "MOM816"
    assert reason in problem.message
