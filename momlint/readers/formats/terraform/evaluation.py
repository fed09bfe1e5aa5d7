"""Evaluates Terraform expressions. An operation on an unknown value gives an unknown value.

`ExpressionScope.evaluate` calls the method that is named after the expression's kind, such as ``_conditional``.
`evaluate_loop` evaluates ``for`` expressions. `follow_traversal` evaluates attributes, indices and splats, as in
``aws_instance.broker[*].private_ip``.

A value may be partly known (see `momlint.readers.formats.terraform.choices`):

- A *choice* is a value with one alternative for each guard. If an operand is a choice, the evaluator tries each *case*:
  it evaluates the expression again under the guard of each alternative.
- A scope's *premise* is the guard that it assumes. For example, the arguments of a resource with ``count = var.on ? 1 :
  0`` are evaluated under the premise that ``var.on`` is true.
- An unknown collection may have *entries*, each of which exists under a guard. A *sample* is an entry that stands for
  an unknown number of elements.

`EvaluatedStrings` marks the string literals that end up in a credential, so that reports mask them. If a password is
computed from several strings, the literals of each part are marked too.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple, Protocol, Self

from momlint.base.phrasing import phrase
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.conditions import Guard, both, either, implies, is_possible, opposite
from momlint.readers.formats.filesystem import exists
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.strings import LocatedString, concatenate
from momlint.readers.formats.terraform.choices import (
    MAX_ALTERNATIVES,
    cases_in,
    choice,
    collection,
    element_at,
    entries_of,
    guard_of,
    listed,
    name_in,
    narrowed,
    selected,
    truth,
)
from momlint.readers.formats.terraform.declarations import ModuleFiles
from momlint.readers.formats.terraform.functions import FUNCTIONS, OPERATORS
from momlint.readers.formats.terraform.parsing import Expression, parse_template
from momlint.readers.formats.terraform.partial_functions import PARTIAL_FUNCTIONS, matching
from momlint.readers.formats.terraform.text_functions import TEXT_FUNCTIONS
from momlint.readers.formats.terraform.values import (
    CONVERSION,
    EvaluationBudget,
    EvaluationFailure,
    GuardedEntry,
    Lazy,
    MissingInput,
    NotKnown,
    Object,
    TerraformSet,
    Tuple,
    Unknown,
    boolean,
    entries,
    is_known,
    known,
    mapping,
    present,
    sequence,
    string,
    text,
    unified,
    whole,
)
from momlint.source.credentials import MIN_VALUE, mark, mark_value, mark_written, passwords
from momlint.source.decoding import Text
from momlint.source.values import Invalid, PackagingFile, Scalar

#: What a function raises for arguments of the wrong number, type or range.
_ARGUMENT_ERRORS = (TypeError, ValueError, LookupError, ArithmeticError, StopIteration)
#: The limit of one root module for `EvaluationBudget.case_steps`.
_MAX_CASE_STEPS = 300_000

#: A quoted string on one line, such as ``"a\"b"``. Group 1 is the text between the quotes.
_LITERAL = re.compile(r'"((?:[^"\\\n]|\\.)*+)"')
#: Longer strings are documents, and not parts of a password.
_MAX_PART = 200


class EvaluatedStrings:
    """The strings that one root module has evaluated, with their expressions."""

    def __init__(self) -> None:
        self._expressions: dict[str, set[Scalar]] = {}
        self._traced: set[str] = set()

    def add(self, value: str, at: Scalar, texts: Iterable[Text]) -> None:
        """Record the value of the expression `at`, and mark its credentials in the module's `texts`."""
        if MIN_VALUE <= len(value) <= _MAX_PART:
            self._expressions.setdefault(str(value), set()).add(at)
            if any(value in secret for secret in self._traced):
                _mark_literals(at)
        secrets = {value[start:end] for start, end in passwords(value)}
        elsewhere = {secret for secret in secrets if not mark_written(secret, at.source.text, at.start, at.end)}
        sources = {at.source.text, *texts} if elsewhere else set()
        for secret in elsewhere:
            mark_value(secret, sources)
            if secret not in self._traced and not any(secret in text.text for text in sources):
                self._traced.add(secret)
                self._mark_parts(secret, sources)

    def _mark_parts(self, secret: str, sources: Iterable[Text]) -> None:
        """Mark the literals in each expression whose value is a part of a computed credential."""
        for part in filter(secret.__contains__, self._expressions):
            mark_value(part, sources)
            for at in self._expressions[part]:
                _mark_literals(at)


