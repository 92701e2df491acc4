# Three nodes for development, built from this folder: `docker compose up`.
# The build is quick and unoptimized. For a release, run `BUILD_PROFILE=release docker compose up`.
#
#   Kafka from this host         127.0.0.1:19092,127.0.0.1:29092,127.0.0.1:39092
#   Kafka from other services    hw-1:9092,hw-2:9092,hw-3:9092
#   console                      http://127.0.0.1:8080/console/
#   schema registry, HTTP API    http://127.0.0.1:8080, or the port in HTTP_PORT
#
# `highwater generate compose` prints such a file for a finished image, also with TLS or more nodes.
x-node: &node
  # The three builds are equal, so Docker runs their steps once.
  build:
    context: .
    args: { BUILD_PROFILE: "${BUILD_PROFILE:-dev}", CARGO_BUILD_JOBS: "${CARGO_BUILD_JOBS:-default}" }
  # Otherwise Compose would start an existing image, even if it is from another profile or checkout.
  pull_policy: build
  restart: unless-stopped
  stop_grace_period: 30s
x-environment: &environment
  HIGHWATER_NODES: hw-1,hw-2,hw-3
  # There are no logins, so the ports are published on loopback only. For a node, this host is another one.
  HIGHWATER_HTTP__OPEN: all

services:
  hw-1: { <<: *node, hostname: hw-1, volumes: ["hw-1:/var/lib/highwater"], ports: ["127.0.0.1:19092:19092", "127.0.0.1:${HTTP_PORT:-8080}:8080"], environment: { <<: *environment, HIGHWATER_EXTERNAL: "127.0.0.1:19092" } }
  hw-2: { <<: *node, hostname: hw-2, volumes: ["hw-2:/var/lib/highwater"], ports: ["127.0.0.1:29092:29092"], environment: { <<: *environment, HIGHWATER_EXTERNAL: "127.0.0.1:29092" } }
  hw-3: { <<: *node, hostname: hw-3, volumes: ["hw-3:/var/lib/highwater"], ports: ["127.0.0.1:39092:39092"], environment: { <<: *environment, HIGHWATER_EXTERNAL: "127.0.0.1:39092" } }

volumes: { hw-1: {}, hw-2: {}, hw-3: {} }
