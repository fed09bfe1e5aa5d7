code: MOM902
id: engines-disagree
title: The engines disagree, or momlint had an internal error
severity: error
since: "0.1.0"
reported_by:
  - checking/results.py
  - rules/bridged/proof.py
  - rules/interface.py
  - rules/routed/stages.py
traits:
  invalidates_correction: true
verdict:
  fault: internal error
  role: bug
why: >-
  This is a bug in momlint. If two engines disagree, neither result is reliable. After an internal error, the affected
  file is unchecked, but other files are still reported. No option, comment or baseline hides this finding, and momlint
  exits with code 2.
remedy: >-
  Please report the bug to the maintainers of the repository from which you installed momlint. Send the output of
  `momlint --version` and `python -m pip list`, your operating system, the command, and the smallest input that shows
  the bug. Add the command's output with `MOMLINT_DEBUG=1` set, which includes the traceback. Remove any secrets first.
  If the engines disagree, `--engine graph` or `--engine smt` shows the answer of each.
mend: >-
  No automatic fix: this is a bug in momlint.
