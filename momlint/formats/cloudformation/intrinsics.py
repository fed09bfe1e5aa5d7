"""Evaluates CloudFormation's parameters, conditions and intrinsic functions."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from typing import TypeAlias

from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.formats.allow_lists import allow_lists
from momlint.formats.known_products import Products
from momlint.formats.resources import Attribute, Attributes, Resource, text_of
from momlint.formats.strings import Located, concatenate, derived, inserted, placeholder, separated
from momlint.source.slicing import Slicer
from momlint.source.values import YAML_BOOLEANS, Invalid, Scalar, Table, Value

#: Limits of one template. A step evaluates one value, or produces one piece of a string.
MAX_STEPS = 1_000_000
MAX_DEPTH = 64

#: The entries of a table are not yet evaluated. An unknown value of any type is a placeholder.
Result: TypeAlias = Located | list["Result"] | Table | None


def long_form(tag: Scalar, value: Value) -> Value:
    """Convert a YAML tag such as ``!Sub`` to the mapping that it abbreviates."""
    name = tag.value[1:]
    return Table([(tag.with_value(name if name in ("Ref", "Condition") else f"Fn::{name}"), value)])


class Stack:
    """A template with the parameter values of ``--var``. Methods raise `Invalid` for a malformed function.

    The defaults of the `overridden` parameters do not count.
    """

    def __init__(
        self, template: Table, variables: Mapping[str, str], products: Products, overridden: Collection[str] = ()
    ) -> None:
        self._overridden = overridden
        self._template, self.variables, self.products = template, variables, products
        #: The text that has gone into the attributes of generic resources.
        self.used: list[Scalar] = []
        self._steps = self._depth = 0

    def evaluate(self, value: Value) -> Result:
        """Evaluate a value. ``Fn::Base64`` returns its argument, so that it keeps its locations."""
        self._steps += 1
        if isinstance(value, Scalar):
            return Located([_canonical(value)])
        if isinstance(value, list):
            return [result for item in value if (result := self.evaluate(item)) is not None or item is None]
        name = next(iter(value)) if value and len(value) == 1 else ""
        if value is None or not (name in ("Ref", "Condition") or name.startswith("Fn::")):
            return value
        at, argument = value.at[name], value[name]
        if self._depth >= MAX_DEPTH:
            raise Invalid(at, phrase("functions-too-deep", limit=MAX_DEPTH))
        self._depth += 1
        result = self._function(at, argument if isinstance(argument, list) else [argument])
        self._depth -= 1
        self.spend(len(result.pieces) + len(result) // 100 if isinstance(result, Located) else 0, at)
        return result

    def string(self, value: Value, at: Scalar) -> Located:
        """Evaluate a value that must be a string. A missing value is empty."""
        return text_of(self.evaluate(value), at)

    def condition(self, name: Scalar) -> Located:
        """Evaluate a named condition to ``true``, ``false`` or a placeholder."""
        return self.string(self._template.table("Conditions").get(name.value), name) or self._unknown(name.value, name)

    def resource(self, name: str) -> Resource:
        """Return a generic resource without its condition."""
        resources = self._template.table("Resources")
        entry = resources.table(name)
        return Resource(entry.string("Type"), name, resources.at[name], self._attributes(entry.table("Properties")))

    def spend(self, steps: int, at: Scalar) -> None:
        """Count evaluation steps. Raise `Invalid` beyond the limit."""
        self._steps += steps
        if self._steps > MAX_STEPS:
            raise Invalid(at, phrase("evaluation-step-limit", limit=MAX_STEPS))

    def _attributes(self, table: Table) -> Attributes:
        return Attributes(table.at, lambda name: self._attribute(self.evaluate(table[name])))

    def _attribute(self, result: Result) -> Attribute:
        if isinstance(result, Table):
            return self._attributes(result)
        if isinstance(result, list):
            return tuple(map(self._attribute, result))
        self.used += result.pieces if result else ()
        return result

    def _function(self, at: Scalar, arguments: Sequence[Value]) -> Result:
        is_modelled = allow_lists("cloudformation")["intrinsic"].status(at.value) == "modelled"
        match at.value.removeprefix("Fn::") if is_modelled else "", arguments:
            case "Ref" | "GetAtt", [_, *_]:
                return self._reference(".".join(self.string(one, at) for one in arguments), at)
            case "Base64", [text]:
                return self.string(text, at)
            case "Sub", [text]:
                return self._substitute(self.string(text, at), Table())
            case "Sub", [text, Table() as names]:
                return self._substitute(self.string(text, at), names)
            case "Condition", [Scalar() as name]:
                return self.condition(name)
            case "If", [Scalar() as name, chosen, otherwise]:
                truth = self.condition(name)
                if truth.unknown:
                    return derived(truth.unknown, at)
                return self.evaluate(chosen if truth == "true" else otherwise)
            case "Equals" | "Not" | "And" | "Or", [_, *_]:
                return _logic(at, [self.string(operand, at) for operand in arguments])
            case "Join" | "Select" | "Split", [first, second]:
                return self._list_function(at, self.string(first, at), self.evaluate(second))
            case "FindInMap", [_, _, _, *_]:
                return self._find_in_map(at, arguments)
            case "ImportValue", [export]:
                return self._unknown(self.string(export, at), at)
        return derived(re.sub(r"\W", "", at.value.removeprefix("Fn::"))[:100] + "()", at)

    def _list_function(self, at: Scalar, first: Located, second: Result) -> Result:
        for one in (first, second):
            if isinstance(one, Located) and one.unknown:
                return derived(one.unknown, at)
        if at.value == "Fn::Split" and first and isinstance(second, Located):
            self.spend(second.count(first), at)
            return [inserted(part, at) for part in second.split(first)]
        if at.value == "Fn::Join" and isinstance(second, list):
            self.spend(len(first.pieces) * len(second), at)
            return separated(first, (text_of(one, at) for one in second))
        if isinstance(second, list) and re.fullmatch("[0-9]{1,9}", first) and int(first) < len(second):
            return second[int(first)]
        raise Invalid(at, phrase("invalid-intrinsic", name=at.value))

    def _find_in_map(self, at: Scalar, arguments: Sequence[Value]) -> Result:
        found: Value = self._template.table("Mappings")
        for key in (self.string(one, at) for one in arguments[:3]):
            if key.unknown:
                return placeholder(key.unknown, at)
            found = found.get(key) if isinstance(found, Table) else None
        if found is None and isinstance(options := arguments[-1], Table):
            found = options.get("DefaultValue")
        return placeholder("FindInMap()", at) if found is None else self.evaluate(found)

    def _substitute(self, text: Located, names: Table) -> Located:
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
        if name == "AWS::NoValue":
            return None
        if name in self._template.table("Parameters"):
            return self._parameter(name, at)
        resource, _, attribute = name.partition(".")
        type_ = self._template.table("Resources").table(resource).string("Type")
        for adapter in self.products.aws.adapters:
            if adapter.computed and type_ in adapter.types:
                value = load(adapter.computed)(self.resource(resource), attribute)
                if value is not None:
                    return [inserted(item, at) for item in value] if isinstance(value, list) else inserted(value, at)
        return self._unknown(name, at)

    def _parameter(self, name: str, at: Scalar) -> Result:
        declared = self._template.table("Parameters").table(name)
        kind, default = declared.string("Type"), declared.get("Default")
        if name in self.variables:
            default = at.with_value(self.variables[name])
        elif (
            not isinstance(default, Scalar)
            or kind.startswith("AWS::SSM::")
            or name in self._overridden
            or allow_lists("cloudformation")["parameter"].gaps(declared)
        ):
            return self._unknown(name, at)
        if "List" in kind:
            self.spend(default.value.count(","), at)
            return [inserted(part.strip(), at) for part in default.value.split(",")]
        return inserted(Located([_canonical(default)]), at)

    def _unknown(self, name: str, at: Scalar) -> Located:
        name = re.sub(r"[^\w.-]+", ".", name).strip(".")[:150] or "value"
        return inserted(self.variables[name], at) if name in self.variables else placeholder(name, at)


def _canonical(value: Scalar) -> Scalar:
    """Return ``true`` or ``false`` for each spelling of a YAML 1.1 boolean, as CloudFormation does."""
    truth = YAML_BOOLEANS.get(value.value.lower()) if value.plain and value.value not in ("true", "false") else None
    return value if truth is None else value.with_value(str(truth).lower())


def _logic(at: Scalar, operands: Sequence[Located]) -> Located:
    decisive = {"Fn::And": "false", "Fn::Or": "true"}.get(at.value)
    if decisive is not None and decisive in operands:
        return inserted(decisive, at)
    if unknown := next((one.unknown for one in operands if one.unknown), ""):
        return placeholder(unknown, at)
    results = {"Fn::Equals": operands[0] == operands[-1], "Fn::Not": operands[0] != "true", "Fn::And": True}
    return inserted(str(results.get(at.value, False)).lower(), at)
