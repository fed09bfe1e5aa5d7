"""Evaluates CloudFormation's parameters, conditions and intrinsic functions.

A value that is unknown before deployment becomes a placeholder, such as ``${Stage}``. A *guard* is the condition under
which a resource or a value exists (see `momlint.readers.formats.conditions`). `StackConditions` converts the conditions
of a template to guards, so that unknown ones can be compared. `with_sam_sections` applies the parts of the SAM
transform that lie outside the properties of a resource.

Throughout the module, `at` is the text in the template where a result or an error is located.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import reduce
from typing import NamedTuple, TypeAlias

from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.conditions import Guard, both, digest, either, equals, implies, is_possible, opposite
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.resources import Attribute, Attributes, Resource, text_of
from momlint.readers.formats.stack_outputs import ExchangeKey, Provided, ValueExchange
from momlint.readers.formats.strings import (
    Derived,
    LocatedString,
    concatenate,
    derived,
    inserted,
    placeholder,
    separated,
)
from momlint.source.values import (
    YAML_BOOLEANS,
    Invalid,
    Scalar,
    Slicer,
    Table,
    Value,
    mapping_of,
    overlaid,
    table_of,
    text_at,
    walk,
)

#: Limits of one template. A step evaluates one value, or produces one piece of a string.
MAX_STEPS = 1_000_000
MAX_DEPTH = 64

#: The pseudo parameters whose value differs between a stack and its nested stacks.
_OWN_PSEUDO_PARAMETERS = ("AWS::StackName", "AWS::StackId")
#: A dynamic reference to an SSM parameter, with an optional version.
_DYNAMIC_REFERENCE = re.compile(r"\{\{resolve:ssm:((?:\$\{[^{}]*\}|[^{}:])++)(?::[0-9]+)?\}\}")

#: The entries of a table are not yet evaluated. An unknown value of any type is a placeholder.
Result: TypeAlias = LocatedString | list["Result"] | Table | None

_SERVERLESS = "AWS::Serverless::"
_ATTRIBUTES = ("Connectors", "IgnoreGlobals")


class ParentStack(NamedTuple):
    """The `parent` of a nested stack, and the logical id of the resource that creates it there."""

    parent: TemplateStack
    name: str


class TemplateStack:
    """A template with the parameter values of ``--var``. Methods raise `Invalid` for a malformed function.

    The defaults of the `overridden` parameters do not count. The addresses and placeholders of a nested stack start
    with its `prefix`, such as ``Orders.``.
    """

    def __init__(
        self,
        template: Table,
        variables: Mapping[str, str],
        products: Products,
        overridden: Collection[str] = (),
        caller: ParentStack | None = None,
    ) -> None:
        self._overridden, self._caller = overridden, caller
        self.template, self.variables, self.products = with_sam_sections(template), variables, products
        self.prefix: str = f"{caller.parent.prefix}{caller.name}." if caller else ""
        #: The name under which the stack is deployed, if it is known.
        self.name = ""
        #: What the tool that has built the template has assumed, as in `ResourceSet.assumptions`.
        self.assumptions: tuple[str, ...] = ()
        #: The region of its resources, if another file states it. Conditions on the region stay unknown.
        self.region = ""
        #: By parameter, the name of the SSM parameter that another file passes.
        self.ssm_names: Mapping[str, str] = {}
        #: The nested stacks whose template is known, by logical id.
        self.children: dict[str, TemplateStack] = {}
        self._tree: _Tree = caller.parent._tree if caller else _Tree()
        self._conditions = StackConditions(self.template, self._unconditional, self.prefix)
        self.exchange = self._tree.exchange
        self.exchange.provides.append(self._provided)
        #: The text that has gone into the attributes of generic resources.
        self.used: list[Scalar] = []
        self._steps = 0

    def evaluate(self, value: Value) -> Result:
        """Evaluate a value. ``Fn::Base64`` returns its argument, so that it keeps its locations."""
        self._steps += 1
        if isinstance(value, Scalar):
            return self._with_dynamic_references(LocatedString([_canonical(value)]), value)
        if isinstance(value, list):
            return [result for item in value if (result := self.evaluate(item)) is not None or item is None]
        name = next(iter(value)) if value and len(value) == 1 else ""
        if value is None or not (name in ("Ref", "Condition") or name.startswith("Fn::")):
            return value
        at, argument = value.at[name], value[name]
        if self._tree.depth >= MAX_DEPTH:
            raise Invalid(at, phrase("functions-too-deep", limit=MAX_DEPTH))
        self._tree.depth += 1
        try:
            result = self._function(at, argument if isinstance(argument, list) else [argument])
        finally:
            self._tree.depth -= 1
        if isinstance(result, LocatedString):
            result = self._with_dynamic_references(result, at)
        self.spend(len(result.pieces) + len(result) // 100 if isinstance(result, LocatedString) else 0, at)
        return result

    def string(self, value: Value, at: Scalar) -> LocatedString:
        """Evaluate a value that must be a string. A missing value is empty."""
        return text_of(self.evaluate(value), at)

    def condition(self, name: Scalar) -> LocatedString:
        """Evaluate a named condition to ``true``, ``false`` or a placeholder."""
        truth = self.string(self.template.table("Conditions").get(name.value), name)
        return truth or self._unknown(name.value, name, self.prefix)

    def resource(self, name: str) -> Resource:
        """Return a generic resource with the guard of its condition, which its attributes assume."""
        resources = self.template.table("Resources")
        entry = resources.table(name)
        guard = self._guard_of(entry)
        with self._assuming(guard):
            attributes = self._attributes(entry.table("Properties"))
        return Resource(entry.string("Type"), self.prefix + name, resources.at[name], attributes, guard=guard)

    def spend(self, steps: int, at: Scalar) -> None:
        """Count evaluation steps. Raise `Invalid` beyond the limit."""
        self._steps += steps
        if self._steps > MAX_STEPS:
            raise Invalid(at, phrase("evaluation-step-limit", limit=MAX_STEPS))

    def _guard_of(self, entry: Table) -> Guard:
        """Return the guard under which a resource or output exists. Its stack must exist too."""
        condition = entry.scalar("Condition")
        guard = True if condition is None else self._conditions.named(condition)
        if self._caller is None:
            return guard
        parent, name = self._caller
        return both(guard, parent._guard_of(parent.template.table("Resources").table(name)))

    @contextmanager
    def _assuming(self, guard: Guard) -> Iterator[None]:
        """Evaluate the values in the block on the assumption that `guard` holds."""
        outer, self._tree.given = self._tree.given, guard
        try:
            yield
        finally:
            self._tree.given = outer

    def _unconditional(self, value: Value, at: Scalar) -> LocatedString:
        with self._assuming(guard=True):
            return self.string(value, at)

    def _choose(self, name: Scalar, chosen: Value, otherwise: Value, at: Scalar) -> Result:
        """Evaluate ``Fn::If``. If its condition is open, return a placeholder with both alternatives."""
        truth, given = self.condition(name), self._tree.given
        if not truth.unknown:
            return self.evaluate(chosen if truth == "true" else otherwise)
        guard = self._conditions.named(name)
        if implies(given, guard):
            return self.evaluate(chosen)
        if not is_possible(guard, given):
            return self.evaluate(otherwise)
        alternatives, used = [], len(self.used)
        try:
            for case, branch in ((guard, chosen), (opposite(guard), otherwise)):
                with self._assuming(both(given, case)):
                    alternatives.append((case, self._attribute(self.evaluate(branch))))
        except Invalid:
            # CloudFormation does not evaluate the branch that it skips, so the fault may never occur.
            alternatives = []
        # An adapter may ignore the alternatives, so their text is still searched for links.
        del self.used[used:]
        return derived(truth.unknown, at).with_alternatives(tuple(alternatives))

    def _provided(self) -> Iterator[Provided]:
        """Yield what other deployments can import: each export, and the outputs of an outermost stack."""
        outputs = self.template.table("Outputs")
        for name in (name for name, output in outputs.items() if isinstance(output, Table)):
            if export := outputs.table(name).table("Export").get("Name"):
                yield ExchangeKey("export", self.string(export, outputs.at[name])), self._attribute(self._output(name))
        if self._caller is None:
            values = Attributes(outputs.at, lambda name: self._attribute(self._output(name)))
            yield ExchangeKey("stack", self.name or "${AWS.StackName}"), values

    def _output(self, name: str) -> Result:
        """Return the value of an output, or None if the stack does not have it."""
        output = self.template.table("Outputs").table(name)
        if (condition := output.scalar("Condition")) and self.condition(condition) == "false":
            return None
        with self._assuming(both(self._tree.given, self._guard_of(output))):
            return self.evaluate(output.get("Value"))

    def _attributes(self, table: Table) -> Attributes:
        """Return attributes that are evaluated on demand, under the guard that holds now."""
        given = self._tree.given

        def evaluate(name: str) -> Attribute:
            with self._assuming(given):
                return self._attribute(self.evaluate(table[name]))

        return Attributes(table.at, evaluate)

    def _attribute(self, result: Result) -> Attribute:
        """Convert a result to the attribute of a generic resource, and record its text as used."""
        if isinstance(result, Table):
            return self._attributes(result)
        if isinstance(result, list):
            return tuple(map(self._attribute, result))
        self.used += result.pieces if result else ()
        return result

    def _function(self, at: Scalar, arguments: Sequence[Value]) -> Result:
        """Evaluate the intrinsic function that `at` names. One that is not modelled gives a placeholder."""
        is_modelled = allow_lists("cloudformation")["intrinsic"].status(at.value) == "modelled"
        match at.value.removeprefix("Fn::") if is_modelled else "", arguments:
            case "Ref" | "GetAtt", [_, *_]:
                return self._reference(".".join(self.string(part, at) for part in arguments), at)
            case "Base64", [text]:
                return self.string(text, at)
            case "Sub", [text]:
                return self._substitute(self._unresolved(text, at), Table())
            case "Sub", [text, Table() as names]:
                return self._substitute(self._unresolved(text, at), names)
            case "Condition", [Scalar() as name]:
                return self.condition(name)
            case "If", [Scalar() as name, chosen, otherwise]:
                return self._choose(name, chosen, otherwise, at)
            case "Equals" | "Not" | "And" | "Or", [_, *_]:
                operands = [self.string(operand, at) for operand in arguments]
                if at.value == "Fn::Equals" and "" in operands and any(map(self._is_never_empty, operands)):
                    return inserted("false", at)
                return _logic(at, operands)
            case "Join" | "Select" | "Split", [first, second]:
                return self._list_function(at, self.string(first, at), self.evaluate(second))
            case "FindInMap", [_, _, _, *_]:
                return self._find_in_map(at, arguments)
            case "ImportValue", [export]:
                export_name = self.string(export, at)
                return self._needed(ExchangeKey("export", export_name), export_name, at)
        return derived(re.sub(r"\W", "", at.value.removeprefix("Fn::"))[:100] + "()", at)

    def _is_never_empty(self, value: LocatedString) -> bool:
        if isinstance(value, Derived):
            return False
        return value in self._tree.references or bool(re.sub(r"\$\{[^{}]*\}", "", value))

    def _unresolved(self, text: Value, at: Scalar) -> LocatedString:
        """Evaluate the first argument of ``Fn::Sub``. Its dynamic references are resolved after the substitution."""
        return LocatedString([_canonical(text)]) if isinstance(text, Scalar) else self.string(text, at)

    def _with_dynamic_references(self, text: LocatedString, at: Scalar) -> LocatedString:
        """Replace each ``{{resolve:ssm:NAME}}`` with a placeholder."""
        if "{{resolve:ssm:" not in text:
            return text
        parts, start = [], 0
        for match in _DYNAMIC_REFERENCE.finditer(text):
            self.spend(len(text.pieces), at)
            parts += [text.cut(start, match.start()), self._needed(ExchangeKey("parameter", match[1]), match[0], at)]
            start = match.end()
        return concatenate([*parts, text.cut(start, len(text))])

    def _needed(self, key: ExchangeKey, name: str, at: Scalar, prefix: str = "") -> LocatedString:
        """Return the placeholder for a value from another deployment, unless ``--var`` gives the value."""
        value = self._unknown(name, at, prefix)
        if not value.unknown:
            return value
        symbol = value.unknown
        # The same text may also be a logical id, or another key without its punctuation.
        while symbol in self.template.table("Resources") or self.exchange.needs.setdefault(symbol, key) != key:
            symbol += f"-{key.kind}"
        return placeholder(symbol, at)

    def _list_function(self, at: Scalar, first: LocatedString, second: Result) -> Result:
        """Evaluate ``Fn::Join``, ``Fn::Select`` or ``Fn::Split``. An unknown operand gives a placeholder."""
        for operand in (first, second):
            if isinstance(operand, LocatedString) and operand.unknown in self.exchange.needs:
                # A join must not take this part of a value for the whole.
                return Derived(placeholder(f"{operand.unknown}.part", at).pieces, operand.unknown)
            if isinstance(operand, LocatedString) and operand.unknown:
                return derived(operand.unknown, at)
        if at.value == "Fn::Split" and first and isinstance(second, LocatedString):
            self.spend(second.count(first), at)
            return [inserted(part, at) for part in second.split(first)]
        if at.value == "Fn::Join" and isinstance(second, list):
            self.spend(len(first.pieces) * len(second), at)
            return separated(first, (text_of(part, at) for part in second))
        if isinstance(second, list) and re.fullmatch("[0-9]{1,9}", first) and int(first) < len(second):
            return second[int(first)]
        raise Invalid(at, phrase("invalid-intrinsic", name=at.value))

    def _find_in_map(self, at: Scalar, arguments: Sequence[Value]) -> Result:
        """Evaluate ``Fn::FindInMap``. An unknown key, or a missing entry without a default, gives a placeholder."""
        entry: Value = self.template.table("Mappings")
        for key in (self.string(argument, at) for argument in arguments[:3]):
            if key.unknown:
                return placeholder(key.unknown, at)
            entry = entry.get(key) if isinstance(entry, Table) else None
        if entry is None and isinstance(options := arguments[-1], Table):
            entry = options.get("DefaultValue")
        return placeholder("FindInMap()", at) if entry is None else self.evaluate(entry)

    def _substitute(self, text: LocatedString, names: Table) -> LocatedString:
        """Evaluate ``Fn::Sub``. `names` is its map of variables, and ``${!Name}`` is a literal ``${Name}``."""
        parts, start = [], 0
        slicer = Slicer(text.pieces[0]) if len(text.pieces) == 1 else None
        for match in re.finditer(r"\$\{([^{}]*)\}", text):
            at = slicer.cut(*match.span()) if slicer else text.cut(*match.span()).pieces[0]
            name = match[1].strip()
            if name.startswith("!"):
                value = inserted(f"${{{name[1:]}}}", at)
            else:
                value = text_of(self.evaluate(names[name]) if name in names else self._reference(name, at), at)
            self.spend(len(text.pieces) + len(value.pieces), at)
            parts += [text.cut(start, match.start()), inserted(value, at)]
            start = match.end()
        return concatenate([*parts, text.cut(start, len(text))])

    def _reference(self, name: str, at: Scalar) -> Result:
        """Evaluate ``Ref`` or ``Fn::GetAtt``. The `name` of an attribute has the form ``Queue.Arn``."""
        if name == "AWS::NoValue":
            return None
        if name in self.template.table("Parameters"):
            return self._parameter(name, at)
        resource, _, attribute = name.partition(".")
        if resource in self.children and attribute.startswith("Outputs."):
            output = self.children[resource]._output(attribute.removeprefix("Outputs."))
            if isinstance(output, LocatedString):
                return _relocated(output, at)
        type_ = self.template.table("Resources").table(resource).string("Type")
        for adapter in self.products.aws.adapters:
            if adapter.computed and type_ in adapter.types:
                value = load(adapter.computed)(self.resource(resource), attribute)
                if value is not None:
                    return [inserted(item, at) for item in value] if isinstance(value, list) else inserted(value, at)
        is_shared = name.startswith("AWS::") and name not in _OWN_PSEUDO_PARAMETERS
        reference = self._unknown(name, at, "" if is_shared else self.prefix)
        if type_ and not attribute.startswith("Outputs.") and not type_.startswith("Custom::"):
            self._tree.references.add(reference)
        return reference

    def _parameter(self, name: str, at: Scalar) -> Result:
        """Return a parameter's value from the parent stack, ``--var`` or its default, or else a placeholder."""
        declared = self.template.table("Parameters").table(name)
        kind = declared.string("Type")
        value = self._passed(name, at)
        # ``--var`` applies if no value is passed, or if the passed value is unknown and not a reference to a resource.
        if name in self.variables and (value is None or (value.unknown and value not in self._tree.references)):
            value = inserted(LocatedString([at.with_value(self.variables[name])]), at)
        elif kind.startswith("AWS::SSM::"):
            key = value or self._default(name, at) or self.ssm_names.get(name)
            if key and "List" not in kind and "::Value<" in kind:
                return self._needed(ExchangeKey("parameter", key), name, at, self.prefix)
            value = None
        elif value is None:
            value = self._default(name, at)
        if value is None:
            return self._unknown(name, at, self.prefix)
        if "List" not in kind:
            return value
        self.spend(value.count(","), at)
        parts = [inserted(part, at) for part in _split(value)]
        # An unknown part may hold any number of elements.
        return value if any(part.unknown and part not in self._tree.references for part in parts) else [*parts]

    def _default(self, name: str, at: Scalar) -> LocatedString | None:
        """Return the default of a parameter, or None if it has none or deployment may use another value."""
        declared = self.template.table("Parameters").table(name)
        default = declared.get("Default")
        if not isinstance(default, Scalar) or name in self._overridden:
            return None
        if allow_lists("cloudformation")["parameter"].gaps(declared):
            return None
        return inserted(LocatedString([_canonical(default)]), at)

    def _passed(self, name: str, at: Scalar) -> LocatedString | None:
        """Return the value that the parent gives a parameter, or None if it gives none."""
        if self._caller is None:
            return None
        parent = self._caller.parent
        properties = parent.template.table("Resources").table(self._caller.name).table("Properties")
        passed = parent.evaluate(properties.get("Parameters"))
        if isinstance(passed, LocatedString):
            return placeholder(self.prefix + name, at)
        value = parent.evaluate(passed.get(name)) if isinstance(passed, Table) else None
        if isinstance(value, list):
            value = separated(inserted(",", at), (text_of(item, at) for item in value))
        return None if value is None else _relocated(text_of(value, at), at)

    def _unknown(self, name: str, at: Scalar, prefix: str = "") -> LocatedString:
        """Return the value that ``--var`` gives for a name, or else its placeholder."""
        name = re.sub(r"[^\w.-]+", ".", name).strip(".")[:150] or "value"
        for variable in (prefix + name, name):
            if variable in self.variables:
                return inserted(self.variables[variable], at)
        return placeholder(prefix + name, at)


