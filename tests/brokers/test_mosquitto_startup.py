"""Compares MOM813 with whether a real Mosquitto starts, on generated configurations with ordinary mistakes."""

import random
import re
import socket
import subprocess
import threading

import pytest

from momlint.base.versions import parse_version
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.reading import read_config
from momlint.source.files import File
from tests.brokers.mosquitto import installed_version
from tests.brokers.processes import program
from tests.readers.products.memory_files import MemoryFiles
from tests.support.budget import SCALE
from tests.support.ports import free_ports

CONFIGS = 150 * SCALE
GENERAL = [
    "allow_anonymous true",
    "persistence false",
    "persistence_location ./",
    "persistence_file a.db",
    "autosave_interval 60",
    "max_queued_messages 100",
    "max_inflight_messages 20",
    "sys_interval 10",
    "connection_messages true",
    "log_timestamp true",
    "persistent_client_expiration 2d",
    "message_size_limit 1000",
    "max_packet_size 4096",
    "allow_duplicate_messages false",
    "per_listener_settings true",
    "queue_qos0_messages true",
    "log_type error",
    "retain_available true",
    "# a comment",
    "",
]
LISTENER = "protocol mqtt|mount_point site/|max_connections -1|max_qos 1|maximum_qos 2|use_username_as_clientid false"
BRIDGE = [
    "cleansession true",
    "try_private false",
    "notifications false",
    "start_type automatic",
    "restart_timeout 5 30",
    "restart_timeout 5",
    "keepalive_interval 30",
    "remote_username edge",
    "remote_password example",
    "remote_clientid edge",
    "local_clientid here",
    "bridge_protocol_version mqttv311",
    "bridge_protocol_version mqttv50",
    "round_robin true",
    "notification_topic state",
    "bridge_attempt_unsubscribe false",
    "local_cleansession true",
    "idle_timeout 60",
    "username other",
]
TOPICS = ["#", "a/# out", "a/+ in 1", "# both 2 a/ b/", 'a/# out 0 "" site/', '"" in 0 a b', "b BOTH 0"]
STRAY = [
    "topic # out t/ r/",
    "topic # out 0 a b",
    "topic # inbound",
    "topic a out 3",
    'topic "a b/#" out',
    'topic "" out',
    "topic a 1",
    "topic a out 0 +/ b/",
    "bridge_protocol_version mqttv5",
    "start_type manual",
    "try_private no",
    "store_clean_interval 1",
    "bridge_tcp_keepalive 1 1 1",
    "log_type info",
    "log_dest console",
    "protocol websocket",
    "restart_timeout 30 5",
    "plugin_opt_file a",
    "bridge_identity edge",
    "connection c0",
    "connection c0 copy",
    "  # indented",
    "\t",
    "   ",
    "// comment",
]


def valid_lines(draw, peer):
    lines = draw.sample(LISTENER.split("|"), draw.randint(0, 2)) + draw.sample(GENERAL, draw.randint(1, 5))
    for number in range(draw.randint(0, 2)):
        lines += [f"connection c{number}", f"address 127.0.0.1:{peer}", *draw.sample(BRIDGE, draw.randint(0, 5))]
        lines += [f"topic {topic}" for topic in draw.sample(TOPICS, draw.randint(1, 2))]
    return lines


def edit(draw, lines):
    """Make an edit that may or may not be valid. No edit changes the host or port of a bridge."""
    index = draw.randrange(len(lines))
    line = lines.pop(index)
    key, _, value = line.partition(" ")
    spellings = [f"{key}\t{value}", f"\t{line}", f"  {line}", f"{line} ", f"{key}  {value}", f"{line}\r", key, ""]
    spellings += [f"{line} # see: wiki", f"{key}={value}", f"{key[:-1]} {value}", line.capitalize(), f"{line}\n{line}"]
    if key not in ("address", "topic"):
        spellings += [f"{key} {draw.choice(['yes', 'True', '0', '-1', '70000', '10s'])}" for _ in range(4)]
        spellings += [f"{key} = {value}", f"{line};"]
    spellings += [f"{line}\n{stray}" for stray in draw.sample(STRAY, 6)]
    if draw.random() < 0.1:
        lines.insert(draw.randint(0, len(lines)), line)
    else:
        lines.insert(index, draw.choice(spellings))


def configuration(seed, port, peer):
    draw = random.Random(f"mosquitto start {seed}")
    lines = valid_lines(draw, peer)
    if draw.random() < 0.75:
        edit(draw, lines)
    listeners = f"listener {port} 127.0.0.1\n" * (2 if draw.random() < 0.02 else 1)
    # A listener setting in a fragment would open the default listener on every interface.
    first = max(
        (n + 1 for n, line in enumerate(lines) if re.search("protocol |mount|max|use_|anonym", line)), default=0
    )
    split = draw.randint(first, len(lines)) if draw.random() < 0.15 else len(lines)
    mark = "\ufeff" if draw.random() < 0.02 else ""
    main = f"{mark}log_dest stderr\nlog_type all\n{listeners}" + "\n".join([*lines[:split], "include_dir conf.d\n"])
    return {"mosquitto.conf": main, "conf.d/more.conf": "\n".join([*lines[split:], ""])}


def starts(folder):
    command = [program("mosquitto"), "-c", "mosquitto.conf"]
    with subprocess.Popen(command, cwd=folder, stderr=subprocess.PIPE, text=True, errors="replace") as process:
        timer = threading.Timer(20, process.kill)
        timer.start()
        try:
            return any(re.search(r"mosquitto version \S+ running", line) for line in process.stderr)
        finally:
            timer.cancel()
            process.kill()


@pytest.mark.slow
def test_mom813_agrees_with_mosquitto(tmp_path):
    version = parse_version(installed_version(), "the test")
    (tmp_path / "conf.d").mkdir()
    started, different = 0, []
    with socket.socket() as peer:
        peer.bind(("127.0.0.1", 0))
        for seed in range(CONFIGS):
            files = configuration(seed, free_ports(1)[0], peer.getsockname()[1])
            for name, text in files.items():
                (tmp_path / name).write_bytes(text.encode())
            context = ReaderContext("mosquitto.conf", MemoryFiles(files), {}, version=version)
            native = read_config("mosquitto", File("mosquitto.conf", files["mosquitto.conf"].encode()), context)
            refusals = [problem.message for problem in native.problems if problem.code == "MOM813"]
            runs = starts(tmp_path)
            started += runs
            if runs == bool(refusals):
                different.append((seed, refusals, files))
    assert not different, "\n".join(map(str, different))
    assert CONFIGS / 3 < started < CONFIGS * 2 / 3
