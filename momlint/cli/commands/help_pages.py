"""Lays out the help. ``-h`` fits on a screen of 80 by 24 characters, and ``--help`` has everything.

typer's own help panels need rich, and its plain help shows the Python types of arguments.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import cache
from typing import Annotated, Any, ClassVar, TypeVar

import typer
from typer.core import TyperCommand, TyperGroup

_Function = TypeVar("_Function", bound=Callable[..., None])
#: In ``-h``, the description of an option with a longer name starts on the next line.
_NAME_WIDTH = 22


def help_layout(*brief: str, sections: Mapping[str, Sequence[str]] | None = None) -> Callable[[_Function], _Function]:
    """Return a decorator that names the options in a command's ``-h``. Without it, ``-h`` lists them all.

    `sections` puts every parameter under a heading in ``--help``. Both take the names of the function's parameters.
    """

    def decorate(command: _Function) -> _Function:
        # typer copies these attributes to the command's callback.
        vars(command).update(brief_options=brief, help_sections=sections)
        return command

    return decorate


def argument_usage(argument: Any) -> str:
    """Return an argument as a usage line shows it, such as ``[PATH...]``."""
    return str(argument.metavar) if argument.required else f"[{argument.metavar}]"


def is_argument(parameter: Any) -> bool:
    """Return whether a parameter is positional."""
    return bool(parameter.param_type_name == "argument")


def _print_brief_help(ctx: typer.Context, requested: bool) -> None:
    if not requested or ctx.resilient_parsing:
        return
    command: Any = ctx.command
    formatter = ctx.make_formatter()
    command.format_usage(ctx, formatter)
    formatter.write_paragraph()
    formatter.write_text(_summary(command))
    command.format_brief_help(ctx, formatter)
    typer.echo(formatter.getvalue(), nl=False)
    raise typer.Exit


def _print_full_help(ctx: typer.Context, requested: bool) -> None:
    if requested and not ctx.resilient_parsing:
        typer.echo(ctx.get_help())
        raise typer.Exit


def _declare_help_options(
    brief_help: Annotated[
        bool, typer.Option("-h", callback=_print_brief_help, is_eager=True, help="Show a summary and exit.")
    ] = False,
    help: Annotated[
        bool, typer.Option("--help", callback=_print_full_help, is_eager=True, help="Show the full help and exit.")
    ] = False,
) -> None:
    pass


@cache
def _help_options() -> list[Any]:
    """Build ``-h`` and ``--help`` from a signature, because the constructor of an option differs between versions."""
    holder = typer.Typer(add_completion=False)
    holder.command()(_declare_help_options)
    options = typer.main.get_command(holder).params
    for option in options:
        option.expose_value = False
    return options


class Command(TyperCommand):
    """A command whose help follows its `help_layout`."""

    def get_params(self, ctx: Any) -> list[Any]:
        """Return the parameters, with ``-h`` and ``--help`` as separate options."""
        return [*self.params, *_help_options()]

    def collect_usage_pieces(self, ctx: Any) -> list[str]:
        """Return the words of the usage line that follow the command's name."""
        return ["[OPTIONS]", *map(argument_usage, filter(is_argument, self.params))]

    def format_options(self, ctx: Any, formatter: Any) -> None:
        """Write each heading of ``--help`` with its parameters."""
        parameters = {parameter.name: parameter for parameter in self.get_params(ctx) if not parameter.hidden}
        sections = getattr(self.callback, "help_sections", None) or {
            "Arguments": [name for name, parameter in parameters.items() if is_argument(parameter)],
            "Options": [name for name, parameter in parameters.items() if not is_argument(parameter)],
        }
        for heading, names in sections.items():
            if names:
                with formatter.section(heading):
                    formatter.write_dl([_row(parameters[name], ctx) for name in names])

    def format_brief_help(self, ctx: Any, formatter: Any) -> None:
        """Write the arguments and the most used options."""
        parameters: list[Any] = self.params
        options = {option.name: option for option in parameters if not is_argument(option) and not option.hidden}
        names = getattr(self.callback, "brief_options", options)
        listed = [*filter(is_argument, parameters), *(options[name] for name in names)]
        formatter.write_paragraph()
        with formatter.indentation():
            formatter.write_dl([_row(parameter, ctx) for parameter in listed], col_max=_NAME_WIDTH)
        formatter.write_paragraph()
        formatter.write_text(f"Run `{ctx.command_path} --help` for the full help.")


class Group(TyperGroup):
    """A command with subcommands."""

    #: The subcommands under each heading. ``-h`` describes those of the first heading, and only names the others.
    sections: ClassVar[Mapping[str, Collection[str]]] = {}

    def get_params(self, ctx: Any) -> list[Any]:
        """Return the parameters, with ``-h`` and ``--help`` as separate options."""
        return [*self.params, *_help_options()]

    def format_commands(self, ctx: Any, formatter: Any) -> None:
        """Write each heading of ``--help`` with the summaries of its commands."""
        for heading, names in self._headings():
            self._describe(heading, names, formatter)

    def format_brief_help(self, ctx: Any, formatter: Any) -> None:
        """Write the summaries of the most used commands, and the names of the others."""
        first, *others = self._headings()
        self._describe(*first, formatter)
        if others:
            with formatter.section("Other commands"):
                formatter.write_dl([(heading, ", ".join(names)) for heading, names in others])
        formatter.write_paragraph()
        formatter.write_text(
            f"Run `{ctx.command_path} COMMAND -h` for its main options, or `--help` for the full help."
        )

    def _headings(self) -> list[tuple[str, Collection[str]]]:
        return list(self.sections.items()) or [("Commands", self.commands)]

    def _describe(self, heading: str, names: Collection[str], formatter: Any) -> None:
        width = max(map(len, self.commands))
        with formatter.section(heading):
            formatter.write_dl([(name.ljust(width), _summary(self.commands[name])) for name in names])


def _summary(command: Any) -> str:
    return str(command.help).partition("\n")[0]


def _row(parameter: Any, ctx: Any) -> tuple[str, str]:
    name, description = parameter.get_help_record(ctx)
    return parameter.metavar if is_argument(parameter) else name, description
