code: MOM858
id: proof-lost
title: A change loses a proof
severity: error
since: "0.8.0"
reported_by:
  - comparison/proofs/check.py
  - comparison/proofs/routes.py
  - comparison/proofs/suppressions.py
verdict:
  fault: lost proof
  unaffected: The verdict already has the state of each requirement.
why: >-
  A requirement or a property held in the base, is still stated, and no longer holds. The warnings and gaps that withhold
  the proof then become errors, and keep their own codes. This rule has a finding only if there is no such warning or gap.
  It also names a required route that the change loses or repeats, where a gap or an old finding would hide that,
  and a fault that has grown under a suppression of the base.
  Only `check --base` runs this rule.
remedy: >-
  Restore what the check needs, or remove the requirement. To accept one loss, suppress its finding in the same change.
  Ignoring this rule turns the whole comparison of proofs off, and its severity applies to every finding that it raises.
mend: >-
  No automatic fix: the files do not show whether the loss is intended.
base: |
  ==> main.tf <==
  resource "aws_sns_topic" "orders" { name = "orders" }
  resource "aws_lambda_function" "billing" { function_name = "billing" }

  resource "aws_sns_topic_subscription" "billing" {
    topic_arn = aws_sns_topic.orders.arn
    protocol  = "lambda"
    endpoint  = aws_lambda_function.billing.arn
  }

  resource "aws_lambda_permission" "billing" {
    action        = "lambda:InvokeFunction"
    function_name = aws_lambda_function.billing.arn
    principal     = "sns.amazonaws.com"
  }

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  topics:
    orders: {publishers: [orders], subscribers: [billing]}
bad: |
  ==> main.tf <==
  resource "aws_sns_topic" "orders" { name = "orders" }
  resource "aws_lambda_function" "billing" { function_name = "billing" }

  resource "aws_sns_topic_subscription" "billing" {
    topic_arn = aws_sns_topic.orders.arn
    protocol  = "lambda"
    endpoint  = aws_lambda_function.billing.arn
  }

  resource "aws_lambda_permission" "billing" {
    action        = "lambda:InvokeFunction"
    function_name = aws_lambda_function.billing.arn
    principal     = "sns.amazonaws.com"
  }

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  topics:
    orders: {publishers: [orders], subscribers: [billing]}
    refunds: {publishers: [orders], subscribers: [orders]}
good: |
  ==> main.tf <==
  resource "aws_sns_topic" "orders" { name = "orders" }
  resource "aws_lambda_function" "billing" { function_name = "billing" }

  resource "aws_sns_topic_subscription" "billing" {
    topic_arn = aws_sns_topic.orders.arn
    protocol  = "lambda"
    endpoint  = aws_lambda_function.billing.arn
  }

  resource "aws_lambda_permission" "billing" {
    action        = "lambda:InvokeFunction"
    function_name = aws_lambda_function.billing.arn
    principal     = "sns.amazonaws.com"
  }

  ==> topology.yaml <==
  momlint: 1
  deployment: .
  topics:
    orders: {publishers: [orders], subscribers: [billing]}
    refunds: {publishers: [orders], subscribers: [billing]}
