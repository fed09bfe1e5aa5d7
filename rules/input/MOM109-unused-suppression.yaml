code: MOM109
id: unused-suppression
title: A suppression comment is unused or malformed
severity: warning
since: "0.1.0"
reported_by:
  - checking/suppressions.py
  - deployments/changes/effects/findings.py
traits:
  invalidates_correction: true
  has_editor_fix: true
  marks_unnecessary_text: true
verdict:
  fault: input error
  unaffected: A comment changes no configuration.
why: >-
  An unused suppression would hide the next real finding on its line. A comment that is malformed or names an unknown
  rule suppresses nothing.
remedy: >-
  Remove the comment, or the code that no longer applies. Write `# momlint: ignore[MOM302]`, with commas between
  several codes.
mend: >-
  Removes the unused codes, and removes the comment if no code remains. A malformed comment is kept, because it may be
  intended for another rule.
bad: |
  momlint: 1
  brokers: {1: , 2: }
  links:
    - {between: [1, 2]}  # momlint: ignore[MOM105]
good: |
  momlint: 1
  brokers: {1: , 2: }
  links:
    - {between: [1, 2]}
