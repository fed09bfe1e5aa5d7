"""Tests the specification parser: precedence, error messages and error offsets."""

from __future__ import annotations

import random
from typing import Literal

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from momlint.model.formulas.syntax import (
    MAX_DEPTH,
    MAX_HEIGHT,
    Binary,
    ConstantNode,
    FormulaError,
    NameNode,
    Node,
    SetNode,
    Unary,
    parse,
)
from momlint.model.formulas.systems import SpecError
from momlint.model.formulas.vocabulary import SpecVocabulary, TopicEnds
from momlint.model.topology.takeover import FailoverTargets
from momlint.prove.routed.specifications.checking import decide_spec
from tests.prove.routed.engines.lark_grammar import NoFormulaError, parse_by_grammar
from tests.prove.routed.engines.temporal import CTL_UNARY, LTL_FUTURE, LTL_PAST, Tree, random_tree, text
from tests.support.budget import SCALE
from tests.support.strategies import F, make_overlay

Logic = Literal["ctl", "ltl"]


def shape(node: Node) -> str:
    """Format a syntax tree with full brackets."""
    match node:
        case NameNode(content, quoted):
            return f'"{content}"' if quoted else content
        case ConstantNode(value):
            return str(value).upper()
        case SetNode(items):
            return "{" + ", ".join(map(shape, items)) + "}"
        case Unary(operator, operand):
            return f"({operator} {shape(operand)})"
        case Binary(operator, left, right):
            return f"({shape(left)} {operator} {shape(right)})"


@pytest.mark.parametrize(
    ("logic", "content", "means"),
    [
        # As NuSMV 2.5.4 prints them back.
        ("ctl", "AF p & q", "((AF p) & q)"),
        ("ctl", "AF p -> q", "((AF p) -> q)"),
        ("ctl", "p -> q -> r", "(p -> (q -> r))"),
        ("ctl", "p <-> q <-> r", "((p <-> q) <-> r)"),
        ("ctl", "p <-> q -> r", "((p <-> q) -> r)"),
        ("ctl", "p -> q <-> r", "(p -> (q <-> r))"),
        ("ctl", "p | q xor r", "((p | q) xor r)"),
        ("ctl", "p xnor q | r", "((p xnor q) | r)"),
        ("ctl", "p | q & r", "(p | (q & r))"),
        ("ctl", "!p & q", "((! p) & q)"),
        ("ctl", "!AF p", "(! (AF p))"),
        ("ctl", "AF !p", "(AF (! p))"),
        ("ctl", "AF AG p = q", "(AF (AG (p = q)))"),
        ("ctl", "p != q = r", "((p != q) = r)"),
        ("ctl", "p & q = r", "(p & (q = r))"),
        ("ctl", "E [ a = 1 U a = 2 ] | AX a = b", "(((a = 1) EU (a = 2)) | (AX (a = b)))"),
        ("ctl", "a in {1, 2} union {3}", "(a in {1, 2, 3})"),
        ("ctl", "a in {b, c} = p", "((a in {b, c}) = p)"),
        ("ctl", "a in 1", "(a in 1)"),
        ("ltl", "G p -> q", "((G p) -> q)"),
        ("ltl", "p U q U r", "((p U q) U r)"),
        ("ltl", "p U q & r", "((p U q) & r)"),
        ("ltl", "p & q U r", "(p & (q U r))"),
        ("ltl", "!p U q", "((! p) U q)"),
        ("ltl", "X p U q", "((X p) U q)"),
        ("ltl", "p S q U r", "((p S q) U r)"),
        ("ltl", "G Y !p & q", "((G (Y (! p))) & q)"),
        ("ltl", "p -> F q <-> r", "(p -> ((F q) <-> r))"),
        # Extensions: names that NuSMV cannot read.
        ("ctl", 'loc = "eu west"', '(loc = "eu west")'),
        ("ctl", "loc = 'it is'", '(loc = "it is")'),
        ("ctl", "loc=eu-1->loc=2", "((loc = eu-1) -> (loc = 2))"),
        ("ctl", "loc = mqtt.example.org", "(loc = mqtt.example.org)"),
        ("ctl", "loc = A & src = E", "((loc = A) & (src = E))"),
        ("ctl", "loc = 010", "(loc = 010)"),
        ("ctl", "loc = Zürich -- a comment\n& TRUE", "((loc = Zürich) & TRUE)"),
    ],
)
def test_precedence(logic: Logic, content: str, means: str) -> None:
    assert shape(parse(content, logic)) == means


