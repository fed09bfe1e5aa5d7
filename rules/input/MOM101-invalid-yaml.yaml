code: MOM101
id: invalid-yaml
title: The file is not valid YAML
severity: error
since: "0.1.0"
reported_by:
  - model/topology/short_forms/row_tables.py
  - readers/products/config_tree.py
  - readers/products/kafka/mirrors/connect.py
  - readers/products/mqtt/hocon_syntax.py
  - readers/products/rabbitmq/syntax/json_objects.py
  - readers/products/xml_syntax.py
  - source/decoding.py
  - source/yaml_errors.py
  - source/yaml_nodes.py
traits:
  leaves_input_unread: true
  is_syntax_error: true
  invalidates_correction: true
verdict:
  fault: input error
  role: unread
why: >-
  momlint cannot check a document that it cannot parse, and it does not guess the content. It still checks the other
  documents and files.
remedy: >-
  Correct the syntax at the reported location. Indent with spaces, and close all brackets and quotes. Quote a value that
  contains a colon followed by a space, or starts with one of `[]{}*&!|>%@`.
mend: >-
  No automatic fix: momlint cannot infer the intended text.
bad: |
  momlint: 1
  brokers: {1: , 2:
  links: []
good: |
  momlint: 1
  brokers: {1: , 2: }
  links:
    - {between: [1, 2]}
