"""A loss must not depend on the name that momlint guesses for a Helm release."""

import pytest

from tests.deployments.changes.effects.histories import commit
from tests.support.renderers import require_renderers
from tests.support.repositories import check, write

FILES = {
    "chart/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
    "chart/templates/broker.yaml": """\
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}-queues
spec:
  serviceName: queues
  selector: {matchLabels: {app: queues}}
  template:
    metadata: {labels: {app: queues}}
    spec:
      containers:
        - name: broker
          image: rabbitmq:4.2.5
          volumeMounts: [{name: data, mountPath: /var/lib/rabbitmq}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
""",
}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("suffix", "old", "new", "severities"),
    [
        ("-queues", "name: shop", "name: store", []),
        ("-{{ .Chart.Name }}", "name: shop", "name: store", ["error"]),
        ("-queues", "-queues", "-broker", ["error"]),
    ],
)
def test_claims_are_lost_only_if_the_same_release_renames_them(suffix, old, new, severities, tmp_path, monkeypatch):
    require_renderers()
    monkeypatch.chdir(tmp_path)
    files = {file: text.replace("-queues", suffix) for file, text in FILES.items()}
    write(files)
    commit()
    write({file: text.replace(old, new) for file, text in files.items()})
    findings = check(render=True, base="HEAD").findings
    assert [finding.severity for finding in findings if finding.code == "MOM843"] == severities