ATOMS = (
    "p",
    "loc = 2",
    "loc in {1, 2}",
    "a != b",
    "TRUE",
    "x in {1} union {2, 3}",
    '"in" = p',
    "a.b-c",
    "(p)",
    "(a) = b",
)
PIECES = (
    "", " ", "(", ")", "!", " U ", "U", " S ", " V", " T ", " E ", " E [", " A [", " AF ", " X ", "->", "<->", "-",
    "--", "\n", " in ", "in", " union ", " xor ", " xnor", "]", "{}", "{", "}", ",", "=", "!=", "&", "|", "'", '"', "x",
    "TRUE", ";", "==",
)  # fmt: skip


def parse_both(content: str, logic: Logic) -> Node | None:
    """Assert that the parser and the grammar agree. Return the tree, or None if both reject the text."""
    try:
        expected = parse_by_grammar(content, logic)
    except NoFormulaError:
        with pytest.raises(FormulaError) as refused:
            parse(content, logic)
        assert 0 <= refused.value.start < refused.value.end <= len(content) + 1
        return None
    assert parse(content, logic) == expected
    return expected


@pytest.mark.slow
@given(st.integers(0, 2**32))
@settings(max_examples=400 * SCALE, deadline=None)
def test_parser_and_grammar_agree(seed: int) -> None:
    """Both give the same tree and offsets, or both reject the text. Half of the inputs are corrupted."""
    rng = random.Random(seed)
    logic: Logic = rng.choice(("ctl", "ltl"))
    unary, binary = (CTL_UNARY, ("EU", "AU")) if logic == "ctl" else ((*LTL_FUTURE, *LTL_PAST), ("U", "V", "S", "T"))
    content = text(random_tree(rng, lambda rng: rng.choice(ATOMS), rng.randint(1, 5), unary=unary, binary=binary), rng)
    damages = rng.choice((0, 0, 1, 2))
    for _ in range(damages):
        at = rng.randrange(len(content) + 1)
        content = content[:at] + rng.choice(PIECES) + content[at + rng.randint(0, 2) :]
    assert parse_both(content, logic) is not None or damages


WORDS = (
    "p", "q", "1", "'x'", "TRUE", "(", ")", "!", "[", "]", "{", "}", ",", "=", "!=", "in", "union", "xor", "xnor", "&",
    "|", "->", "<->", "U", "V", "S", "T", "E", "A", "AF", "EX", "X", "G", "Y",
)  # fmt: skip


@pytest.mark.slow
@given(st.lists(st.sampled_from(WORDS), max_size=9), st.sampled_from(["ctl", "ltl"]))
@settings(max_examples=200 * SCALE, deadline=None)
def test_parser_and_grammar_agree_on_any_words(content: list[str], logic: Logic) -> None:
    parse_both(" ".join(content), logic)


@pytest.mark.parametrize(
    ("logic", "content", "means"),
    [
        ("ctl", "x = A", "(x = A)"),
        ("ctl", "U", "U"),
        ("ctl", "x = !AF", "(x = (! AF))"),
        ("ctl", "{AF, EX} = x", "({AF, EX} = x)"),
        ("ctl", "in in {in}", "(in in {in})"),
        ("ctl", "!!AF p = q", "(! (! (AF (p = q))))"),
        ("ltl", "U U U", "(U U U)"),
        ("ltl", "x = E", "(x = E)"),
        ("ltl", "E = 1", "(E = 1)"),
    ],
)
def test_keywords_as_names(logic: Logic, content: str, means: str) -> None:
    found = parse_both(content, logic)
    assert found is not None
    assert shape(found) == means


@pytest.mark.parametrize(
    ("logic", "content"),
    [
        ("ltl", "p Uq"),
        ("ctl", "p inq"),
        ("ctl", "p = AF q"),
        ("ctl", "E [ p U q ] = r"),
        ("ctl", "p = E [ q U r ]"),
        ("ctl", "E = 1"),
        ("ctl", "E [ p U q U r ]"),
        ("ctl", "{p,}"),
        ("ctl", "{p = q}"),
        ("ctl", "()"),
        ("ctl", "p & != q"),
        ("ltl", "S = 1 S"),
    ],
)
def test_invalid_formulas_are_rejected(logic: Logic, content: str) -> None:
    assert parse_both(content, logic) is None


def _tall(count: int) -> list[str]:
    """Build formulas with `count` nested operators."""
    return [" & ".join(["p"] * (count + 1)), "p -> " * count + "p", "AF " * count + "p", "!" * count + "p"]


