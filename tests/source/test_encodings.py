"""Tests encodings, undecodable bytes and characters that YAML forbids."""

from __future__ import annotations

import pytest

from momlint.source.decoding import as_utf8, is_utf16_or_utf32
from momlint.source.patching import Patches, Unpatchable
from tests.source.reading import at, child, only_problem, plain, read, root_of

TEXT = "größe: 1\r\n😀: [a]\r\n"
WIDE_ENCODINGS = ["utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be"]


@pytest.mark.parametrize(
    "encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32", "utf-32-le", "utf-32-be"]
)
@pytest.mark.parametrize("mark", ["", "\ufeff"])
def test_unicode_encodings(encoding: str, mark: str) -> None:
    if mark and encoding in {"utf-8-sig", "utf-16", "utf-32"}:
        mark = ""  # these codecs add a byte order mark
    root = root_of((mark + TEXT).encode(encoding))
    assert plain(root) == [("größe", 1), ("😀", ["a"])]
    assert at(child(root, "😀", 0).span) == "2:5-2:6"


@pytest.mark.parametrize(
    ("data", "span", "message"),
    [
        (
            b"a: 1\nn\xc3\xa4me: Z\xfcrich\n",
            "2:8-2:9",
            "the bytes here are not valid UTF-8",
        ),
        (b"\xff\n", "1:1-1:2", "the bytes here are not valid UTF-8"),
        (b"a: \xe2\x82", "1:4-1:5", "the bytes here are not valid UTF-8"),
        (
            b"a: \xed\xa0\x80\n",
            "1:4-1:5",
            "the bytes here are not valid UTF-8; 2 more byte sequences are also invalid",
        ),
        (
            b"\xef\xbb\xbfa: \x81 # \xef\xbf\xbd\r\nb: \x81",
            "1:4-1:5",
            "the bytes here are not valid UTF-8; one more byte sequence is also invalid",
        ),
        ("a: b".encode("utf-16") + b"c", "1:5-1:6", "the bytes here are not valid UTF-16"),
        (b"\xfe\xff\x00a\xd8\x00\x00b", "1:2-1:3", "the bytes here are not valid UTF-16"),
    ],
)
def test_bytes_that_do_not_decode(data: bytes, span: str, message: str) -> None:
    source = read(data)
    (problem,) = source.problems
    assert (problem.code, at(problem.span), problem.message) == ("MOM101", span, message)
    assert problem.help == "save the file as UTF-8"
    assert len(source.documents) == 1


@pytest.mark.parametrize(
    ("text", "span", "message"),
    [
        ("a: x\x00y\n", "1:5-1:6", "the NUL character (U+0000) is not allowed in a YAML file"),
        ("a: 1\n# \x1b[0m\n", "2:3-2:4", "the escape character (U+001B) is not allowed in a YAML file"),
        (
            "ä: \x9f\nb: \x0c\n",
            "1:4-1:5",
            "the control character U+009F is not allowed in a YAML file, and there is one more",
        ),
        (
            "a: '\x07\x07\x07'\n",
            "1:5-1:6",
            "the control character U+0007 is not allowed in a YAML file, and there are 2 more such characters",
        ),
        ("a: \uffff\n", "1:4-1:5", "the control character U+FFFF is not allowed in a YAML file"),
        ("a: 1\x7f\n", "1:5-1:6", "the delete character (U+007F) is not allowed in a YAML file"),
    ],
)
def test_characters_that_yaml_forbids(text: str, span: str, message: str) -> None:
    source = read(text)
    (problem,) = source.problems
    assert (problem.code, at(problem.span), problem.message) == ("MOM101", span, message)
    assert len(source.documents) == 1


def test_escapes_and_private_characters_are_allowed() -> None:
    assert plain(root_of('a: "\\0\\e\\x85"\nb: \ue000\U0010ffff\n')) == [("a", "\0\x1b\x85"), ("b", "\ue000\U0010ffff")]


@pytest.mark.parametrize(
    "data", [b"\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR", b"\x7fELF\x02\x01\x01\x00\xff\xfe", b"a\x00\xd8"]
)
def test_binary_files_are_rejected(data: bytes) -> None:
    problem = only_problem(data)
    assert problem.code == "MOM101"
    assert problem.message.startswith("this is not a text file")
    assert read(data).documents == []


@pytest.mark.parametrize("encoding", ["utf-8", *WIDE_ENCODINGS])
@pytest.mark.parametrize("mark", ["", "\ufeff"], ids=["plain", "marked"])
def test_a_keyword_search_gets_utf8(encoding: str, mark: str) -> None:
    text = "#" + "\U0001f4e8" * 2000 + "\nlistener 1883\n"
    data = (mark + text).encode(encoding)
    assert as_utf8(data) == text.encode()
    assert is_utf16_or_utf32(data) == (encoding != "utf-8")


def test_utf16_may_start_without_a_zero_byte() -> None:
    data = "名前: a\n".encode("utf-16")
    assert is_utf16_or_utf32(data)
    assert as_utf8(data) == "名前: a\n".encode()


@pytest.mark.parametrize("encoding", ["utf-8", *WIDE_ENCODINGS])
def test_a_damaged_file_is_still_found_and_reported(encoding: str) -> None:
    data = ("momlint: 1\n# " + "\ud800x" * 3000).encode(encoding, "surrogatepass")
    assert as_utf8(data).startswith(b"momlint: 1\n")
    assert [problem.code for problem in read(data).problems] == ["MOM101"]


@pytest.mark.parametrize("encoding", ["latin-1", "utf-16", "utf-32", *WIDE_ENCODINGS])
def test_a_fix_refuses_a_file_that_it_could_not_write_back(encoding: str) -> None:
    with pytest.raises(Unpatchable, match="only UTF-8"):
        Patches("name: Zürich\n".encode(encoding))