@dataclass
class RootEvaluation:
    """The evaluation of the root module in `folder`. `overrides` are the values of ``--var``.

    `opened` lists the files that were read, and `used` the declarations that were evaluated. `consumed` holds the
    text that went into a broker.
    """

    folder: str
    files: ModuleFiles
    overrides: Mapping[str, str]
    products: Products
    budget: EvaluationBudget = field(default_factory=EvaluationBudget)
    opened: set[str] = field(default_factory=set)
    used: set[Scalar] = field(default_factory=set)
    #: The folders of the modules whose outputs were read.
    called: set[str] = field(default_factory=set)
    consumed: set[Scalar] = field(default_factory=set)
    strings: EvaluatedStrings = field(default_factory=EvaluatedStrings)
    #: The number of operations in the current argument that may be errors.
    doubts: int = 0
    #: The guard without which an operation in the current argument is an error.
    required: Guard = True

    def reference(self, name: str) -> Any:
        """Return a value that only ``--var`` can supply."""
        name = reference_name(name)
        return self.overrides.get(name, Unknown(name, is_reference=True))


class Premise(NamedTuple):
    """What a scope assumes. `name` is the unknown value that decides whether its instance exists, or is empty."""

    guard: Guard = True
    name: str = ""
    is_sample: bool = False
    #: The product of the numbers of cases of the expressions around the current one.
    cases: int = 1
    #: The number of ``for`` expressions over samples around the current one.
    loops: int = 0


_NO_PREMISE = Premise()


