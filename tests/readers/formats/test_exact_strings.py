"""The exact form of a string keeps what its kind of string remembers."""

from momlint.readers.formats.strings import LocatedString, encoding_of
from momlint.source.decoding import Text
from momlint.source.values import PackagingFile, Scalar


def test_an_encoded_string_keeps_its_decoded_value():
    source = PackagingFile("main.tf", Text(""), ".")
    text = LocatedString([Scalar('["${env}"]', source)], "env").with_exact('["${lower(env)}"]')
    form = encoding_of(text, ["value"]).exact_form()
    assert (form, form.written, form.decoded) == ('["${lower(env)}"]', '["${env}"]', ["value"])
