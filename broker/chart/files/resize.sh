#!/bin/sh
# Compares the nodes of the cluster with HOSTS, the pods that there will be. resize-job.yaml sets the variables.
set -eu
# shellcheck disable=SC2086 # a word for each host
set -- $HOSTS
refuse() {
  echo "$*" >&2
  # Helm leaves a rollback pending if its hook fails. The job cannot tell a rollback from an upgrade.
  echo "If this was a rollback, Helm rejects all upgrades until you run: $FORGET_ROLLBACK" >&2
  exit 1
}

# A certificate holds its names as plain text.
is_in_certificate() {
  awk '/-END/ { exit } inside; /-BEGIN/ { inside = 1 }' "$OWN_CERTIFICATE" | tr -d '\r' | base64 -d | strings | grep -qiF "$1"
}

# The network of a new pod may need a moment.
list_nodes() {
  for _ in 1 2 3 4 5; do
    if timeout 20 highwater cluster nodes --json; then return; fi
    sleep 3
  done
  return 1
}

if ! nodes=$(list_nodes); then
  # An upgrade of the same size may be what repairs the cluster. Without Helm's lookups, the earlier size is not known.
  case $PODS_BEFORE in '' | 0 | "$#") exit 0 ;; esac
  refuse "replicaCount would change from $PODS_BEFORE to $#, and the cluster does not answer. Repair it with replicaCount=$PODS_BEFORE" \
    "first. If it has never started, or if $# is the number of its nodes, run Helm with --no-hooks."
fi
ids=$(echo "$nodes" | grep -o '"id":[0-9]*' | cut -d : -f 2 | sort -rn)
[ -n "$ids" ] || refuse "the cluster lists no nodes: $nodes"

for id in $ids; do
  if [ "$id" -gt $# ]; then
    refuse "replicaCount is $#, but the cluster still has node $id. Nothing was changed. To shrink the cluster, first run:" \
      "$IN_A_POD highwater cluster remove $id --wait --yes"
  fi
done

id=0
new=''
for host; do
  id=$((id + 1))
  if echo "$ids" | grep -qx $id; then continue; fi
  # Its pod exists, so the node was removed on purpose.
  if [ $id -le "${PODS_BEFORE:-0}" ]; then
    refuse "node $id is not in the cluster, but has a pod. If you have removed it, set replicaCount to $((id - 1))." \
      "To let it join with an empty volume, run: $IN_A_POD highwater cluster add $id=$host:9093"
  fi
  if [ -n "${OWN_CERTIFICATE:-}" ] && ! is_in_certificate "$host"; then
    refuse "the certificate does not name $host, and wildcards do not count. Nothing was changed. Put one that does into its secret first."
  fi
  new="$new $id=$host:9093"
done

for node in $new; do
  highwater cluster add "$node" --json
done
