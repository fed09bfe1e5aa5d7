"""`fix` removes no link from a configuration that a packaging file embeds."""

from tests.support.repositories import run, write

COMPOSE = """\
services:
  hub:
    image: eclipse-mosquitto:2
  edge:
    image: eclipse-mosquitto:2
    configs: [{source: edge, target: /mosquitto/config/mosquitto.conf}]
configs:
  edge:
    content: |
      listener 1883
      connection first
      address hub:1883
      topic t/# out
      connection second
      address hub:1883
      topic t/# out
"""


def test_a_duplicate_in_an_inline_config_is_reported_as_not_fixed(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    write({"compose.yaml": COMPOSE})
    code, _ = run("fix", ".")
    assert "MOM804 was not fixed" in capsys.readouterr().err
    assert code in (0, 1)
    assert (tmp_path / "compose.yaml").read_text() == COMPOSE
