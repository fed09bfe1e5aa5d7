"""Builds a cluster on Kubernetes with a required queue, and checks it under a ``tolerate``."""

from tests.readers.formats.kubernetes.placement.manifests import rabbit, resource, save
from tests.support.repositories import check, write

TO_QUEUE = "'amq.topic.#': {publishers: [pottery], subscribers: [{broker: pottery, queue: firings}]}"
IN_KAFKA = "crossings: {publishers: [ferry], subscribers: [ferry]}"


def checked(documents, tolerate, more="", topic=TO_QUEUE):
    save("deploy/cluster.yaml", *documents)
    failures = f"failures:\n  tolerate: {{{tolerate}}}\n  {more}\n"
    write({"topology.yaml": f"momlint: 1\ndeployment: deploy\ntopics:\n  {topic}\n{failures}"})
    return check()


def queue(cluster="pottery", kind="quorum", **spec):
    spec |= {"name": "firings", "type": kind, "durable": True, "rabbitmqClusterReference": {"name": cluster}}
    binding = {"source": "amq.topic", "destination": "firings", "destinationType": "queue", "routingKey": "#"}
    binding["rabbitmqClusterReference"] = {"name": cluster}
    return [
        resource("rabbitmq.com/v1beta1", noun, cluster, body) for noun, body in (("Queue", spec), ("Binding", binding))
    ]


def broker(pod=None, name="pottery", **spec):
    return [rabbit(pod, name, image="rabbitmq:4.1.3", **spec), *queue(name)]
