"""`lineinfile` and `blockinfile` change the settings that the checks use."""

import random
from pathlib import Path

import pytest
import yaml

from tests.readers.formats.ansible.evaluation import MAIN, copy, installed, run_ansible
from tests.support.repositories import check, codes, write

LISTENER = "listener 1883\nallow_anonymous true\n"
TO_A, TO_B = (f"connection up\naddress {host}:1883\ntopic t/# out 1\n" for host in "ab")
MOUNTED = f"{LISTENER}mount_point m/\n{TO_B}"
UNKNOWN = {"when": "ansible_os_family == 'Debian'"}

pytestmark = pytest.mark.usefixtures("repository")


def line(path=MAIN, **options):
    return {"lineinfile": {"path": path, **options}}


def deploy(tasks, later=()):
    """Write a playbook in which `b` bridges to `a`. A second playbook runs the tasks `later` on `a`."""
    plays = [{"hosts": "b", "tasks": [copy(MAIN, LISTENER + TO_A)]}, {"hosts": "a", "tasks": tasks}]
    files = {"hosts": "a\nb\n", "site.yml": yaml.safe_dump(plays)}
    write(files | ({"later.yml": yaml.safe_dump([{"hosts": "a", "tasks": later}])} if later else {}))


@pytest.mark.parametrize("is_separate", [False, True])
@pytest.mark.parametrize(
    ("edit", "expected"),
    [
        (line(regexp="^mount_point", state="absent"), ["MOM801 error"]),
        (line(line="mount_point m/", state="absent"), ["MOM801 error"]),
        (line(search_string="mount_point", line="# none"), ["MOM801 error"]),
        (line(regexp="^#?log_type", line="log_type all"), []),
        (line(insertafter="^listener", line="max_connections 5"), []),
        (line(regexp="^log_type (.*)", line=r"# \1", backrefs=True), []),
        (line(regexp="^mount_point (.*)", line=r"# \1", backrefs=True), ["MOM816 note"]),
        (line(regexp="^log_type(", line="log_type all"), ["MOM816 note"]),
        ({"blockinfile": {"path": MAIN, "insertafter": "^listener", "state": "absent"}}, ["MOM816 note"]),
        (line(regexp="^mount_point", state="absent") | UNKNOWN, ["MOM816 note"]),
        (line(regexp="^#?log_type", line="log_type all") | UNKNOWN, []),
    ],
)
def test_an_edit_outside_a_link_takes_effect(edit, expected, is_separate):
    deploy(*(([copy(MAIN, MOUNTED)], [edit]) if is_separate else ([copy(MAIN, MOUNTED), edit],)))
    assert codes(check(".")) == expected


def test_a_later_copy_undoes_an_edit():
    deploy([line(regexp="^mount_point", state="absent"), copy(MAIN, MOUNTED)])
    assert codes(check(".")) == []


def test_another_playbook_appends_the_start_of_an_existing_line():
    deploy([copy(MAIN, LISTENER + TO_B.replace("out 1", "out 1 x/ y/"))], [line(line="topic t/# out 1")])
    assert codes(check(".")) == ["MOM801 error"]


def test_a_finding_points_to_the_edit():
    deploy(
        [copy(MAIN, f"{LISTENER}{TO_B}cleansession false\n".replace("t/#", "u/#"))],
        [line(regexp="^cleansession", line="cleansession true")],
    )
    topics = {"u/#": {"publishers": ["a"], "subscribers": ["b"], "durable": True}}
    write({"topology.yaml": yaml.safe_dump({"momlint": 1, "deployment": ".", "topics": topics}, sort_keys=False)})
    result = check(".")
    assert codes(result) == ["MOM820 error"]
    assert Path(result.findings[0].file).name == "later.yml"


def random_edit(rng, path):
    name, other = rng.choices(["log_type", "log_dest", "user", "pid_file"], k=2)
    text = f"{name} {rng.randrange(3)}"
    if rng.random() < 0.2:
        block = {"block": f"sys_interval {rng.randrange(9)}\n{text}\n", "marker": f"# {{mark}} {rng.randrange(2)}"}
        return {"blockinfile": {"path": path, **block}}
    selection = rng.choice([{}, {"regexp": f"^#?{name}"}, {"regexp": "type 1$"}, {"search_string": name}])
    if rng.random() < 0.2:
        return line(path, line=text, state="absent", **selection)
    anchors = [{}, {"insertbefore": "BOF"}, {"insertbefore": f"^{other}"}, {"insertafter": f"^{other}"}]
    flags = rng.choice([{}, {}, {"firstmatch": True}, {"backrefs": True} if "regexp" in selection else {}])
    return line(path, line=text, **selection, **rng.choice(anchors), **flags)


@pytest.mark.slow
@pytest.mark.release
def test_edits_agree_with_ansible():
    rng, tasks = random.Random(0), []
    paths = [Path.cwd() / f"mosquitto-{number}.conf" for number in range(2)]
    for path in paths:
        path.write_text(text := "listener 1883\n#user 0\nlog_type 0\nlog_dest 1\nlog_type 1" + rng.choice(["", "\n"]))
        tasks += [copy(str(path), text), *(random_edit(rng, str(path)) for _ in range(6))]
    variables = {"ansible_python_interpreter": "{{ ansible_playbook_python }}", "ansible_pipelining": True}
    play = {"hosts": "all", "connection": "local", "gather_facts": False, "vars": variables, "tasks": tasks}
    write({"hosts": "a\n", "site.yml": yaml.safe_dump([play])})
    files = installed("site.yml", "hosts")["a"]
    run_ansible("ansible-playbook", "-i", "hosts", "site.yml", folder=Path.cwd())

    def settings(text):
        return [line for line in text.splitlines() if line and not line.startswith("# ")]

    assert {path: settings(text) for path, text in files.items()} == {
        str(path): settings(Path(path).read_text()) for path in paths
    }


@pytest.mark.parametrize("unit", ["mosquitto.service.d/override.conf", "bus.service"])
@pytest.mark.parametrize("is_template", [False, True])
@pytest.mark.parametrize(
    ("started", "written", "expected"),
    [
        (MAIN, {}, []),
        ("/opt/x/other.d/file.conf", {}, ["MOM816 note"]),
        ("/opt/x/file.ini", {"/opt/x/file.ini": TO_B}, ["MOM816 note"]),
    ],
)
def test_a_systemd_unit_selects_the_config(unit, is_template, started, written, expected):
    path, text = f"/etc/systemd/system/{unit}", "[Service]\nExecStart=\nExecStart=/usr/sbin/mosquitto -c {{ conf }}\n"
    install = {"template": {"src": "unit.j2", "dest": path}} if is_template else copy(path, text)
    write({"templates/unit.j2": text})
    deploy([copy(MAIN, LISTENER), *(copy(*file) for file in written.items()), install | {"vars": {"conf": started}}])
    assert codes(check()) == expected


def test_a_loop_through_the_file_of_a_systemd_override():
    started = "/opt/x/other.d/file.conf"
    override = f"[Service]\nExecStart=\nExecStart=/usr/sbin/mosquitto -c {started}\n"
    unit = copy("/etc/systemd/system/mosquitto.service.d/override.conf", override)
    deploy([copy(MAIN, "listener 1884\n"), copy(started, LISTENER + TO_B), unit])
    assert codes(check()) == ["MOM801 error"]