def long_form(tag: Scalar, value: Value) -> Value:
    """Convert a YAML tag such as ``!Sub`` to the mapping that it abbreviates."""
    name = tag.value[1:]
    return Table([(tag.with_value(name if name in ("Ref", "Condition") else f"Fn::{name}"), value)])


@dataclass
class _Tree:
    """What a stack shares with its nested stacks."""

    exchange: ValueExchange = field(default_factory=ValueExchange)
    depth: int = 0
    #: What is known to hold for the value that is being evaluated, such as the condition of its resource.
    given: Guard = True
    #: The placeholders that refer to resources. Their values are never empty.
    references: set[str] = field(default_factory=set)


def _relocated(value: LocatedString, at: Scalar) -> LocatedString:
    """Locate a value from another template at the reference that receives it."""
    if isinstance(value, Derived):
        return derived(value.unknown, at).with_alternatives(value.alternatives)
    return inserted(value, at)


def _split(value: LocatedString) -> Iterator[LocatedString]:
    """Yield the elements of a comma-delimited list, without the spaces around them."""
    start = 0
    for part in value.split(","):
        first = start + len(part) - len(part.lstrip())
        yield value.cut(first, first + len(part.strip()))
        start += len(part) + 1


def _canonical(value: Scalar) -> Scalar:
    """Return ``true`` or ``false`` for each spelling of a YAML 1.1 boolean, as CloudFormation does."""
    truth = YAML_BOOLEANS.get(value.value.lower()) if value.plain and value.value not in ("true", "false") else None
    return value if truth is None else value.with_value(str(truth).lower())


