#!/usr/bin/env bash
# Functions for the scripts beside this one, which source it. They run one node, whose directory and log are in $work.
binary=${BINARY:-$("$(dirname "${BASH_SOURCE[0]}")/../built" highwater)}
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
