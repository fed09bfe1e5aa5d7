"""The user that `verify_and_map` gives a certificate. The order follows `checkClientTLSCertSubject` of nats-server."""

import pytest

from momlint.readers.products.certificates import CertificateName, name_of_file
from momlint.readers.products.nats.certificate_users import mapped_user

READ = CertificateName("shop", "CN=shop,O=Example", ("shop.example.net",), ("shop@example.net",))


@pytest.mark.parametrize(
    ("name", "users", "expected"),
    [
        (READ, ["CN=shop,O=Example", "shop.example.net", "shop@example.net"], "shop@example.net"),
        (READ, ["CN=shop,O=Example", "shop.example.net"], "shop.example.net"),
        (READ, ["O=Example, CN=shop"], "O=Example, CN=shop"),
        (READ, ["shop", "CN=shop"], "CN=shop,O=Example"),
        (READ, ["spiffe://example.net/shop"], None),
        (name_of_file("/keys/shop.crt"), ["shop", "depot"], "shop"),
        (name_of_file("/keys/shop.crt"), ["CN=shop,O=Example", "CN=depot,O=Example"], "CN=shop,O=Example"),
        (name_of_file("/keys/shop.crt"), ["CN=depot"], "CN=shop"),
        (name_of_file("/keys/shop.crt"), ["shop@example.net"], None),
        (name_of_file("/keys/shop.crt"), ["${USER}"], None),
        (name_of_file("/keys/leaf-cert.pem"), ["CN=depot"], None),
        (name_of_file("/keys/tls.crt"), ["CN=depot"], None),
    ],
)
def test_the_user_of_a_certificate(name, users, expected):
    assert mapped_user(name, users) == expected