def _logic(at: Scalar, operands: Sequence[LocatedString]) -> LocatedString:
    """Evaluate ``Fn::And``, ``Fn::Or``, ``Fn::Not`` or ``Fn::Equals``. One operand can decide the first two."""
    decisive = {"Fn::And": "false", "Fn::Or": "true"}.get(at.value)
    if decisive is not None and decisive in operands:
        return inserted(decisive, at)
    if unknown := next((operand.unknown for operand in operands if operand.unknown), ""):
        return placeholder(unknown, at)
    results = {"Fn::Equals": operands[0] == operands[-1], "Fn::Not": operands[0] != "true", "Fn::And": True}
    return inserted(str(results.get(at.value, False)).lower(), at)


class StackConditions:
    """The guards of one stack. `string` evaluates a value. `prefix` distinguishes stacks that share a template."""

    def __init__(self, template: Table, string: Callable[[Value, Scalar], LocatedString], prefix: str) -> None:
        self._template, self._string, self._prefix = template, string, prefix
        self._guards: dict[str, Guard] = {}

    def named(self, name: Scalar) -> Guard:
        """Return the guard of a condition. Raise `Invalid` if it is malformed."""
        if name.value not in self._guards:
            reference = Table([(name.with_value("Condition"), name)])
            stated = self._template.table("Conditions").get(name.value)
            self._guards[name.value] = self._guard(stated or reference, name, is_declared=stated is not None)
        return self._guards[name.value]

    def _guard(self, value: Value, at: Scalar, *, is_declared: bool = True) -> Guard:
        """Convert a condition to a guard. An expression of another form becomes one unknown boolean."""
        truth = self._string(value, at)
        if not truth.unknown:
            return truth == "true"
        function, operands = next(iter(value.items())) if isinstance(value, Table) and is_declared else ("", None)
        match function, operands:
            case "Condition", Scalar() as name:
                return self.named(name)
            case "Fn::Not", [operand]:
                return opposite(self._guard(operand, at))
            case "Fn::And", list(conjuncts) if conjuncts:
                return reduce(both, (self._guard(operand, at) for operand in conjuncts))
            case "Fn::Or", list(disjuncts) if disjuncts:
                return either(self._guard(operand, at) for operand in disjuncts)
            case "Fn::Equals", [left, right]:
                for subject, other in ((left, right), (right, left)):
                    if not (constant := self._string(other, at)).unknown:
                        return equals(self._subject(subject, at), str(constant))
        return equals(self._subject(value, at))

    def _subject(self, value: Value, at: Scalar) -> str:
        """Return a unique name for an expression. All functions of one parameter share a placeholder."""
        return digest(f"{at.source.file} {self._prefix} {_written(value)}")