@pytest.mark.parametrize("content", ["(" * MAX_DEPTH + "p" + ")" * MAX_DEPTH, *_tall(MAX_HEIGHT - 2)])
def test_maximum_nesting_is_accepted(content: str) -> None:
    assert parse_both(content, "ctl") is not None


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ("(" * (MAX_DEPTH + 1) + "p" + ")" * (MAX_DEPTH + 1), "deeper than 100 brackets"),
        *((content, "deeper than 300 operators") for content in _tall(MAX_HEIGHT - 1)),
    ],
)
def test_deeper_or_taller_is_refused(content: str, message: str) -> None:
    assert parse_both(content, "ctl") is None
    with pytest.raises(FormulaError, match=message):
        parse(content, "ctl")


@given(st.integers(0, 2**32))
@settings(max_examples=30 * SCALE, deadline=None)
def test_printed_formula_parses_back(seed: int) -> None:
    """A formula printed with NuSMV's precedence parses to the original tree."""
    rng = random.Random(seed)
    logic: Logic = rng.choice(("ctl", "ltl"))
    tree = random_tree(
        rng,
        lambda r: r.choice(("loc = 1", "src != b", "dest in {1, 2}")),
        5,
        unary=CTL_UNARY if logic == "ctl" else (*LTL_FUTURE, *LTL_PAST),
        binary=("EU", "AU") if logic == "ctl" else ("U", "V", "S", "T"),
    )

    def plain(subtree: Tree) -> str:
        operator, *parts = subtree
        if operator == "atom":
            return f"({parts[0]})"
        inner = [plain(part) for part in parts]
        return f"({operator} {inner[0]})" if len(inner) == 1 else f"({inner[0]} {operator} {inner[1]})"

    assert shape(parse(text(tree, rng), logic)) == plain(tree)


OVERLAY = make_overlay(3, [(0, 1), (1, 2)], colours=[F(), F(links=[0])])
NAMES = SpecVocabulary(
    ("1", "2", "mqtt.eu"),
    ("calm", "cut"),
    (TopicEnds("weather", (0,), (1, 2)),),
    {0: FailoverTargets.shared(1)},
)


