"""The passwords that differ in each run of Helm."""

from base64 import b64decode, b64encode

from momlint.readers.formats.helm.private_copy import without_generated_passwords
from momlint.readers.products.container_files import is_stand_in

ENTRY = b'  client-passwords: "%b"\n' % b64encode(b"leEDgf3VnS,5klwQarYAN")


def test_each_generated_password_becomes_a_stand_in():
    encoded = without_generated_passwords(ENTRY, [b"users: [a, b]"]).split(b'"')[1]
    assert [*map(is_stand_in, b64decode(encoded).decode().split(","))] == [True, True]


def test_a_stated_password_stays():
    assert without_generated_passwords(ENTRY, [b"passwords: [leEDgf3VnS, 5klwQarYAN]"]) == ENTRY
    assert without_generated_passwords(ENTRY, [ENTRY]) == ENTRY
