"""Prints the plan of a proved design as a Compose project, for ``render --to compose``.

Start with `project`. Each product has a module that turns its plan (`momlint.plan`) into a `Project`, with the
templates in ``templates/compose/``. `printing` selects that module and adds ``compose.yaml``. `secret_files` adds the
certificates.

`rendering` decides what a run does, and `target` writes it. `momlint.tools.folders` has what other targets share.
"""
