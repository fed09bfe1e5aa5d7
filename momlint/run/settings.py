"""Finds and reads the configuration: ``momlint.toml``, or ``[tool.momlint]`` in ``pyproject.toml``.

The search goes upwards from the first path and uses the nearest file. In one folder, ``momlint.toml`` comes first. A
``pyproject.toml`` without the table is skipped. Command-line options override the file.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, Literal, NamedTuple, TypeAlias, get_args

from momlint.base.access import CONFIGURATIONS, MAX_OF_CONFIGURATION, Access, Refused
from momlint.base.drives import is_within, relative_path
from momlint.base.errors import UsageError
from momlint.base.jobs import parse_jobs
from momlint.findings.baseline import NEVER

EngineName: TypeAlias = Literal["auto", "graph", "smt", "nusmv"]
FormatName: TypeAlias = Literal["text", "concise", "json", "sarif", "github", "gitlab", "junit", "markdown"]
FailOnName: TypeAlias = Literal["error", "warning", "note", "never"]

ENGINES: tuple[str, ...] = get_args(EngineName)
FORMATS: tuple[str, ...] = get_args(FormatName)
FAIL_ON: tuple[str, ...] = get_args(FailOnName)

#: The version of the configuration format. The ``version`` key is optional.
VERSION = 1
#: The default of each setting, in the form that a configuration file uses.
DEFAULTS: dict[str, Any] = {
    "version": VERSION,
    "select": [],
    "extend-select": [],
    "ignore": [],
    "extend-ignore": [],
    "severity": {},
    "exclude": [],
    "respect-gitignore": True,
    "fail-on": "error",
    "format": "text",
    "engine": "auto",
    "solver": "z3",
    "timeout": 60,
    "bound": None,
    "protocol": False,
    "jobs": None,
    "baseline": None,
    "per-file-ignores": {},
    "rules": [],
    "strict": False,
    "allow-empty": False,
    "vars": {},
    "images": {},
    "render": True,
}
#: The keys that a configuration file may contain.
KEYS = tuple(DEFAULTS)
#: The values allowed in the ``severity`` table.
SEVERITIES = ("error", "warning", "note")

#: Upper limits for a configuration: timeout in seconds, processes, number of patterns and pattern length.
LONGEST = 3600
MAX_JOBS = 1000
MAX_PATTERNS = 1000
LONGEST_PATTERN = 1000
#: The maximum number of characters quoted from an invalid value.
_SHOWN = 100


class Config(NamedTuple):
    """The settings of a configuration file. `None` means that a setting is absent.

    `file` is the path shown in messages. `exclude`, `baseline`, `rules` and the patterns of `per_file_ignores` are
    relative to `base`. `severity` holds (code or prefix, severity) pairs. `timeout` is in seconds. `given` lists the
    keys that the file sets.
    """

    file: str | None = None
    base: str = "."
    select: tuple[str, ...] | None = None
    ignore: tuple[str, ...] | None = None
    exclude: tuple[str, ...] = ()
    fail_on: FailOnName | None = None
    format: FormatName | None = None
    engine: EngineName | None = None
    solver: str | None = None
    timeout: float | None = None
    bound: str | None = None
    protocol: bool | None = None
    jobs: int | None = None
    per_file_ignores: tuple[tuple[str, tuple[str, ...]], ...] = ()
    extend_select: tuple[str, ...] = ()
    extend_ignore: tuple[str, ...] = ()
    severity: tuple[tuple[str, str], ...] = ()
    baseline: str | None = None
    rules: tuple[str, ...] = ()
    given: tuple[str, ...] = ()
    strict: bool | None = None
    vars: tuple[tuple[str, str], ...] = ()
    respect_gitignore: bool = True
    allow_empty: bool = False
    images: tuple[tuple[str, str], ...] = ()
    render: bool = True


def json_schema() -> dict[str, Any]:
    """Return the JSON Schema (draft 2020-12) of ``momlint.toml`` and ``[tool.momlint]``."""
    code = {"type": "string", "description": "Codes or prefixes, separated by commas: MOM3,MOM602."}
    codes = {"type": "array", "items": code, "maxItems": MAX_PATTERNS}
    patterns = {"type": "array", "items": {"type": "string", "maxLength": LONGEST_PATTERN}, "maxItems": MAX_PATTERNS}
    properties: dict[str, Any] = {
        "version": {"const": VERSION, "description": "The version of these settings."},
        "select": {**codes, "description": "Enable only these rules."},
        "extend-select": {**codes, "description": "Enable these rules in addition to the selected ones."},
        "ignore": {**codes, "description": "Disable these rules."},
        "extend-ignore": {**codes, "description": "Disable these rules in addition to the ignored ones."},
        "severity": {
            "type": "object",
            "description": "Overrides the severity by code, prefix, name or kind. The most specific wins.",
            "propertyNames": {"not": {"enum": sorted(NEVER)}},
            "additionalProperties": {"enum": list(SEVERITIES)},
        },
        "exclude": {**patterns, "description": "Paths to skip when searching folders, relative to this file."},
        "respect-gitignore": {"type": "boolean", "description": "Skip files that Git ignores when searching folders."},
        "fail-on": {"enum": list(FAIL_ON), "description": "The lowest severity that gives exit code 1."},
        "format": {"enum": list(FORMATS), "description": "The output format."},
        "engine": {
            "enum": list(ENGINES),
            "description": "The engine. auto runs the graph engine and confirms it with the SMT solver.",
        },
        "solver": {"type": "string", "minLength": 1, "description": "The SMT solver."},
        "timeout": {
            "type": "number",
            "exclusiveMinimum": 0,
            "maximum": LONGEST,
            "description": "The time limit in seconds for each query, for the search, and for reading.",
        },
        "bound": {
            "type": "string",
            "minLength": 1,
            "description": "The limits of bounded checks, as in events=3,publishers=2,failures=2.",
        },
        "protocol": {"type": "boolean", "description": "Also check the recovery protocol (MOM410)."},
        "jobs": {
            "description": "The number of processes, or auto for one per CPU.",
            "oneOf": [{"type": "integer", "minimum": 1, "maximum": MAX_JOBS}, {"const": "auto"}],
        },
        "baseline": {"type": "string", "minLength": 1, "description": "Hide the findings recorded in this file."},
        "per-file-ignores": {
            "type": "object",
            "description": "The rules to disable for each file pattern. Patterns are relative to this file.",
            "additionalProperties": {"type": "array", "items": code},
        },
        "strict": {
            "type": "boolean",
            "description": "Exit with 3 if any input is incomplete, even if no requirement depends on it.",
        },
        "allow-empty": {"type": "boolean", "description": "Exit with 0 if a folder has no broker or topology."},
        "vars": {
            "type": "object",
            "description": "Values for placeholders in broker and deployment files, by `NAME` or `NAME@PATH`.",
            "additionalProperties": {"type": ["string", "integer"]},
        },
        "images": {
            "type": "object",
            "description": "What each private image is, by name or pattern: a broker's stock image, or `application`.",
            "additionalProperties": {"type": "string", "minLength": 1},
        },
        "render": {"type": "boolean", "description": "Run Helm and Kustomize where needed, if they are installed."},
        "rules": {**patterns, "description": "Files and folders with custom rules, relative to this file."},
    }
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "$id": "urn:momlint:settings:1",
        "title": "momlint settings",
        "type": "object",
        "additionalProperties": False,
        "properties": {key: properties[key] for key in KEYS},
    }


def find(start: str) -> Config:
    """Return the configuration nearest to the file or folder `start`, or an empty one if there is none.

    Raise `UsageError` if the file is unreadable or invalid.
    """
    folder = os.path.abspath(start)
    if not os.path.isdir(folder):
        folder = os.path.dirname(folder)
    while True:
        for name in CONFIGURATIONS:
            path = os.path.join(folder, name)
            if os.path.lexists(path):
                config = _read(path)
                if config is not None:
                    return config
        parent = os.path.dirname(folder)
        if parent == folder:
            return Config()
        folder = parent


def load(path: str) -> Config:
    """Load the configuration file `path`. Raise `UsageError` if it is unreadable, invalid or has no momlint table."""
    config = _read(path, named=True)
    if config is None:
        raise UsageError(f"{path}: there is no table [tool.momlint] in this file")
    return config


def selector_for(word: str, codes: Sequence[str], ids: Mapping[str, str], where: str) -> str:
    """Return the selector for a code, a prefix, or the name of a rule or kind. Raise `UsageError` for any other word.

    `ids` maps rule names to codes. `where` names the option or setting in the error.
    """
    from momlint.findings.catalogue import built_in_names, selector_named

    if word and any(code.startswith(word) for code in codes):
        return word
    selector = ids.get(word) or selector_named(word)
    if selector != word:
        return selector
    hint = did_you_mean(word, [*codes, *dict.fromkeys(code[:4] for code in codes)])
    if hint or word.isupper():
        raise UsageError(f"{where}: there is no rule with the code or prefix `{word}`{hint}")
    hint = did_you_mean(word, dict.fromkeys([*ids, *built_in_names()]))
    raise UsageError(f"{where}: there is no rule or kind `{word}`{hint or '; `momlint rules` lists them'}")


def selected(select: tuple[str, ...], extend: tuple[str, ...], codes: Iterable[str]) -> tuple[str, ...]:
    """Combine ``select`` and ``extend-select``. An empty selection means all rules."""
    return (*(select or sorted({code[0] for code in codes})), *extend) if extend else select


def did_you_mean(word: str, words: Collection[str]) -> str:
    """Return a "did you mean" suffix with the closest of `words`, or an empty string."""
    # This import is slow and only needed after a typo.
    from momlint.model.topology.validation.nearest import did_you_mean as hint

    return hint(word, words)


def choice(where: str, value: str, choices: tuple[str, ...]) -> Any:
    """Return `value` if it is one of `choices`. Otherwise raise `UsageError` with a suggestion."""
    if value in choices:
        return value
    hint = did_you_mean(value, choices)
    raise UsageError(f"{where} must be one of {', '.join(choices)}, not {value!r}{hint}")


def split_codes(words: Iterable[str]) -> tuple[str, ...]:
    """Split comma-separated lists of rule codes into one flat tuple."""
    return tuple(code for word in words for part in word.split(",") if (code := part.strip()))


def _read(path: str, *, named: bool = False) -> Config | None:
    """Read a configuration file. Unless the user `named` it, it must not be a link to a file outside its folder."""
    shown = _shown(path)
    try:
        if os.path.isdir(path) and not os.path.islink(path):
            return None
        access = Access(None if named else os.path.dirname(path), MAX_OF_CONFIGURATION)
        data = access.read(path)
    except Refused as error:
        raise UsageError(f"{shown}: the configuration cannot be read: {error.strerror}") from error
    except (OSError, ValueError) as error:
        words = error.strerror if isinstance(error, OSError) else error
        raise UsageError(f"{shown}: the configuration cannot be read: {words or error}") from error
    if os.path.basename(path) == "pyproject.toml" and b"momlint" not in data:
        return None  # The file belongs to other tools, so it need not even be valid.

    import tomllib

    try:
        document = tomllib.loads(data.decode("utf-8-sig"))
    except UnicodeDecodeError as error:
        raise UsageError(f"{shown}: the configuration is not UTF-8 text") from error
    except tomllib.TOMLDecodeError as error:
        raise UsageError(f"{shown}: the configuration is not valid TOML: {error}") from error
    except RecursionError as error:
        raise UsageError(f"{shown}: the configuration is nested too deep") from error
    except ValueError as error:
        # Python refuses to convert numbers of more than 4,300 digits.
        raise UsageError(f"{shown}: a number in the configuration has too many digits") from error
    table: Any = document
    if os.path.basename(path) == "pyproject.toml":
        tool = document.get("tool")
        table = tool.get("momlint") if isinstance(tool, dict) else None
        if table is None:
            return None
        if not isinstance(table, dict):
            raise UsageError(f"{shown}: tool.momlint must be a table")
    return _Reader(shown, os.path.dirname(os.path.abspath(path)), table).config()


def _shown(path: str) -> str:
    return relative_path(path) if is_within(path, os.curdir) else path


def _brief(value: object) -> str:
    try:
        written = repr(value)
    except (RecursionError, ValueError):  # too deep, or a number of too many digits
        return "this"
    return written if len(written) <= _SHOWN else written[: _SHOWN - 3] + "..."


class _Reader(NamedTuple):
    """Validates a TOML table and converts it to a `Config`."""

    file: str
    base: str
    table: Mapping[str, Any]

    def config(self) -> Config:
        """Return the validated settings."""
        for key in self.table:
            if key not in KEYS:
                raise UsageError(f"{self.file}: unknown setting `{key}`{did_you_mean(key, KEYS)}")
        self._version()
        return Config(
            file=self.file,
            base=self.base,
            select=self._codes("select"),
            ignore=self._codes("ignore"),
            exclude=self._strings("exclude", self.table.get("exclude")) or (),
            fail_on=self._choice("fail-on", FAIL_ON),
            format=self._choice("format", FORMATS),
            engine=self._choice("engine", ENGINES),
            solver=self._text("solver", "the name of a solver"),
            timeout=self._timeout(),
            bound=self._text("bound", "names and numbers, such as events=3,failures=2"),
            protocol=self._flag("protocol"),
            strict=self._flag("strict"),
            allow_empty=bool(self._flag("allow-empty")),
            respect_gitignore=self._flag("respect-gitignore") is not False,
            render=self._flag("render") is not False,
            vars=self._vars(),
            images=self._images(),
            jobs=self._jobs(),
            per_file_ignores=self._per_file_ignores(),
            extend_select=self._codes("extend-select") or (),
            extend_ignore=self._codes("extend-ignore") or (),
            severity=self._severity(),
            baseline=self._text("baseline", "the path of a baseline, relative to this file"),
            rules=self._strings("rules", self.table.get("rules")) or (),
            given=tuple(key for key in KEYS if key in self.table),
        )

    def _version(self) -> None:
        value = self.table.get("version", VERSION)
        if isinstance(value, bool) or not isinstance(value, int):
            raise self._fault("version", f"the version of the settings, the number {VERSION}")
        if value > VERSION:
            raise UsageError(
                f"{self.file}: this configuration has version {value}, and this momlint reads version {VERSION}; "
                "upgrade momlint"
            )
        if value < VERSION:
            raise self._fault("version", f"the number {VERSION}")

    def _severity(self) -> tuple[tuple[str, str], ...]:
        value = self.table.get("severity")
        if value is None:
            return ()
        if not isinstance(value, dict):
            raise self._fault("severity", "a table of codes and severities")
        self._check_lengths("severity", value)
        for code, severity in value.items():
            if not isinstance(severity, str):
                raise UsageError(f"{self.file}: severity: `{code}` must be one of {', '.join(SEVERITIES)}")
            choice(f"{self.file}: severity: `{code}`", severity, SEVERITIES)
            if code in NEVER:
                raise UsageError(f"{self.file}: severity: `{code}` is always an error, because it means no verdict")
        return tuple(value.items())

    def _text(self, key: str, wanted: str) -> str | None:
        value = self.table.get(key)
        if value is not None and (not isinstance(value, str) or not value):
            raise self._fault(key, wanted)
        return value

    def _fault(self, key: str, wanted: str) -> UsageError:
        return UsageError(f"{self.file}: the setting `{key}` must be {wanted}, not {_brief(self.table.get(key))}")

    def _strings(self, key: str, value: object) -> tuple[str, ...] | None:
        if value is None:
            return None
        if not isinstance(value, list) or not all(isinstance(item, str) for item in value):
            raise self._fault(key, "a list of strings")
        self._check_lengths(key, value)
        return tuple(value)

    def _check_lengths(self, key: str, patterns: Collection[str]) -> None:
        if len(patterns) > MAX_PATTERNS or any(len(pattern) > LONGEST_PATTERN for pattern in patterns):
            raise UsageError(
                f"{self.file}: the setting `{key}` takes at most {MAX_PATTERNS:,} entries of at most "
                f"{LONGEST_PATTERN:,} characters"
            )

    def _codes(self, key: str) -> tuple[str, ...] | None:
        words = self._strings(key, self.table.get(key))
        return None if words is None else split_codes(words)

    def _choice(self, key: str, choices: tuple[str, ...]) -> Any:
        value = self.table.get(key)
        if value is None:
            return None
        if not isinstance(value, str):
            raise self._fault(key, f"one of {', '.join(choices)}")
        return choice(f"{self.file}: the setting `{key}`", value, choices)

    def _timeout(self) -> float | None:
        value = self.table.get("timeout")
        if value is None:
            return None
        if isinstance(value, bool) or not isinstance(value, (int, float)) or not value > 0:
            raise self._fault("timeout", "a number of seconds above 0")
        if value > LONGEST:
            raise self._fault("timeout", f"a number of seconds up to {LONGEST:,}")
        return float(value)

    def _flag(self, key: str) -> bool | None:
        value = self.table.get(key)
        if value is not None and not isinstance(value, bool):
            raise self._fault(key, "true or false")
        return value

    def _vars(self) -> tuple[tuple[str, str], ...]:
        table = self.table.get("vars", {})
        if not isinstance(table, dict) or any(type(value) not in (str, int) for value in table.values()):
            # The values may be secrets, so the error does not quote them.
            raise UsageError(f"{self.file}: vars must be a table of strings; put names with dots in quotes")
        return tuple((name, str(value)) for name, value in table.items())

    def _images(self) -> tuple[tuple[str, str], ...]:
        table = self.table.get("images")
        if table is None:
            return ()
        from momlint.readers.interface import unknown_image

        if not isinstance(table, dict) or not all(isinstance(meant, str) for meant in table.values()):
            raise self._fault("images", "a table of strings, with each image's name in quotes")
        self._check_lengths("images", table)
        for pattern, meant in table.items():
            if unknown := unknown_image(meant):
                repository, known = unknown
                raise UsageError(
                    f"{self.file}: images: `{pattern}` must be `{known[0]}` or a stock image such as "
                    f"`apache/kafka:3.9`, not {_brief(meant)}{did_you_mean(repository, known)}"
                )
        return tuple(table.items())

    def _jobs(self) -> int | None:
        value = self.table.get("jobs")
        if value is None:
            return None
        if isinstance(value, bool) or not isinstance(value, (int, str)):
            raise self._fault("jobs", "a whole number of at least 1, or auto")
        if isinstance(value, int) and value > MAX_JOBS:
            raise self._fault("jobs", f"a whole number of at most {MAX_JOBS:,}, or auto")
        return parse_jobs(f"{self.file}: the setting `jobs`", str(value))

    def _per_file_ignores(self) -> tuple[tuple[str, tuple[str, ...]], ...]:
        value = self.table.get("per-file-ignores")
        if value is None:
            return ()
        if not isinstance(value, dict):
            raise self._fault("per-file-ignores", "a table of file patterns and lists of codes")
        self._check_lengths("per-file-ignores", value)
        result = []
        for pattern, codes in value.items():
            if not isinstance(codes, list) or not all(isinstance(code, str) for code in codes):
                raise UsageError(f"{self.file}: per-file-ignores: `{pattern}` must have a list of codes")
            result.append((pattern, split_codes(codes)))
        return tuple(result)
