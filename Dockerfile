# momlint in a container, from its wheel:
#
#   docker build --tag momlint .
#   docker run --rm --network none --volume "$PWD:/work:ro" momlint check .

# The version that the tests run with.
ARG PYTHON=3.11

FROM python:${PYTHON}-slim AS build
WORKDIR /source
COPY pyproject.toml README.md LICENSE ./
COPY momlint momlint
COPY rules rules
COPY templates templates
COPY examples/designs examples/designs
RUN python -m pip wheel --no-cache-dir --no-deps --wheel-dir /wheels .
RUN python -m venv /opt/momlint
RUN /opt/momlint/bin/python -m pip install --no-cache-dir /wheels/momlint-*.whl
# These tools are not needed at run time.
RUN /opt/momlint/bin/python -m pip uninstall --yes pip setuptools

FROM python:${PYTHON}-slim AS renderers
ARG TARGETARCH
ARG HELM=v4.2.0
ARG KUSTOMIZE=v5.8.1
WORKDIR /downloads
ADD https://get.helm.sh/helm-${HELM}-linux-${TARGETARCH}.tar.gz ./
ADD https://get.helm.sh/helm-${HELM}-linux-${TARGETARCH}.tar.gz.sha256sum helm.sums
ADD https://github.com/kubernetes-sigs/kustomize/releases/download/kustomize%2F${KUSTOMIZE}/kustomize_${KUSTOMIZE}_linux_${TARGETARCH}.tar.gz ./
ADD https://github.com/kubernetes-sigs/kustomize/releases/download/kustomize%2F${KUSTOMIZE}/checksums.txt kustomize.sums
RUN sha256sum --check --ignore-missing helm.sums kustomize.sums
RUN tar --extract --no-same-owner --file helm-*.tar.gz --strip-components 1 && tar --extract --no-same-owner --file kustomize_*.tar.gz

FROM python:${PYTHON}-slim
COPY --from=build /opt/momlint /opt/momlint
COPY --from=renderers /downloads/helm /downloads/kustomize /usr/local/bin/
# Run unprivileged. Pass `--user "$(id -u):$(id -g)"` to write reports into the mounted folder.
USER 65534:65534
WORKDIR /work
ENTRYPOINT ["/opt/momlint/bin/momlint"]
CMD ["--help"]