class ExpressionScope:
    """The names that an expression can use. `resolve` looks up those that are not `bound`."""

    def __init__(
        self,
        run: RootEvaluation,
        resolve: Callable[[str], Any],
        bound: Mapping[str, Any] | None = None,
        premise: Premise = _NO_PREMISE,
    ) -> None:
        self.run, self._resolve, self._bound, self.premise = run, resolve, bound or {}, premise

    def with_names(self, names: Mapping[str, Any]) -> ExpressionScope:
        """Return an inner scope."""
        return ExpressionScope(self.run, self._resolve, {**self._bound, **names}, self.premise)

    def for_entry(self, entry: GuardedEntry, name: str) -> ExpressionScope:
        """Return the scope in which an entry exists. `name` is the unknown value that decides this."""
        premise = self.premise
        if entry.guard is True:
            return self
        return self.assuming(entry.guard, name=premise.name or name, is_sample=premise.is_sample or entry.is_sample)

    def assuming(self, guard: Guard, **changes: Any) -> ExpressionScope:
        """Return the scope in which a guard holds too. `changes` replace other fields of the premise."""
        premise = self.premise._replace(guard=both(self.premise.guard, guard), **changes)
        return ExpressionScope(self.run, self._resolve, self._bound, premise)

    def reference(self, name: str) -> Any:
        """Return a value that only ``--var`` can supply."""
        return self.run.reference(name)

    def value(self, expression: Expression) -> Any:
        """Evaluate a whole argument. An error gives an unknown value, which is reported if routing depends on it."""
        doubts, required = self.run.doubts, self.run.required
        try:
            return self.evaluate(expression)
        except EvaluationFailure as failure:
            return _failed(expression, failure)
        finally:
            self.run.doubts, self.run.required = doubts, required

    def evaluate(self, expression: Expression) -> Any:
        """Evaluate an expression. Raise `EvaluationFailure` for an error, and `Invalid` beyond a limit."""
        budget = self.run.budget
        budget.depth += 1
        try:
            budget.spend(1, expression.at)
            value = getattr(self, f"_{expression.kind}")(expression.at, *expression.operands)
            if self.premise.guard is not True and expression.kind not in ("constant", "tuple", "object"):
                value = narrowed(value, self.premise.guard)
        except NotKnown as missing:
            return self._unknown(expression, missing)
        except _Varies as varying:
            value = self._by_cases(expression, varying.summary, varying.cases)
        finally:
            budget.depth -= 1
        if expression.kind in ("tuple", "object", "comprehension", "call", "template"):
            budget.spend_on(value, expression.at)
        if isinstance(value, str) and expression.kind in ("constant", "call", "template"):
            self.run.strings.add(value, expression.at, (self.run.files.open(file).text for file in self.run.opened))
        return value

    def _unknown(self, expression: Expression, missing: NotKnown) -> Any:
        """Return the result of an operation that has stopped. If it needs a choice, try each case."""
        at = expression.at
        summary = Unknown(missing.name, origin=missing.origin or ("value", at.value, self._bound))
        cases = cases_in(missing.origin if missing.operand is None else missing.operand)
        value = self._by_cases(expression, summary, cases)
        if value is summary and not missing.is_operand:
            self.run.doubts += 1
        return value

    def _by_cases(self, expression: Expression, summary: Unknown | LocatedString, guards: Sequence[Guard]) -> Any:
        """Evaluate an expression under each guard. Return `summary` if that is too much work."""
        budget = self.run.budget
        guards = [guard for guard in guards if is_possible(guard, self.premise.guard)]
        cases = self.premise.cases * len(guards)
        if len(guards) < 2 or cases > MAX_ALTERNATIVES or budget.case_steps > _MAX_CASE_STEPS:
            return summary
        steps, alternatives, failures = budget.steps, [], []
        for guard in guards:
            try:
                alternatives.append((guard, self.assuming(guard, cases=cases).evaluate(expression)))
            except MissingInput as failure:
                alternatives.append((guard, _failed(expression, failure)))
                self.run.doubts += 1
            except EvaluationFailure as failure:
                failures.append(failure)
        budget.case_steps += budget.steps - steps
        budget.steps = steps
        if not alternatives:
            raise failures[0]
        if failures:
            self.require(either(guard for guard, _ in alternatives))
        return choice(summary, alternatives)

    def require(self, guard: Guard) -> None:
        """Record that the current operation is an error unless a guard holds.

        Raise `EvaluationFailure` if it cannot hold.
        """
        if not is_possible(guard, self.premise.guard):
            raise EvaluationFailure(phrase("attribute-missing"))
        if not implies(self.premise.guard, guard):
            self.run.required = both(self.run.required, either((guard, opposite(self.premise.guard))))

    def render(self, at: Scalar, template: Any, names: Any) -> Any:
        """Render a string as a template."""
        pieces = template.pieces if isinstance(template, LocatedString) else ()
        scope = ExpressionScope(self.run, _undefined, mapping(names), self.premise)
        is_file = len(pieces) == 1 and pieces[0].value == pieces[0].source.text.text
        try:
            if is_file:
                expression = self.run.files.parsed(pieces[0].source.file, parse_template)
            else:
                self.run.budget.spend(len(string(template)), at)
                expression = parse_template(PackagingFile(at.source.file, Text(string(template)), ""))
        except Invalid as error:
            raise MissingInput(phrase("invalid-template-line", line=error.problem.span.start.line)) from error
        if is_file:
            return scope.evaluate(expression)
        try:
            result = text(scope.evaluate(expression), at)
        except Invalid as error:
            raise Invalid(at, str(error)) from error
        return LocatedString([at.with_value(str(result))], result.unknown).with_exact(result.exact)

    def read(self, at: Scalar, path: Any) -> LocatedString:
        """Read a file, relative to the root module."""
        file = self._path(at, path)
        if not exists(self.run.files.access, file):
            raise MissingInput(phrase("file-missing", file=os.path.basename(file)))
        try:
            source = self.run.files.open(file)
        except Invalid as error:
            raise NotKnown("file()") from error
        self.run.opened.add(file)
        return LocatedString([source.whole()])

    def _path(self, at: Scalar, path: Any) -> str:
        file = at.with_value(string(path)).path(self.run.folder)
        if file is None or not self.run.files.access.has(file):
            raise NotKnown("a file outside the checked folder")
        return file

    def _fileset(self, at: Scalar, path: Any, pattern: Any) -> TerraformSet:
        if re.search(r"\{|\.\.", string(pattern)):
            raise NotKnown("fileset()")
        folder = self._path(at, path)
        return TerraformSet(
            os.path.relpath(file, folder).replace(os.sep, "/") for file in self.run.files.find(folder, pattern)
        )

    def _constant(self, _at: Scalar, value: Any) -> Any:
        return value

    def _name(self, _at: Scalar, name: str) -> Any:
        return self._bound[name] if name in self._bound else self._resolve(name)

    def _tuple(self, _at: Scalar, *items: Expression) -> list[Any]:
        return Tuple(map(self.evaluate, items))

    def _object(self, _at: Scalar, *pairs: tuple[Expression, Expression]) -> dict[str, Any]:
        return Object({text(string(self.evaluate(key)), key.at): self.evaluate(value) for key, value in pairs})

    def _template(self, _at: Scalar, *parts: LocatedString | Expression) -> LocatedString:
        values, pieces = [], []
        for part in parts:
            value = part if isinstance(part, LocatedString) else self.evaluate(part)
            values.append(value)
            pieces.append(
                value if isinstance(value, LocatedString) or isinstance(part, LocatedString) else text(value, part.at)
            )
        return _composed(concatenate(pieces), values)

    def _interpolation(self, at: Scalar, operand: Expression) -> LocatedString:
        value = self.evaluate(operand)
        return _composed(text(value, at), value)

    def _repetition(self, _at: Scalar, names: Sequence[str], items: Expression, body: Expression) -> LocatedString:
        parts = [scope.evaluate(body) for scope in iterations(self, names, self.evaluate(items))]
        return _composed(concatenate(parts), parts)

    def _conditional(self, _at: Scalar, condition: Expression, chosen: Expression, otherwise: Expression) -> Any:
        """Evaluate ``a ? b : c``. Terraform converts both results to one type, so the other result matters too."""
        if not self._decided(self.evaluate(condition)):
            chosen, otherwise = otherwise, chosen
        value = self.evaluate(chosen)
        if value is None or isinstance(value, LocatedString | Unknown | Lazy) or otherwise.operands == (None,):
            return value
        try:
            other = self.evaluate(otherwise)
        except EvaluationFailure:
            # A failed reference has no type. Another expression may still have one.
            return value if otherwise.kind == "traversal" else unified([value, None])[0]
        if isinstance(other, Unknown) and isinstance(value, list) and value and all(map(_is_text, value)):
            # The other result may be a set, which has another order.
            return collection(other.name, None, (GuardedEntry(guard=True, key=None, value=item) for item in value))
        result = unified([value, other])[0]
        if isinstance(value, TerraformSet) and not isinstance(other, TerraformSet) and result != value:
            raise NotKnown(CONVERSION)
        return result

    def _decided(self, condition: Any) -> bool:
        """Return a boolean that is known, or that the premise decides."""
        if not isinstance(condition, Unknown | LocatedString) or is_known(condition):
            return boolean(condition)
        name = name_in(condition)
        return boolean(selected(truth(name, guard_of(condition)), self.premise.guard))

    def _operation(self, at: Scalar, sign: str, first: Expression, *others: Expression) -> Any:
        # The second operand of a logical operator can hide an error in the first.
        left = self.value(first) if sign in ("&&", "||") else self.evaluate(first)
        if (sign == "&&" and left is False) or (sign == "||" and left is True):
            return left
        operands = [left, *map(self.evaluate, others)]
        self.run.budget.spend_on(operands, at)
        return _apply(sign, OPERATORS[sign], operands)

    def _comprehension(self, _at: Scalar, *parts: Any) -> Any:
        return evaluate_loop(self, Loop(*parts))

    def _traversal(self, _at: Scalar, base: Expression, steps: Sequence[Expression | str]) -> Any:
        return follow_traversal(self, self.evaluate(base), steps)

    def _call(self, at: Scalar, name: str, operands: Sequence[Expression], expands: bool) -> Any:
        """Evaluate a function call. `expands` means that the last argument is a list followed by ``...``.

        Raise `NotKnown` for a function that momlint does not evaluate.
        """
        name = name.removeprefix("core::")
        if name in ("try", "can"):
            return self._attempt(operands, only_test=name == "can")
        arguments = [self.evaluate(operand) for operand in operands]
        if expands:
            arguments += sequence(arguments.pop())
        if name not in ("lookup", "element", "length"):
            self.run.budget.spend(
                sum(len(argument) for argument in arguments if isinstance(argument, list | dict)) // 4, at
            )
        if allow_lists("terraform")["function"].status(name) == "gap":
            raise NotKnown(f"{name.rpartition(':')[2][:100]}()")
        # The default must have the type of the map's elements, which an empty map does not show.
        if name == "lookup" and arguments[:1] == [{}] and not isinstance(arguments[0], Object):
            self.run.doubts += 1
        if name in FUNCTIONS:
            return _apply(name, FUNCTIONS[name], arguments)
        if name == "jsonencode" and len(arguments) == 1 and not is_known(arguments[0]):
            document = narrowed(listed(arguments[0]), self.premise.guard)
            encoded = _apply(name, partial(TEXT_FUNCTIONS[name], at), [document])
            encoded.decoded = arguments[0]
            return _composed(encoded, document)
        with_files: dict[str, Callable[..., Any]] = {
            "file": self.read,
            "fileexists": lambda at, path: exists(self.run.files.access, self._path(at, path)),
            "fileset": self._fileset,
            "templatefile": lambda at, path, names: self.render(at, self.read(at, path), names),
            "templatestring": self.render,
        }
        result = _apply(name, partial(TEXT_FUNCTIONS.get(name) or with_files[name], at), arguments)
        return _composed(result, arguments) if isinstance(result, LocatedString) else result

    def _attempt(self, operands: Sequence[Expression], *, only_test: bool) -> Any:
        """Evaluate ``try``, or ``can`` if `only_test`. The result is unknown if an operand may or may not fail."""
        for operand in operands:
            doubts, required = self.run.doubts, self.run.required
            self.run.required = True
            try:
                value = self.evaluate(operand)
            except EvaluationFailure:
                self.run.doubts = doubts
                continue
            finally:
                success, self.run.required = self.run.required, required
            name = value.name if isinstance(value, Unknown) else "a possible error"
            if self.run.doubts != doubts:
                raise NotKnown(name)
            if not implies(self.premise.guard, success):
                raise NotKnown(name, is_operand=True, operand=truth(name, success))
            return known(value) is value if only_test else value
        if only_test:
            return False
        raise EvaluationFailure(phrase("try-fails"))


