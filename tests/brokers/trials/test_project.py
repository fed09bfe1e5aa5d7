"""Tests that the stand-in for Compose honours what the written files rely on."""

import subprocess
from contextlib import ExitStack

import pytest
import yaml

from tests.brokers.edits import unloaded_clock
from tests.brokers.trials.project import Project
from tests.brokers.trials.running_project import Applied
from tests.support.timing import HANG_SECONDS

pytestmark = pytest.mark.slow


def write_folder(folder, services, project="shop", **files):
    folder.mkdir()
    document = {"name": project, "services": services, "volumes": {"data": None, "other": None}}
    (folder / "compose.yaml").write_text(yaml.safe_dump(document))
    for name, text in files.items():
        (folder / name).write_text(text)
    return folder


@pytest.fixture
def project_of(tmp_path):
    with ExitStack() as stack:

        def create(services, **files):
            return Project(write_folder(tmp_path / "written", services, **files), tmp_path, stack)

        yield create


def shell(script, **keys):
    return {"image": "natsio/nats-box", "command": ["sh", "-c", script], **keys}


def test_a_service_gets_its_variables_and_mounts(project_of):
    keys = {"environment": {"WORD": "${WORD:-default}"}, "volumes": ["./text:/in/text:ro"], "working_dir": "/in"}
    project = project_of({"job": shell("echo $$WORD; cat text; ! touch text 2>/dev/null", **keys)}, text="mounted\n")
    assert project.wait(lambda: project.has_completed("job"), HANG_SECONDS)
    assert project.log_path("job").read_text() == "default\nmounted\n"


def test_a_service_waits_for_a_healthy_service_and_for_a_job_that_restarts(project_of):
    healthcheck = {"test": "echo >> /tmp/checks; test $$(wc -l < /tmp/checks) = 2"}
    job = shell("echo attempt; test -e /tmp/tried || ! touch /tmp/tried", restart="on-failure")
    project = project_of(
        {
            "server": shell("sleep infinity", healthcheck=healthcheck),
            "job": {**job, "depends_on": {"server": {"condition": "service_healthy"}}},
            "last": shell("true", depends_on={"job": {"condition": "service_completed_successfully"}}),
        }
    )
    assert project.wait(lambda: project.has_completed("last"), HANG_SECONDS)
    assert project.sandbox.path("server", "/tmp/checks").read_text() == "\n\n"
    assert project.log_path("job").read_text() == "attempt\nattempt\n"


def test_a_killed_service_keeps_only_its_volumes(project_of):
    script = "echo >> /data/starts; echo >> /tmp/starts; echo $$(cat /data/starts | wc -l) $$(cat /tmp/starts | wc -l)"
    project = project_of({"server": shell(f"{script}; sleep infinity", volumes=["data:/data"], restart="always")})
    log = project.log_path("server")
    assert project.wait(lambda: log.read_text() == "1 1\n", HANG_SECONDS)
    project.kill(["server"])
    project.pause(1.5)
    assert not project.is_running("server")
    project.start(["server"])
    assert project.wait(lambda: log.read_text().splitlines()[-1].startswith("2 "), HANG_SECONDS)
    assert log.read_text().splitlines()[-1] == "2 1"


def test_a_cut_breaks_the_connections_until_it_is_repaired(project_of):
    nats = {"image": "nats", "command": ["--port", "4222"]}
    client = shell("exec bash -c 'exec 3<>/dev/tcp/server/4222 && cat <&3'", restart="always")
    project = project_of({"server": nats, "client": client})

    def is_connected():
        return project.sandbox.peers("client", 4222) == ["server"]

    assert project.wait(is_connected, HANG_SECONDS)
    project.sandbox.cut(["client"], ["server"])
    assert project.wait(lambda: "No route to host" in project.log_path("client").read_text(), HANG_SECONDS)
    assert not is_connected()
    project.sandbox.join(["client"], ["server"])
    assert project.wait(is_connected, HANG_SECONDS)


def test_a_key_that_the_sandbox_cannot_honour_fails_the_test(project_of):
    with pytest.raises(AssertionError, match="cannot honour \\['privileged'\\]"):
        project_of({"job": shell("true", privileged=True)})


def test_a_stopped_service_loses_its_name(project_of):
    project = project_of({"server": shell("sleep infinity"), "client": shell("sleep infinity")})

    def resolves():
        return project.run("client", ["getent", "hosts", "server"], stdout=subprocess.DEVNULL).wait() == 0

    assert project.up(HANG_SECONDS)
    assert resolves()
    project.kill(["server"])
    assert not resolves()
    project.start(["server"])
    assert resolves()


def test_a_service_has_the_shell_and_the_user_of_its_image(project_of, tmp_path):
    script = "id -u; cat /open; cat /closed; /bin/sh --help 2>&1 | head -c 7"
    job = {"image": "eclipse-mosquitto", "entrypoint": ["/bin/sh", "-c", script]}
    project = project_of({"job": {**job, "volumes": ["./open:/open", "./closed:/closed"]}}, open="read\n", closed="")
    for path in project.mounted_files("job"):
        path.chmod(0o644 if path.name == "open" else 0o600)
    assert project.wait(lambda: project.has_completed("job"), HANG_SECONDS)
    assert project.log_path("job").read_text() == "1883\nread\ncat: can't open '/closed': Permission denied\nBusyBox"