def _written(value: Value) -> object:
    """Return a value as plain dictionaries, lists and strings, without its locations."""
    if isinstance(value, Table):
        return {key: _written(item) for key, item in value.items()}
    if isinstance(value, list):
        return [_written(item) for item in value]
    return value and value.value


def with_sam_sections(template: Table) -> Table:
    """Copy a template, with its ``Globals`` in each resource and its embedded connectors as resources."""
    resources, defaults = template.get("Resources"), template.get("Globals")
    if not isinstance(resources, Table):
        return template
    expanded = Table()
    for name, entry in resources.items():
        if isinstance(entry, Table):
            expanded.put(resources.at[name], _with_defaults(entry, defaults))
            for key, connector in _connectors(resources.at[name], entry):
                expanded.put(key, connector)
        else:
            expanded.put(resources.at[name], entry)
    return overlaid(template, Table([(template.at["Resources"], expanded)]))


def _with_defaults(entry: Table, sections: Value) -> Table:
    """Return a resource with the defaults for its type, and without ``Connectors`` and ``IgnoreGlobals``.

    `sections` is the template's ``Globals``. The defaults that ``IgnoreGlobals`` lists do not apply.
    """
    type_ = text_at(entry, "Type")
    has_section = isinstance(sections, Table) and type_.startswith(_SERVERLESS)
    defaults = mapping_of(mapping_of(sections).get(type_.removeprefix(_SERVERLESS))) if has_section else None
    if not defaults and entry.keys().isdisjoint(_ATTRIBUTES):
        return entry
    result = Table((entry.at[key], value) for key, value in entry.items() if key not in _ATTRIBUTES)
    ignored = {name.value for _, name in walk(entry.get("IgnoreGlobals"))}
    if defaults and "*" not in ignored:
        kept = Table((defaults.at[key], value) for key, value in defaults.items() if key not in ignored)
        at = entry.at.get("Properties", entry.at["Type"].with_value("Properties"))
        result.put(at, _merged(kept, entry.get("Properties") or Table()))
    return result


