"""Prints the plan of a proved design as a Compose project, for ``render --to compose``.

Start with `project`. Each product has a module that turns its plan (`momlint.plan`) into a `Project`, with the
templates in ``templates/compose/``. `printing` selects that module and adds ``compose.yaml``. `confirming` checks the
files against the design, together with those that `owner` finds. `folder` writes them without losing an edit, and
`secret_files` adds the certificates.

`rendering` decides what a run does. A project lists the items that outlast a restart, and `momlint.deployments.plans`
compares them with the earlier plan of the folder.
"""