@pytest.mark.parametrize(
    ("script", "is_awaited", "succeeds"), [("true", True, True), ("false", True, False), ("true", False, False)]
)
def test_the_start_succeeds_only_with_a_successful_job_that_a_service_awaits(project_of, script, is_awaited, succeeds):
    needs = {"job": {"condition": "service_completed_successfully"}} if is_awaited else {}
    lasting = shell("sleep infinity", depends_on=needs, healthcheck={"test": "sleep 2"})
    project = project_of({"job": shell(script, restart="on-failure:1"), "lasting": lasting})
    assert project.up(HANG_SECONDS) == succeeds


def test_the_host_reaches_a_published_port(project_of):
    project = project_of(
        {"server": {"image": "nats", "command": ["--port", "4222"], "ports": ["127.0.0.1:19000:4222"]}}
    )
    line = "test -e compose.yaml && nats --server 127.0.0.1:19000 publish greeting hello"
    assert project.wait(lambda: "Server is ready" in project.log_path("server").read_text(), HANG_SECONDS)
    assert "Published 5 bytes" in project.run_on_host(line).stdout


def server(script="true", **keys):
    """Return a service that is healthy after a script, and that ends at a SIGTERM."""
    lasting = f"trap exit TERM; {script}; touch /tmp/ready; sleep infinity & wait"
    return shell(lasting, healthcheck={"test": "test -e /tmp/ready"}, **keys)


def test_a_start_recreates_only_the_services_whose_definitions_have_changed(project_of, tmp_path):
    same = {"mounting": server(volumes=["./text:/text"]), "reading": server(env_file=["./variables"])}
    old = {**same, "labelled": server(labels={"digest": "1"}), "orphan": server(), "dependent": server()}
    project = project_of(old, text="old", variables="WORD=old")
    assert project.up(HANG_SECONDS)
    new = {**same, "labelled": server(labels={"digest": "2"}), "new": server(), "dependent": server(depends_on=["new"])}
    applied = project.apply(write_folder(tmp_path / "changed", new, text="new", variables="WORD=new"))
    assert project.up(HANG_SECONDS)
    assert applied == Applied(added=["new"], recreated=["labelled", "reading"], removed=["orphan"], killed=[])
    assert project.launches == {"mounting": 1, "reading": 2, "labelled": 2, "orphan": 1, "dependent": 1, "new": 1}
    assert project.sandbox.path("mounting", "/text").read_text() == "old"
    hosts = project.sandbox.path("mounting", "/etc/hosts").read_text().split()
    assert ("new" in hosts, "orphan" in hosts) == (True, False)


@pytest.mark.parametrize(
    ("name", "volume", "compose_name", "starts"),
    [("renamed", "data", "shop", 2), ("first", "other", "shop", 1), ("first", "data", "estate", 1)],
)
def test_a_volume_belongs_to_its_name_in_a_project(project_of, tmp_path, name, volume, compose_name, starts):
    project = project_of({"first": server("echo >> /data/starts", volumes=["data:/data"])})
    assert project.up(HANG_SECONDS)
    changed = {name: server("echo >> /data/starts", volumes=[f"{volume}:/data"])}
    project.apply(write_folder(tmp_path / "changed", changed, compose_name))
    assert project.up(HANG_SECONDS)
    assert project.sandbox.path(name, "/data/starts").read_text() == starts * "\n"


def test_an_ended_job_runs_again_in_its_container_with_the_new_files(project_of, tmp_path):
    services = {"job": shell("cat /text >> /tmp/all; cat /tmp/all", volumes=["./text:/text"], restart="on-failure")}
    project = project_of(services, text="old\n")
    assert project.up(HANG_SECONDS, awaits_jobs=True)
    project.apply(write_folder(tmp_path / "changed", services, text="new\n"))
    assert project.up(HANG_SECONDS, awaits_jobs=True)
    assert project.log_path("job").read_text().split() == ["old", "old", "new"]


def test_a_service_that_ignores_its_stop_is_killed(project_of, tmp_path):
    project = project_of({"deaf": shell("sleep infinity", stop_grace_period="500ms"), "other": server()})
    assert project.up(HANG_SECONDS)
    assert project.apply(write_folder(tmp_path / "changed", {"other": server()})).killed == ["deaf"]


def test_an_interrupted_job_runs_again_until_it_ends(project_of):
    script = "test -e /tmp/half && exit; touch /tmp/half; echo half; sleep infinity"
    project = project_of({"job": shell(script, restart="on-failure:1")})
    assert project.up(HANG_SECONDS, awaits_jobs=True, interrupts=True)
    assert project.interruptions["job"] == project.launches["job"] - 1 >= 1


def test_the_clock_ignores_a_process_that_has_ended(monkeypatch):
    monkeypatch.setattr(unloaded_clock, "_INTERVAL_SECONDS", 0)
    with subprocess.Popen(["true"]) as ended:
        pass
    assert unloaded_clock.UnloadedClock().read([ended.pid]) > 0


def test_the_clock_watches_the_tools_of_a_job(project_of, monkeypatch):
    watched = set()

    def no_waits(process_id):
        watched.add(process_id)
        return ()

    monkeypatch.setattr(unloaded_clock, "_waits", no_waits)
    project = project_of({"job": shell("(sleep infinity; true); true")})
    # The test's own process, the shell, its subshell and `sleep`.
    assert project.wait(lambda: len(watched) >= 4, 20)
