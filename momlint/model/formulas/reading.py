"""Reads the specifications of a topology: resolves their names to ids, checks their types, and reports errors (MOM102).

A formula refers to one of two models, and its names decide which. The path model has the variables ``src``, ``dest``,
``loc``, ``colour`` and ``topic``. The failover model has clients, with names such as ``publisher1.pub_bro2``. In this
module, an *end* is one of those clients.
"""

from __future__ import annotations

import functools
import re
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Literal, NamedTuple, TypeAlias, cast

from momlint.base.phrasing import phrase
from momlint.findings import Draft
from momlint.model.formulas.syntax import (
    BROKER_VARIABLES,
    FALSE,
    PAST,
    Binary,
    BooleanOperation,
    BrokerUp,
    ClientAttached,
    ConstantNode,
    Formula,
    FormulaError,
    Logic,
    NameNode,
    Node,
    Not,
    Same,
    SameTopic,
    SetNode,
    TemporalOperation,
    TopicMatches,
    TopicOf,
    TruthValue,
    Unary,
    Variable,
    VariableIn,
    operators,
    parse,
)
from momlint.model.formulas.systems import SpecError
from momlint.model.formulas.vocabulary import (
    NORMAL,
    FailoverClients,
    SpecVocabulary,
    ends_of,
    names_of,
    with_normal_operation,
)
from momlint.model.topology.filter_mistakes import filter_mistake
from momlint.model.topology.validation.nearest import did_you_mean

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Spec, Topology


#: The sections that declare the names a specification may use.
_NAMES = ("brokers", "topics", "failures.colours", "failures.takeover")

#: The model that a formula refers to: a message's path (overlay) or client failover (takeover).
ModelName: TypeAlias = Literal["overlay", "takeover"]
Kind: TypeAlias = Literal["broker", "colour", "topic"]

#: A client's connection to a broker. ``publisher1.pub_bro2`` has the `role` ``publisher``, the `label` ``1``, the
#: `part` ``pub`` and the `broker` ``2``.
_ATTACHED = re.compile(r"(?P<role>publisher|subscriber)(?P<label>.+)\.(?P<part>pub|sub)_bro(?P<broker>.+)", re.DOTALL)
_TOPIC = re.compile(r"(?P<role>publisher|subscriber)(?P<label>.+)\.(?P<part>pub|sub)_topic", re.DOTALL)
_STATE = re.compile(r"(?P<broker>.+)\.state", re.DOTALL)


def title(spec: Spec) -> str:
    """Return ``specification `arrives``` for a named specification, or else ``the specification``."""
    return f"specification `{spec.name}`" if spec.name else "the specification"


def read_spec(names: SpecVocabulary, text: str, logic: Logic) -> Resolved | SpecError:
    """Parse a specification and resolve its names."""
    try:
        tree = parse(text, logic)
        read = resolve(tree, names)
    except FormulaError as error:
        return SpecError(error.message, error.start, error.end)
    past = operators(read.formula) & PAST
    if read.model == "overlay" and past:
        return SpecError(phrase("past-time-operators", operators=", ".join(sorted(past))), tree.start, tree.end)
    return read


def spec_error(names: SpecVocabulary | None, text: str, logic: Logic) -> SpecError | None:
    """Return the syntax or name error in a specification, or None. Without `names`, check only the syntax."""
    if names is not None:
        read = read_spec(names, text, logic)
        return read if isinstance(read, SpecError) else None
    try:
        parse(text, logic)
    except FormulaError as error:
        return SpecError(error.message, error.start, error.end)
    return None


def can_check(topology: Topology) -> bool:
    """Return whether the topology was read completely. An unreadable part might make a specification true."""
    has_partial_topic = any(topic.incomplete for topic in topology.topics)
    has_partial_colour = any(colour.incomplete for colour in topology.colours)
    return topology.incomplete <= {"specs"} and not (has_partial_topic or has_partial_colour)


def unreadable(topology: Topology) -> Iterator[Draft]:
    """Yield one finding per specification with a syntax error or an unknown name, located at the error."""
    # If a section is unreadable, names may be missing, so check only the syntax.
    names = names_of(with_normal_operation(topology)) if topology.incomplete.isdisjoint(_NAMES) else None
    for spec in topology.specs:
        error = spec_error(names, spec.text, spec.logic)
        if error is not None:
            yield Draft(
                "MOM102",
                spec.formula_place((error.start, error.end)),
                phrase("spec-error", title=title(spec), message=error.message),
                help="use NuSMV's syntax; docs/routed/write-specifications.md lists the operators and names",
            )


