# Builds the image of a release from source, for the architecture of this host: docker build --tag highwater .
FROM rust:1.100.1-slim-bookworm AS build
RUN apt-get update && apt-get install --yes --no-install-recommends busybox-static make python3
WORKDIR /source
COPY . .
# The commit that `highwater --version` names.
ARG BUILD_COMMIT=unknown
# `release`, or `dev` for an unoptimized build that takes a fraction of the time.
ARG BUILD_PROFILE=release
# The build uses fewer jobs if memory is short.
ARG CARGO_BUILD_JOBS=default
# With these caches, the next build compiles only the crates that have changed.
RUN --mount=type=cache,id=highwater-crates,target=/usr/local/cargo/registry,sharing=locked \
    --mount=type=cache,id=highwater-build,target=/cache,sharing=locked \
    broker/container/compile "$BUILD_PROFILE" /cache \
    && broker/package/notices /notices \
    && NOTICES=/notices broker/container/collect /cache/highwater /collected
WORKDIR /image
RUN tar --extract --file /collected/root.tar && tar --extract --file /collected/writable.tar

# The binary, its libraries, and two small shells. broker/container/collect uses this stage for releases too.
FROM scratch
COPY --from=build /image /
ENV PATH=/usr/local/bin:/opt/kafka/bin:/bin KAFKA_HOME=/opt/kafka HIGHWATER_CONFIG=/etc/highwater/highwater.toml
USER 1000:0
VOLUME /var/lib/highwater
# Clients, the other nodes, HTTP.
EXPOSE 9092 9093 8080
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=5s CMD ["highwater", "health", "--ready"]
ENTRYPOINT ["/entrypoint.sh"]
CMD ["serve"]
