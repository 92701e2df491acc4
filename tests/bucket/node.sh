#!/usr/bin/env bash
# Functions for the scripts beside this one, which source it. They run one node, whose directory and log are in $work.
binary=${BINARY:-$("$(dirname "${BASH_SOURCE[0]}")/../scripts/debug-broker")}
work=$(mktemp -d)
trap 'jobs -p | xargs -r kill; wait; rm -rf "$work"' EXIT

fail() {
  echo "failed: $*" >&2
  tail -n 20 "$work/log" >&2
  exit 1
}

await() { # what, command...
  local deadline=$((SECONDS + 60))
  until "${@:2}"; do
    [ $SECONDS -lt $deadline ] || fail "not within a minute: $1"
    sleep 0.1
  done
}

field() { python3 -c 'import json, sys; print(json.load(sys.stdin)[sys.argv[1]])' "$1"; }

start() { # flags of serve...
  rm -f "$work/ready"
  "$binary" serve --json --dir "$work/data" --kafka 127.0.0.1:0 --http 127.0.0.1:0 "$@" > "$work/ready" 2>> "$work/log" &
  node=$!
  await "the node is ready" test -s "$work/ready"
  kafka=$(field kafka < "$work/ready") http=$(field http < "$work/ready") cluster=$(field cluster_id < "$work/ready")
  export http cluster
}

stop() { kill "$node" && wait "$node"; }
hw() { "$binary" "$@" --bootstrap "$kafka"; }

# Sends a signed request to S3, in the region of the variable `region`.
s3() {
  curl --silent --show-error --fail --aws-sigv4 "aws:amz:${region:?}:s3" --header 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \
    --config <(echo "user = \"$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY\"") "$@"
}

# Starts MinIO on port 9000, with TLS and in the region of the variable `region`, and exports its keys and its CA.
start_minio() { # program, host name
  "$binary" certificates "$work/tls" --nodes "$2" > /dev/null
  install -D "$work/tls/$2/tls.crt" "$work/certs/public.crt"
  install "$work/tls/$2/tls.key" "$work/certs/private.key"
  export AWS_ACCESS_KEY_ID=test-key AWS_SECRET_ACCESS_KEY=test-secret AWS_CA_BUNDLE=$work/tls/$2/ca.crt
  export CURL_CA_BUNDLE=$AWS_CA_BUNDLE
  MINIO_ROOT_USER=$AWS_ACCESS_KEY_ID MINIO_ROOT_PASSWORD=$AWS_SECRET_ACCESS_KEY MINIO_SITE_REGION=$region MINIO_BROWSER=off MINIO_UPDATE=off \
    "$1" server --quiet --address 127.0.0.1:9000 --certs-dir "$work/certs" "$work/minio" > "$work/log" 2>&1 &
}

records_of() { hw consume "$1" --exit --format '%o %k %v\n'; }
has_logs_below() { [ "$(du -sm "$work/data/logs" | cut -f 1)" -lt "$1" ]; } # MiB

# Backs up a tiered topic and a plain one, loses the node, and compares each restored record. Sets `lost_cluster`.
check_lost_node() { # flags of serve...
  local topic flags=("$@" -D log.retention.check.interval.ms=500 -D remote.backup.ms=60000)
  start "${flags[@]}"
  hw topic create tiered -p 1 -c remote.storage.enable=true -c segment.bytes=20MiB -c local.retention.bytes=1
  hw topic create plain -p 1
  head -c 18M /dev/urandom | base64 --wrap 20000 > "$work/records"
  hw produce tiered < "$work/records"
  seq 1000 | hw produce plain
  await "the full segment is only in the bucket" has_logs_below 12
  hw consume tiered --exit --format '%v\n' | cmp - "$work/records"
  for topic in tiered plain; do records_of $topic > "$work/$topic"; done
  hw backup now
  hw backup verify --read-data
  kill -KILL "$node"
  wait "$node" 2> /dev/null || true
  rm -r "$work/data"

  lost_cluster=$cluster
  start "${flags[@]}"
  hw restore "$lost_cluster" --yes
  for topic in tiered plain; do records_of $topic | cmp - "$work/$topic"; done
  hw backup now
  hw backup verify
  stop
}
