"""Answers each DNS query with "no such name", as a host's name server does for the name of a stopped container.

Docker forwards such a query. Without an answer, Mosquitto would block until its resolver gives up.

Usage: python name_server.py ADDRESS
"""

import socket
import sys

#: The flags of a response to a recursive query, with the code NXDOMAIN (RFC 1035, section 4.1.1).
NO_SUCH_NAME = b"\x81\x83"

if __name__ == "__main__":
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind((sys.argv[1], 53))
        while True:
            query, client = server.recvfrom(4096)
            server.sendto(query[:2] + NO_SUCH_NAME + query[4:], client)