def _merged(default: Value, override: Value) -> Value:
    """Merge mappings and concatenate lists. Any other value of the resource replaces the default."""
    if isinstance(default, list) and isinstance(override, list):
        return [*default, *override]
    # An intrinsic function is written as a mapping, but it stands for one value and is not merged.
    if (
        not isinstance(default, Table)
        or not isinstance(override, Table)
        or _is_function(default)
        or _is_function(override)
    ):
        return override
    return overlaid(
        default, Table((override.at[key], _merged(default.get(key), value)) for key, value in override.items())
    )


def _is_function(table: Table) -> bool:
    return len(table) == 1 and all(key == "Ref" or key.startswith("Fn::") for key in table)


def _connectors(source: Scalar, entry: Table) -> Iterator[tuple[Scalar, Table]]:
    """Yield the connectors of a resource, each with SAM's logical id."""
    for name, stated in mapping_of(entry.get("Connectors")).items():
        at = entry.at["Connectors"]
        source_property = Table([(at.with_value("Source"), table_of(Id=source))])
        connector = table_of(Type=at.with_value(f"{_SERVERLESS}Connector"))
        connector.put(
            at.with_value("Properties"), overlaid(mapping_of(mapping_of(stated).get("Properties")), source_property)
        )
        yield at.with_value(source.value + name), connector
