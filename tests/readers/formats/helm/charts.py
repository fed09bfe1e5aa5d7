"""A small chart with a NATS server and one client, which the tests vary."""

import pytest

from tests.support.repositories import check, write

METADATA = "apiVersion: v2\nname: post\nversion: 1.0.0\n"
BROKER = """\
apiVersion: v1
kind: Service
metadata:
  name: BROKER
spec:
  selector: {app: mq}
  ports:
    - port: 4222
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: BROKER
spec:
  selector:
    matchLabels: {app: mq}
  template:
    metadata:
      labels:
        app: mq
    spec:
      containers:
        - name: mq
          image: nats:2.10
"""
CLIENT = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: courier
spec:
  selector:
    matchLabels: {app: courier}
  template:
    metadata:
      labels:
        app: courier
    spec:
      containers:
        - name: courier
          image: example/courier:1
          env:
            - name: NATS_URL
              value: ADDRESS
"""
RIGHT, WRONG = "url: nats://mq:4222\n", "url: nats://mq:4300\n"
ERROR, WARNING = ["MOM808 error"], ["MOM808 warning"]


def with_helm(test):
    return pytest.mark.slow(pytest.mark.usefixtures("installed", "repository")(test))


def chart(values=WRONG, *, address="{{ .Values.url }}", broker="mq", more="", metadata="", other=""):
    """Return the files of the chart. `more` is the value of a second variable, and `other` is a further template."""
    variable = more and f"            - name: OTHER\n              value: {more}\n"
    return {
        "post/Chart.yaml": METADATA + metadata,
        "post/values.yaml": values,
        "post/templates/mq.yaml": BROKER.replace("BROKER", broker),
        "post/templates/courier.yaml": CLIENT.replace("ADDRESS", address) + variable,
        "post/templates/other.yaml": other,
    }


def dependencies(*names, origin="https://charts.example", condition=""):
    entries = (
        f"  - {{name: {name}, version: 1.0.0, repository: '{origin}', condition: '{condition}'}}\n" for name in names
    )
    return "dependencies:\n" + "".join(entries)


def checked(files, **options):
    """Check some files as a run without flags does."""
    write(files)
    return check(render=None, **options)


def faults(report):
    return sorted(f"{finding.code} {finding.severity}" for finding in report.findings if finding.severity != "note")