def reference_name(address: str) -> str:
    """Return the name under which a reference appears in placeholders and in ``--var``."""
    return re.sub(r"[^\w.-]+", "_", address)[:150]


class _Varies(Exception):
    """Stops an operation whose result is the `summary` of several strings, one for each of the `cases`."""

    def __init__(self, summary: LocatedString, cases: list[Guard]) -> None:
        super().__init__()
        self.summary, self.cases = summary, cases


def constant_scope(run: RootEvaluation) -> ExpressionScope:
    """Return a scope without any names."""
    return ExpressionScope(run, _undefined)


def _undefined(name: str) -> Any:
    raise EvaluationFailure(phrase("undefined", name=name))


def _failed(expression: Expression, failure: EvaluationFailure) -> Unknown:
    place = f"line {expression.at.span.start.line} of {os.path.basename(expression.at.source.file)}"
    return Unknown(re.sub(r"[^\w .()-]", "", f"{place} ({failure})")[:190])


def _is_text(value: Any) -> bool:
    return isinstance(value, str | Unknown)


def _composed(result: LocatedString, operands: Any) -> LocatedString:
    """Return a string that was made from `operands`. Raise `_Varies` if it has a placeholder for a choice."""
    if result.unknown and not result.alternatives and (cases := cases_in(operands)):
        raise _Varies(result, cases)
    return result