class _Variable(NamedTuple):
    kind: Kind
    name: Variable


class _EndTopic(NamedTuple):
    kind: Kind
    end: int


class _Value(NamedTuple):
    node: NameNode


_Term: TypeAlias = _Variable | _EndTopic | _Value


class Resolved(NamedTuple):
    """A formula and the model it refers to."""

    formula: Formula
    model: ModelName


def resolve(tree: Node, names: SpecVocabulary) -> Resolved:
    """Resolve a syntax tree against a topology's names.

    Raises `FormulaError` for an unknown name, an invalid comparison or a mix of the two models.
    """
    return _Resolver(names).resolve(tree)


def _error(node: Node, message: str) -> FormulaError:
    return FormulaError(message, node.start, node.end)


class _Resolver:
    def __init__(self, names: SpecVocabulary) -> None:
        self.names = names
        self.brokers = {name: number for number, name in enumerate(names.brokers) if number not in names.internal}
        self.colours = {name: number for number, name in enumerate(names.colours)}
        self.topics = {topic.name: number for number, topic in enumerate(names.topics)}
        #: The first name that requires the path model, and the first that requires the failover model.
        self.walks: NameNode | None = None
        self.attaches: NameNode | None = None

    @functools.cached_property
    def ends(self) -> FailoverClients:
        return ends_of(self.names)

    @functools.cached_property
    def end_number(self) -> dict[tuple[str, str], int]:
        return {(end.role, end.label): number for number, end in enumerate(self.ends.nodes)}

    def resolve(self, tree: Node) -> Resolved:
        """Resolve a formula and choose its model. Raise `FormulaError` if the formula mixes the names of both models.

        A bridged topology has only the path model (``overlay``). Elsewhere, a formula with the names of neither model
        uses the failover model (``takeover``) if the topology has a takeover.
        """
        formula = self.condition(tree)
        if self.names.bridged:
            if (client := self.attaches) is not None:
                raise _error(client, phrase("routed-only-variable", name=client.text))
            return Resolved(formula, "overlay")
        if self.walks is not None and self.attaches is not None:
            later = max(self.walks, self.attaches, key=lambda name: name.start)
            raise _error(later, phrase("mixed-models", walks=self.walks.text, attaches=self.attaches.text))
        model: ModelName = "overlay"
        if self.attaches is not None or (self.walks is None and self.names.takeover):
            model = "takeover"
        return Resolved(formula, model)

    # Conditions

    def condition(self, node: Node) -> Formula:
        match node:
            case ConstantNode(value):
                return TruthValue(value)
            case NameNode():
                return self.named_condition(node)
            case Unary("!", operand):
                if isinstance(operand, NameNode) and self.is_value(operand):
                    raise _error(node, phrase("negated-value", operand=operand.text))
                return Not(self.condition(operand))
            case Unary(operator, operand):
                return TemporalOperation(operator, self.condition(operand))
            case Binary("=" | "!=" | "in"):
                return self.comparison(node)
            case Binary("EU" | "AU" | "U" | "V" | "S" | "T" as operator, left, right):
                return TemporalOperation(operator, self.condition(right), self.condition(left))
            case Binary(operator, left, right):
                word = "xnor" if operator == "<->" else operator
                junction = cast(Literal["&", "|", "xor", "xnor", "->"], word)
                return BooleanOperation(junction, self.condition(left), self.condition(right))
            case SetNode():
                raise _error(node, phrase("set-as-condition"))
        raise AssertionError(node)

    def is_value(self, node: Node) -> bool:
        """Return whether the node is a value rather than a condition."""
        if isinstance(node, SetNode):
            return True
        return isinstance(node, NameNode) and (node.quoted or self.boolean(node) is None)

    def named_condition(self, node: NameNode) -> Formula:
        formula = None if node.quoted else self.boolean(node)
        if formula is not None:
            return formula
        if not node.quoted and self.variable(node) is not None:
            raise _error(node, phrase("value-as-condition", name=node.text))
        self.explain_unknown_part(node)
        raise self.unknown_variable(node)

    def boolean(self, node: NameNode) -> Formula | None:
        """Resolve a name that denotes a broker's state or a client's connection. Return None for other names."""
        match = _ATTACHED.fullmatch(node.text)
        if match and match["part"] == match["role"][:3]:
            end = self.end_number.get((match["role"], match["label"]))
            broker = self.brokers.get(match["broker"])
            if end is not None and broker is not None:
                self.attaches = self.attaches or node
                return ClientAttached(end, broker)
        match = _STATE.fullmatch(node.text)
        if match:
            broker = self.state_of(match["broker"])
            if broker is not None:
                return BrokerUp(broker)
        return None

    def state_of(self, text: str) -> int | None:
        """Return the id of the broker named in ``broker1.state`` or ``london.state``, or None."""
        if text in self.brokers:
            return self.brokers[text]
        return self.brokers.get(text.removeprefix("broker")) if text.startswith("broker") else None

    def explain_unknown_part(self, node: NameNode) -> None:
        """Raise a `FormulaError` for the unknown part of a well-formed dotted name."""
        if match := _ATTACHED.fullmatch(node.text) or _TOPIC.fullmatch(node.text):
            parts = match.groupdict()
            if (parts["role"], parts["label"]) not in self.end_number:
                names = [end.name for end in self.ends.nodes if end.role == parts["role"]]
                name = parts["role"] + parts["label"]
                raise FormulaError(
                    phrase("unknown-name", what=parts["role"], name=name, hint=did_you_mean(name, names)),
                    node.start,
                    node.start + len(name),
                )
            if parts["part"] != parts["role"][:3]:
                raise _error(
                    node,
                    phrase("wrong-client-variable", role=parts["role"], prefix=parts["role"][:3], part=parts["part"]),
                )
            if "broker" in parts:
                self.no_broker(parts["broker"], node.end - len(parts["broker"]), node.end)
        if match := _STATE.fullmatch(node.text):
            text = match["broker"].removeprefix("broker") or match["broker"]
            self.no_broker(text, node.start, node.end - len(".state"))

    def unknown_variable(self, node: NameNode) -> FormulaError:
        hint = did_you_mean(node.text, self.variables())
        return _error(node, phrase("unknown-variable", name=node.text, hint=hint, known=self.known_variables()))

    def no_broker(self, text: str, start: int, end: int) -> None:
        raise FormulaError(
            phrase("unknown-spec-broker", name=text, hint=did_you_mean(text, self.names.brokers)), start, end
        )

    # Values

    def comparison(self, node: Binary) -> Formula:
        """Resolve ``=``, ``!=`` or ``in``. A test with ``in`` becomes a disjunction of equalities."""
        left, right = node.left, node.right
        negate = node.operator == "!="
        if node.operator != "in" and not (self.is_value(left) and self.is_value(right)):
            return self.compare_conditions(node)
        if node.operator != "in":
            for side in (left, right):
                if isinstance(side, SetNode):
                    raise _error(node, phrase("set-compared"))
            formula = self.equal(self.term(left), self.term(right), node)
        else:
            if not self.is_value(left) or isinstance(left, SetNode):
                raise _error(left, phrase("in-without-variable"))
            items = right.items if isinstance(right, SetNode) else (right,)
            term = self.term(left)
            formula = FALSE
            for item in items:
                equality = self.equal(term, self.term(item), node)
                if isinstance(formula, VariableIn) and isinstance(equality, VariableIn):
                    formula = VariableIn(formula.variable, formula.values | equality.values)
                else:
                    formula = equality if formula == FALSE else BooleanOperation("|", formula, equality)
        return Not(formula) if negate else formula

    def compare_conditions(self, node: Binary) -> Formula:
        """Resolve ``=`` or ``!=`` between two conditions. Raise the most specific error if one side is a value."""
        for side, other in ((node.left, node.right), (node.right, node.left)):
            if self.is_value(side):
                word = side.text if isinstance(side, NameNode) else "a set"
                if isinstance(other, Unary) and other.operator == "!" and isinstance(other.operand, NameNode):
                    self.condition(other)
                if isinstance(side, NameNode) and not side.quoted and self.variable(side) is None:
                    self.named_condition(side)
                raise _error(node, phrase("value-compared-with-condition", word=word))
            if self.is_temporal(side):
                raise _error(
                    node,
                    phrase(
                        "temporal-comparison", operator=node.operator, instead="<->" if node.operator == "=" else "xor"
                    ),
                )
        return BooleanOperation(
            "xnor" if node.operator == "=" else "xor", self.condition(node.left), self.condition(node.right)
        )

    def is_temporal(self, node: Node) -> bool:
        match node:
            case Unary(operator, operand):
                return operator != "!" or self.is_temporal(operand)
            case Binary(operator, left, right):
                return operator in ("EU", "AU", "U", "V", "S", "T") or self.is_temporal(left) or self.is_temporal(right)
        return False

    def term(self, node: Node) -> _Term:
        if isinstance(node, NameNode):
            variable = None if node.quoted else self.variable(node)
            return variable or _Value(node)
        raise _error(node, phrase("variable-expected"))

    def variable(self, node: NameNode) -> _Variable | _EndTopic | None:
        """Resolve the name of a variable, and record which model it needs. Return None for other names."""
        if node.text == "dest" and self.names.bridged:
            raise _error(node, phrase("bridged-destination"))
        if node.text in BROKER_VARIABLES:
            self.walks = self.walks or node
            return _Variable("broker", node.text)
        if node.text in ("colour", "topic"):
            if node.text == "topic" and "topic" not in self.variables():
                raise _error(node, phrase("spec-without-topics"))
            self.walks = self.walks or node
            return _Variable(cast(Kind, node.text), cast(Variable, node.text))
        match = _TOPIC.fullmatch(node.text)
        if match and match["part"] == match["role"][:3]:
            end = self.end_number.get((match["role"], match["label"]))
            if end is not None:
                self.attaches = self.attaches or node
                return _EndTopic("topic", end)
        return None

    def equal(self, left: _Term, right: _Term, node: Binary) -> Formula:
        """Resolve the equality of two terms. At least one of them must be a variable."""
        if isinstance(left, _Value):
            left, right = right, left
        if isinstance(left, _Value):
            for side in (left.node, cast(_Value, right).node):
                if not side.quoted:
                    self.explain_unknown_part(side)
            first = min(left.node, cast(_Value, right).node, key=lambda name: name.start)
            raise self.unknown_variable(first)
        if isinstance(right, _Value):
            if isinstance(left, _EndTopic):
                return TopicOf(left.end, frozenset({self.value("topic", right.node, self.ends.topics)}))
            if left.kind == "topic" and self.names.bridged:
                if not right.node.text:
                    raise _error(right.node, phrase("empty-spec-filter"))
                if mistake := filter_mistake(right.node.text, self.names.syntax):
                    raise _error(right.node, mistake.message)
                return TopicMatches(right.node.text)
            if left.kind == "colour":
                return self.in_colour(right.node, node)
            table = tuple(self.brokers if left.kind == "broker" else self.topics)
            return VariableIn(left.name, frozenset({self.value(left.kind, right.node, table)}))
        if left.kind != right.kind:
            raise _error(node, phrase("kinds-compared", kind=left.kind, other_kind=right.kind))
        if isinstance(left, _EndTopic) and isinstance(right, _EndTopic):
            return SameTopic(left.end, right.end)
        if isinstance(left, _Variable) and isinstance(right, _Variable):
            return TruthValue(value=True) if left == right else Same(left.name, right.name)
        raise _error(node, phrase("mixed-topic-models"))

    def in_colour(self, node: NameNode, comparison: Binary) -> Formula:
        """Return the condition that `colour` has a value."""
        intact = self.names.intact
        if node.text == NORMAL and (NORMAL not in self.colours or self.colours[NORMAL] in intact):
            return VariableIn("colour", intact) if self.colours else TruthValue(value=True)
        if not self.colours:
            raise _error(comparison, phrase("spec-without-colours"))
        return VariableIn("colour", frozenset({self.value("colour", node, tuple(self.colours))}))

    def value(self, kind: Kind, node: NameNode, table: Sequence[str]) -> int:
        """Return the id of a broker, colour or topic. `table` lists the valid names."""
        if kind == "broker":
            number = self.brokers.get(node.text)
        elif kind == "colour":
            number = self.colours.get(node.text)
        else:
            number = table.index(node.text) if node.text in table else None
        if number is None:
            if not node.quoted:
                self.explain_unknown_part(node)
            raise _error(
                node, phrase("unknown-spec-value", kind=kind, name=node.text, hint=did_you_mean(node.text, table))
            )
        return number

    # Error text

    def variables(self) -> list[str]:
        names: list[str] = ["src", "loc"] if self.names.bridged else list(BROKER_VARIABLES)
        if self.colours:
            names.append("colour")
        if self.topics or self.names.bridged:
            names.append("topic")
        return names

    def known_variables(self) -> str:
        *others, last = [f"`{name}`" for name in self.variables()]
        return phrase("known-variables", some=", ".join(others), last=last)