@pytest.mark.parametrize(
    ("logic", "content", "place", "message"),
    [
        ("ctl", "loc =", "$", "the formula ends too soon; expected a formula"),
        ("ctl", "", "$", "the formula ends too soon; expected a formula"),
        ("ctl", "(loc = 1", "$", "the formula ends too soon; expected `)`"),
        ("ctl", "loc = 1 )", ")", "`)` is not allowed here; expected the end"),
        ("ctl", "A [ loc = 1 ]", "]", "`]` is not allowed here"),
        ("ctl", "A [ loc = 1 ]", "]", "expected `U`"),
        ("ctl", "E loc = 1", "loc", "`loc` is not allowed here; expected `[`"),
        ("ctl", "loc in {1, }", "}", "`}` is not allowed here; expected a name"),
        ("ctl", "loc in {1 2}", "2", "`2` is not allowed here; expected an operator, `,` or `}`"),
        ("ctl", "loc = 1 loc = 2", "loc", "`loc` is not allowed here; expected an operator or the end"),
        ("ctl", "loc = 1 & & loc = 2", "&", "`&` is not allowed here; expected a formula"),
        ("ctl", "loc == 1", "==", "`==` is written `=` here"),
        ("ctl", "loc = 1 && loc = 2", "&&", "`&&` is written `&` here"),
        ("ctl", "loc = 1 || loc = 2", "||", "`||` is written `|` here"),
        ("ctl", "loc = 1 => loc = 2", "=>", "`=>` is written `->` here"),
        ("ctl", "not loc = 1", "not", "`not` is written `!` here"),
        ("ctl", "loc = 1 and loc = 2", "and", "`and` is written `&` here"),
        ("ctl", "loc < 2", "<", "names have no order, so there is no `<`; write `in {…}`"),
        ("ctl", "loc = 1;", ";", "a specification must not end with `;`"),
        ("ctl", "loc = 'x", "'", "this quotation mark is not closed"),
        ("ctl", "G loc = 1", "G", "`G` is an operator of LTL, and this specification is in CTL"),
        ("ctl", "F (loc = 1)", "F", "`F` is an operator of LTL, and this specification is in CTL"),
        ("ltl", "AG loc = 1", "AG", "`AG` is an operator of CTL, and this specification is in LTL"),
        ("ltl", "AG (loc = 1)", "AG", "`AG` is an operator of CTL, and this specification is in LTL"),
        ("ctl", "src = 1 -> AF (loc = 7)", "7", "unknown broker `7`"),
        ("ctl", "loc = mqtt.ue", "mqtt.ue", "unknown broker `mqtt.ue`; did you mean `mqtt.eu`?"),
        ("ctl", "loc in {1, 9, 2}", "9", "unknown broker `9`"),
        ("ctl", "colour = clam", "clam", "unknown colour `clam`; did you mean `calm`?"),
        ("ctl", "topic = wether", "wether", "unknown topic `wether`; did you mean `weather`?"),
        ("ctl", "lock = 1", "lock", "unknown variable `lock`; did you mean `loc`?"),
        ("ctl", "lock", "lock", "unknown variable `lock`; did you mean `loc`?"),
        ("ctl", "1 = 2", "1", "unknown variable `1`"),
        ("ctl", "loc", "loc", "`loc` is not a condition; compare it with a value: `loc = …`"),
        ("ctl", "!loc = 1", "!loc", "`!` needs a condition, but `loc` is a value"),
        ("ctl", "loc = colour", "loc = colour", "a broker is compared with a colour here"),
        ("ctl", "loc = {1, 2}", "loc = {1, 2}", "a set is compared with `in`: `loc in {…}`"),
        ("ctl", "loc = TRUE", "loc = TRUE", "`loc` is a value and cannot be compared with a condition"),
        ("ctl", "(AF loc = 1) = (AG loc = 2)", "(AF loc = 1) = (AG loc = 2)", "between temporal formulas write `<->`"),
        ("ctl", "broker9.state", "broker9", "unknown broker `9`"),
        ("ctl", "AG publisher2.pub_bro1", "publisher2", "there is no publisher `publisher2`"),
        ("ctl", "AG publisher1.pub_bro9", "9", "unknown broker `9`"),
        ("ctl", "AG publisher1.sub_bro1", "publisher1.sub_bro1", "a publisher has `pub_…`, not `sub_…`"),
        ("ctl", "loc = 1 & publisher1.pub_bro2", "publisher1.pub_bro2", "a specification can use only one model"),
        (
            "ltl",
            "G (loc = 1 -> O src = 1)",
            "G (loc = 1 -> O src = 1)",
            "past-time operators (O) apply only to failover specifications",
        ),
    ],
)
def test_error_messages_and_offsets(logic: Logic, content: str, place: str, message: str) -> None:
    answer = decide_spec(OVERLAY, NAMES, content, logic)
    assert isinstance(answer, SpecError)
    assert message in answer.message
    if place == "$":
        assert answer.start == len(content.rstrip())
    else:
        assert content[answer.start : answer.end] == place


def test_no_colours_no_topics() -> None:
    bare = SpecVocabulary(("1", "2", "3"))
    for content, message in (("colour = 1", "declares no failure scenarios"), ("topic = x", "declares no topics")):
        answer = decide_spec(OVERLAY, bare, content, "ctl")
        assert isinstance(answer, SpecError)
        assert message in answer.message


def test_a_quoted_name_is_a_value() -> None:
    """A broker may have the same name as a variable."""
    names = SpecVocabulary(("loc", "2", "3"))
    answer = decide_spec(OVERLAY, names, "src = 'loc' & dest = 2 -> AF loc = 2", "ctl")
    assert not isinstance(answer, SpecError)
    answer = decide_spec(OVERLAY, names, "loc = loc", "ctl")
    assert type(answer).__name__ == "SpecTrue"


@pytest.mark.slow
@pytest.mark.parametrize(
    "content",
    ["(" * 5000 + "TRUE" + ")" * 5000, "!" * 20_000 + "TRUE", "AF " * 5000 + "TRUE", "TRUE -> " * 5000 + "TRUE",
     "TRUE & " * 5000 + "TRUE", "loc in " * 3000 + "1", "loc in {" + "1, " * 50_000 + "2}"],
)  # fmt: skip
@pytest.mark.sample(3)
def test_huge_formulas_do_not_crash(content: str) -> None:
    decide_spec(OVERLAY, NAMES, content, "ctl")


@given(
    st.text(alphabet="AEFGXU[](){}=!<>-&|, \n\"'loc123._src#;é" + "\N{SNOWMAN}", max_size=60),
    st.sampled_from(["ctl", "ltl"]),
)
@settings(max_examples=30 * SCALE, deadline=None)
def test_arbitrary_text_does_not_crash(content: str, logic: Logic) -> None:
    answer = decide_spec(OVERLAY, NAMES, content, logic)
    if isinstance(answer, SpecError):
        assert 0 <= answer.start < answer.end <= len(content) + 1