def _apply(name: str, function: Callable[..., Any], arguments: Sequence[Any]) -> Any:
    """Call the function or operator `name`. A Python error about its arguments becomes an `EvaluationFailure`."""
    try:
        return _partly(name, function, arguments)
    except NotKnown as missing:
        missing.origin = (name, *arguments)
        raise
    except _ARGUMENT_ERRORS as error:
        raise EvaluationFailure(phrase("invalid-arguments", name=name)) from error


def _partly(name: str, function: Callable[..., Any], arguments: Sequence[Any]) -> Any:
    """Call a function. If an unknown argument stops it, return what is still known about the result."""
    try:
        return function(*arguments)
    except NotKnown as missing:
        if name not in PARTIAL_FUNCTIONS or not missing.is_operand:
            raise
        return PARTIAL_FUNCTIONS[name](missing.name, *arguments)


class Loop(NamedTuple):
    """A ``for`` expression. `results` holds the value, or the key and the value."""

    names: Sequence[str]
    source: Expression
    results: Sequence[Expression]
    conditions: Sequence[Expression]
    groups: bool


def iterations(scope: ExpressionEvaluator, names: Sequence[str], items: Any) -> Iterator[ExpressionEvaluator]:
    """Yield a scope for each element of a known collection."""
    return (_bound(scope, names, key, value) for key, value in entries(items))


