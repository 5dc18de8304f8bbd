# docker build --tag seriatim --file deploy/Dockerfile .
# Other bases must be the same release of Debian, 12 or later. The first needs `cargo` on its PATH.
ARG BUILD_BASE=rust:1.88.0-slim-bookworm
ARG RUN_BASE=debian:12.11-slim

FROM ${BUILD_BASE} AS wheel
RUN apt-get update && apt-get install --yes --no-install-recommends g++ python3-dev python3-venv
WORKDIR /source
COPY . .
# `quick` compiles in half the time, and runs slower.
ARG SERIATIM_PROFILE=release
RUN python3 -m venv /build && /build/bin/pip wheel --no-deps --wheel-dir /wheels .

FROM ${RUN_BASE}
RUN apt-get update && apt-get install --yes --no-install-recommends python3-venv && rm -rf /var/lib/apt/lists/*
COPY --from=wheel /source/constraints.txt /wheels/
COPY --from=wheel /wheels/ /wheels/
# compose.cluster.yaml mounts volumes at /tokens and /former, which take the owner of those directories.
RUN python3 -m venv /usr/local/lib/seriatim \
    && /usr/local/lib/seriatim/bin/pip install --no-cache-dir --constraint /wheels/constraints.txt "$(ls /wheels/*.whl)[grpc,parquet,postgres,redis]" \
    && ln -s ../lib/seriatim/bin/seriatim /usr/local/bin/seriatim \
    && useradd --system --create-home --home-dir /var/lib/seriatim seriatim \
    && install --directory --owner seriatim --mode 700 /tokens /former
USER seriatim
WORKDIR /var/lib/seriatim
VOLUME /var/lib/seriatim
ENTRYPOINT ["seriatim"]
CMD ["up", "venue"]
