"""Prints the plan of a proved Kafka design as Strimzi's resources, for ``render --to strimzi``.

Start with `printing`, which fills the templates in ``templates/strimzi/``. Each site stands for a Kubernetes cluster:

    base/east/kustomization.yaml
    base/east/east.yaml                     a cluster, with its pools, topics and users
    base/west/mirrors/east-to-west.yaml     a flow, at its target
    overlays/east/kustomization.yaml        the owner's namespace, storage and resources

`names` has the names and places of the resources, and `refusals` what no resource can hold. `target` compares the files
with the folder, and tells the user how to apply them. `momlint.tools.folders` has what other targets share.
"""