def evaluate_loop(scope: ExpressionEvaluator, loop: Loop) -> Any:
    """Return the result. If the collection, a condition or a key is unknown, it has the possible entries."""
    items = scope.evaluate(loop.source)
    if isinstance(items, Unknown):
        return _partial(scope, loop, items, items.name)
    try:
        return _known(scope, loop, items)
    except NotKnown as missing:
        if not missing.is_operand:
            raise
        return _partial(scope, loop, items, missing.name)


def _bound(scope: ExpressionEvaluator, names: Sequence[str], key: Any, value: Any) -> ExpressionEvaluator:
    return scope.with_names(dict(zip(names, (key, value)[-len(names) :], strict=True)))


def _known(outer: ExpressionEvaluator, loop: Loop, items: Any) -> Any:
    """Evaluate a ``for`` expression over a known collection. It gives a tuple, or an object if it has keys."""
    scopes = [*iterations(outer, loop.names, items)]
    if not scopes:
        for condition in loop.conditions:  # Terraform reports its errors even without an element.
            outer.with_names({name: Unknown(name) for name in loop.names}).evaluate(condition)
    rows = [
        [scope.evaluate(result) for result in loop.results]
        for scope in scopes
        if all(boolean(scope.evaluate(condition)) for condition in loop.conditions)
    ]
    if len(loop.results) == 1:
        return Tuple(row[0] for row in rows)
    table: dict[str, list[Any]] = {}
    for key, value in rows:
        table.setdefault(string(key), Tuple()).append(value)
    if not loop.groups and len(table) < len(rows):
        raise EvaluationFailure(phrase("repeated-key"))
    return Object(table if loop.groups else {key: values[0] for key, values in table.items()})


def _partial(scope: ExpressionEvaluator, loop: Loop, items: Any, unknown: str) -> Any:
    """Evaluate a loop that depends on the value `unknown`."""
    if loop.groups or (isinstance(items, Unknown) and items.alternatives):
        raise NotKnown(unknown, is_operand=True, operand=items)
    try:
        results = [
            *filter(None, (_entry(scope, loop, entry, unknown) for entry in entries_of(items, scope.premise.loops)))
        ]
    except EvaluationFailure as failure:
        raise NotKnown(unknown, operand=items) from failure
    if len(loop.results) > 1:
        return collection(unknown, Object, results)
    is_ordered = not isinstance(items, Unknown) or items.shape in (list, Tuple)
    has_positions = not loop.conditions and (is_ordered or not items.entries)
    if not has_positions:
        results = [entry._replace(key=None) for entry in results]
    return collection(unknown, Tuple if is_ordered else None, results)


