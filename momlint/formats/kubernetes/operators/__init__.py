"""The readers of custom resources. `momlint.formats.kubernetes.registry` lists them."""
