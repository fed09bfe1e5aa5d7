"""Nothing else takes the port of a server before that server starts."""

import json
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.support.paths import CHECKOUT
from tests.support.ports import BLOCK_SIZE, free_ports

MOST_OF_A_BLOCK = BLOCK_SIZE // 2


def test_ports_are_below_the_default_ephemeral_ports():
    assert max(free_ports(MOST_OF_A_BLOCK)) < 32_768


def test_threads_get_different_ports():
    with ThreadPoolExecutor(8) as pool:
        ports = [port for chosen in pool.map(free_ports, [5] * 80) for port in chosen]
    assert len(set(ports)) == 400


@pytest.mark.slow
def test_another_process_gets_ports_of_another_block():
    own_blocks = {port // BLOCK_SIZE for port in free_ports(MOST_OF_A_BLOCK)}
    program = "from tests.support.ports import free_ports; print(free_ports(10))"
    other = subprocess.run([sys.executable, "-c", program], cwd=CHECKOUT, check=True, capture_output=True)
    other_blocks = {port // BLOCK_SIZE for port in json.loads(other.stdout)}
    assert len(own_blocks) == len(other_blocks) == 1
    assert own_blocks != other_blocks


def test_a_port_in_use_is_skipped():
    (used,) = free_ports(1)
    with socket.create_server(("127.0.0.1", used)):
        offered = [port for _ in range(3) for port in free_ports(MOST_OF_A_BLOCK)]
    assert used not in offered
    assert len(set(offered)) < len(offered), "the choice must pass every port of the block"


def test_too_many_ports_are_an_error():
    with pytest.raises(AssertionError, match="fewer than 1000 unused ports"):
        free_ports(BLOCK_SIZE)