def _entry(outer: ExpressionEvaluator, loop: Loop, entry: GuardedEntry, unknown: str) -> GuardedEntry | None:
    """Return the result for one entry, or None if the conditions exclude it."""
    scope = _bound(outer, loop.names, Unknown(unknown) if entry.key is None else entry.key, entry.value)
    scope, guard = scope.assuming(entry.guard, loops=outer.premise.loops + int(entry.is_sample)), entry.guard
    for condition in loop.conditions:
        if is_possible(guard, outer.premise.guard):
            guard = both(guard, guard_of(scope.evaluate(condition)))
    if not is_possible(guard, outer.premise.guard):
        # If only the premise excludes a sample, the collection may still have other elements.
        is_open = entry.is_sample and guard is not False
        return GuardedEntry(guard, Unknown(unknown), Unknown(unknown), is_sample=True) if is_open else None
    *keys, value = map(scope.assuming(guard).evaluate, loop.results)
    key = keys[0] if keys else entry.key
    if keys and is_known(key):
        key = string(key)
    return entry._replace(guard=guard, key=key, value=value)


def follow_traversal(scope: ExpressionEvaluator, value: Any, steps: Sequence[Expression | str]) -> Any:
    """Apply keys to a value. A string among the `steps` is a splat."""
    for index, step in enumerate(steps):
        if isinstance(value, Unknown):
            value = selected(value, scope.premise.guard)
        if isinstance(step, str):
            return _splat(scope, value, steps[index + 1 :])
        is_name = step.kind == "constant"
        key = step.operands[0] if is_name else scope.evaluate(step)
        if isinstance(value, Unknown) or not (is_name or is_known(key)):
            value = _unknown_element(scope, value, key)
        elif isinstance(value, list) and not isinstance(value, TerraformSet) and 0 <= whole(key) < len(value):
            value = value[whole(key)]
        elif isinstance(value, Lazy) or (isinstance(value, dict) and string(key) in value):
            value = value[string(key)]
        else:
            raise EvaluationFailure(phrase("attribute-missing"))
    return value


def _splat(scope: ExpressionEvaluator, value: Any, steps: Sequence[Expression | str]) -> Any:
    """Apply `steps` to each element, as ``[*]`` does. Null has no elements, and any other non-list counts as one."""
    if isinstance(value, Unknown) and value.entries and value.shape not in (dict, Object):
        followed = [
            entry._replace(value=follow_traversal(scope.assuming(entry.guard), entry.value, steps))
            for entry in value.entries
        ]
        if value.shape is TerraformSet:
            return collection(value.name, None, (entry._replace(key=None) for entry in followed))
        return collection(value.name, value.shape and list, followed, value.size)
    if value is None:
        return []
    items = value if isinstance(present(value), list) else [value]
    return [follow_traversal(scope, item, steps) for item in items]


def _unknown_element(scope: ExpressionEvaluator, value: Any, key: Any) -> Any:
    """Return an element of a collection if the collection or the key is unknown."""
    name = name_in(value, key)
    for operand in (value, key):
        if isinstance(operand, Unknown | LocatedString) and operand.alternatives:
            raise NotKnown(name, is_operand=True, operand=operand)
    if isinstance(value, Unknown) and value.is_reference and is_known(key):
        return scope.reference(f"{value.name}.{string(key)}")
    if isinstance(value, Lazy) or (isinstance(value, Unknown) and not value.entries):
        return element_at(value, key)
    if isinstance(value, Unknown) and value.entries[0].is_uniform and key in (0, "0"):
        key = value.entries[0].key
    try:
        matches = matching(value, key)
    except NotKnown:
        if cases_in(value) and isinstance(value, Unknown):
            raise NotKnown(name, is_operand=True, operand=value) from None
        return element_at(value, key)
    scope.require(either(guard for guard, _ in matches))
    return choice(element_at(value, key), matches)


class ExpressionEvaluator(Protocol):
    """See `momlint.readers.formats.terraform.evaluation.ExpressionScope`."""

    premise: Premise

    def evaluate(self, expression: Expression) -> Any:
        """Evaluate an expression."""

    def with_names(self, names: Mapping[str, Any]) -> Self:
        """Return an inner scope."""

    def assuming(self, guard: Guard, **changes: Any) -> Self:
        """Return the scope in which a guard holds too."""

    def require(self, guard: Guard) -> None:
        """Record that the current operation is an error unless a guard holds."""

    def reference(self, name: str) -> Any:
        """Return a value that only ``--var`` can supply."""


def _mark_literals(at: Scalar) -> None:
    for literal in _LITERAL.finditer(at.source.text.text, at.start, at.end):
        mark(at.source.text, *literal.span(1))
