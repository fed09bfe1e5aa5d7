"""Builds a project for each service of the Serverless Framework."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence

from momlint.base.access import Access
from momlint.base.drives import is_within
from momlint.base.phrasing import phrase
from momlint.readers.formats.callers import files_matching
from momlint.readers.formats.cloudformation.intrinsics import TemplateStack
from momlint.readers.formats.cloudformation.projects import read_template
from momlint.readers.formats.filesystem import open_source
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project
from momlint.readers.formats.serverless import EVENT_NAMES, LINK_WORDS, PROGRAMS
from momlint.readers.formats.serverless.templates import PACKAGE_HELP, ServerlessService
from momlint.readers.formats.serverless.variables import ServiceVariables, symbol_name
from momlint.readers.formats.stack_outputs import ExchangeKey
from momlint.readers.formats.unread import leftovers
from momlint.source.gaps import Effect, gap
from momlint.source.garbage_collector import collector_paused
from momlint.source.values import Invalid, PackagingFile, Scalar, mapping_of, text_at

_EVENT = rf"""\{{\s*["']?(?:{EVENT_NAMES})["']?\s*:"""
#: A link in a program that builds a service, and in a module that it may import.
_IN_PROGRAM = rf"{_EVENT}|\b(?:onError|destinations)\s*:|AWS::(?:SNS::Subscription|Events::Rule)|\bRedrivePolicy\b"
_IN_MODULE = rf"""\bevents["']?\s*:\s*\[[^;]{{0,2000}}?{_EVENT}|Type["']?\s*:\s*["']AWS::(?:SNS::Subs|Events::Rule)"""


def read(files: Sequence[str], access: Access, variables: Mapping[str, str], products: Products) -> list[Project]:
    """Return a project for each service."""
    projects = []
    for file in files:
        source = open_source(file, access)
        project = Project(file, texts={file: source.text}, covers={file})
        if file.lower().endswith(PROGRAMS):
            _note_program(project, source, access)
        else:
            settings = ServiceVariables(source, access, variables)
            try:
                _read(project, settings, products)
            except Invalid as error:
                if any(re.search(LINK_WORDS, text.text) for text in settings.texts.values()):
                    project.problems.append(error.problem)
            project.texts |= settings.texts
        projects.append(project)
    return projects


@collector_paused()
def _read(project: Project, settings: ServiceVariables, products: Products) -> None:
    """Convert a service to a CloudFormation template, and read the template into `project`.

    A service without a provider, or for a cloud other than AWS, is only searched for unread links.
    """
    provider = text_at(settings.find("provider", "name")) or text_at(settings.find("provider"))
    if "provider" not in mapping_of(settings.find()) or not (provider in ("aws", "") or "${" in provider):
        project.problems += leftovers(project.file, project.texts[project.file], [], products)
        return
    syntax = mapping_of(settings.find("provider")).get("variableSyntax")
    if isinstance(syntax, Scalar) and not re.match(r"\\\$\\?\{(?!\\?\{)", syntax.value):
        raise Invalid(syntax, phrase("serverless-syntax"))
    service = ServerlessService(settings)
    stack = TemplateStack(service.template, settings.options, products)
    stack.name = service.stack_name
    if "stage" not in settings.options:
        stack.assumptions = ("default-stage",)
    stack.region = "" if "${" in settings.region() else settings.region()
    for symbol, (kind, address) in settings.symbols.items():
        if kind == "ssm":
            stack.exchange.needs[symbol] = ExchangeKey("parameter", address.partition("~")[0])
        elif kind == "cf":
            name = address.rpartition(".")[0]
            stack.exchange.needs[symbol_name(kind, name)] = ExchangeKey("stack", name)
    read_template(project, stack, settings.access)
    project.problems += service.gaps.problems
    _cover_fragments(project, service, settings, products)


def _cover_fragments(
    project: Project, service: ServerlessService, settings: ServiceVariables, products: Products
) -> None:
    """Account for the included files that declare resources, so that they are not read again as templates."""
    types = [mapping_of(entry).at.get("Type") for entry in service.template.table("Resources").values()]
    for file, text in settings.texts.items():
        used = [(at.start, at.end) for at in types if at and at.source.file == file]
        if used and file != project.file:
            project.covers.add(file)
            project.problems += leftovers(file, text, used, products)


def _note_program(project: Project, source: PackagingFile, access: Access) -> None:
    """Report a service that is a program, if it or a module in its folder has a link."""
    if not re.search(_IN_PROGRAM, source.text.text):
        modules = (file for file in files_matching(_IN_MODULE, source.file, access) if file.endswith(("js", ".ts")))
        if not any(is_within(file, source.folder) for file in modules):
            return
    key = re.search(r"""\bservice(?=["']?\s*:)""", source.text.text)
    span = source.text.span(*key.span()) if key else source.text.span(0, 1)
    project.problems.append(gap(span, phrase("serverless-program"), PACKAGE_HELP, file=source.file, effect=Effect.LINK))
