"""Compares passwords with published test vectors, and refuses hashes that would take too long."""

import pytest

from momlint.model.network.users import BcryptHash, Credentials, Pbkdf2Hash, PlainPassword, SaltedHash

#: From the test vectors of crypt_blowfish.
BCRYPT = "$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW"
#: The SHA-256 of `abc`, from FIPS 180.
SHA256 = bytes.fromhex("ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad")
#: From RFC 6070.
PBKDF2 = bytes.fromhex("ea6c014dc72d6f8ccd1ed92ace1d41f0d8de8957")


@pytest.mark.parametrize(
    ("stored", "password"),
    [
        (PlainPassword("example-only"), "example-only"),
        (SaltedHash("sha256", SHA256, prefix=b"a"), "bc"),
        (SaltedHash("sha256", SHA256, suffix=b"c"), "ab"),
        (Pbkdf2Hash("sha1", PBKDF2, b"salt", 2), "password"),
        (BcryptHash(BCRYPT), "U*U"),
    ],
    ids=["plain", "prefix", "suffix", "pbkdf2", "bcrypt"],
)
def test_only_the_right_password_matches(stored, password):
    assert stored.matches(password) is True
    assert stored.matches(password + "\udcffé") is False


@pytest.mark.parametrize(
    "stored",
    [
        BcryptHash(BCRYPT.replace("$05$", "$31$")),
        BcryptHash("$2a$05$short"),
        BcryptHash("$2a$xx$"),
        Pbkdf2Hash("sha512", PBKDF2, b"salt", 10**9),
        Pbkdf2Hash("sha512", PBKDF2, b"salt", 0),
        Pbkdf2Hash("sha512", b"", b"salt", 2),
    ],
    ids=["costly-bcrypt", "short-bcrypt", "invalid-cost", "costly-pbkdf2", "no-iterations", "no-digest"],
)
def test_an_invalid_or_costly_hash_is_not_compared(stored):
    assert stored.matches("U*U") is None


def test_a_printed_record_shows_no_secret():
    assert "example-only" not in repr([PlainPassword("example-only"), Credentials("example-only", "example-only")])
    assert BCRYPT not in repr(BcryptHash(BCRYPT))
