#!/bin/sh
# Translates calls of Kafka's scripts into highwater commands, as far as health checks, init containers and people
# commonly use them. The image contains links to this file under the names of these scripts.
set -eu
tool=$(basename "$0" .sh)
verb='' topic='' group='' partitions='' offset='' mode='' lenient='' trial=--dry-run entity=topics internal=--internal every='' broker=''
config='' who='' timestamp='' partition='' position='' key='' value_shown=yes separator='\t' end='\n'

refuse() {
  echo "$tool: $1; see highwater --help" >&2
  exit 2
}
note() { echo "$tool: $1" >&2; }
# Run a command of highwater with the properties that say how to connect.
highwater() { command highwater "$@" ${config:+--command-config "$config"}; }

# Tools without Kafka's usual options, or without any effect here.
case $tool in
  kafka-storage)
    case $* in
      random-uuid) head -c 16 /dev/urandom | base64 | tr '+/' '-_' | tr -d '=' ;;
      *--add-scram* | *" -S "*) refuse "set HIGHWATER_ADMIN and HIGHWATER_ADMIN_PASSWORD for a first user" ;;
      *) note "data directories need no formatting here" ;;
    esac
    exit ;;
  kafka-server-start)
    config=''
    while [ $# -gt 0 ]; do
      case $1 in
        -daemon) ;;
        --override) [ $# -gt 1 ] || refuse "--override needs a value"; config="$config -D $2"; shift ;;
        *) export HIGHWATER_CONFIG="${HIGHWATER_CONFIG:+$HIGHWATER_CONFIG,}$1" ;;
      esac
      shift
    done
    # shellcheck disable=SC2086 # words of KEY=VALUE
    exec highwater serve $config ;;
  kafka-server-stop) exec kill -s TERM "$(pidof highwater)" ;;
  kafka-run-class)
    case ${1-} in
      *GetOffsetShell) tool=kafka-get-offsets; shift ;;
      *) refuse "there is no Java in this image" ;;
    esac ;;
  cub)
    # Wait for brokers, as in: cub kafka-ready -b HOST:PORT BROKERS SECONDS.
    [ "${1-}" = kafka-ready ] || exit 0
    shift
    wanted='' seconds=''
    while [ $# -gt 0 ]; do
      case $1 in
        -b) export HIGHWATER_BOOTSTRAP="${2-}"; shift ;;
        -c | -z | -s) shift ;;
        *) if [ -z "$wanted" ]; then wanted=$1; else seconds=$1; fi ;;
      esac
      shift
    done
    until [ "$(highwater cluster info --json 2> /dev/null | grep -o '"host"' | wc -l)" -ge "${wanted:-1}" ]; do
      [ "${seconds:-60}" -gt 0 ] || refuse "fewer than ${wanted:-1} brokers at ${HIGHWATER_BOOTSTRAP-}"
      seconds=$((${seconds:-60} - 1))
      sleep 1
    done
    exit ;;
  zookeeper-*) note "there is no ZooKeeper here, and none is needed"; exit ;;
esac

# Split KEY=VALUE,KEY=[VALUE,VALUE] into one line per setting, without the brackets.
settings() {
  echo "$1" | awk '{
    for (at = 1; at <= length($0); at++) {
      sign = substr($0, at, 1)
      if (sign == "[") deep = 1
      else if (sign == "]") deep = 0
      else printf "%s", (sign == "," && !deep ? "\n" : sign)
    }
    print ""
  }'
}

# Move options for highwater behind those that are not read yet.
left=$#
while [ "$left" -gt 0 ]; do
  option=$1 value=''
  left=$((left - 1))
  shift
  case $option in
    --*=*) value=${option#*=} option=${option%%=*} ;;
    --list | --create | --describe | --delete | --alter | --reset-offsets | --delete-offsets | --execute | --dry-run | --export) ;;
    --if-* | --from-beginning | --to-earliest | --to-latest | --to-current | --all | --all-* | --exclude-internal*) ;;
    --*-partitions | --topics-with-overrides | --disable-rack-aware | --entity-default | --force | --verbose) ;;
    --members | --offsets | --status | --replication | --sync | --skip-message-on-error | --enable-systest-events) ;;
    --state | --compression-codec) # with a value or without
      case ${1-} in
        '' | -*) ;;
        *) if [ "$left" -gt 0 ]; then value=$1 left=$((left - 1)); shift; fi ;;
      esac ;;
    --version) exec highwater --version ;;
    --help | -h) refuse "this replaces a script of Apache Kafka" ;;
    --*)
      [ "$left" -gt 0 ] || refuse "$option needs a value"
      value=$1 left=$((left - 1))
      shift ;;
  esac
  case $option in
    --bootstrap-server | --broker-list | --bootstrap-controller) export HIGHWATER_BOOTSTRAP="$value" ;;
    --zookeeper) note "there is no ZooKeeper here; asking the broker at ${HIGHWATER_BOOTSTRAP:-127.0.0.1:9092}" ;;
    --list | --create | --describe | --delete | --alter | --reset-offsets) verb=${option#--} ;;
    --topic | --include | --whitelist) topic=$value ;;
    --entity-name | --entity-default)
      topic=$value
      case $entity in
        users) who=$who,user:${value:-*} ;;
        clients) who=$who,client:${value:-*} ;;
        ips) who=$who,address:${value:-*} ;;
      esac ;;
    --broker) topic=$value entity=brokers ;;
    --id) broker=$value ;;
    unregister) verb=unregister ;;
    --entity-type) entity=$value ;;
    --group) group=$value ;;
    --partitions | --partition) partitions=$value ;;
    --if-not-exists) lenient=--if-not-exists ;;
    --if-exists) lenient=--if-exists ;;
    --from-beginning | --to-earliest) offset=start ;;
    --to-latest) offset=end ;;
    --to-offset | --offset | --time)
      case $value in
        earliest | -2) offset=start ;;
        latest | -1) offset=end ;;
        *) offset=$value ;;
      esac ;;
    --replication-factor) set -- "$@" --replicas "$value" ;;
    --config) set -- "$@" --config "$(settings "$value")" ;;
    --add-config | --delete-config)
      if [ "$option" = --add-config ]; then change=--set; else change=--unset; fi
      IFS='
'
      for one in $(settings "$value"); do set -- "$@" "$change" "$one"; done
      unset IFS ;;
    --to-datetime) offset=@$value ;;
    --execute) trial='' ;;
    --exclude-internal*) internal='' ;;
    --under-*-partitions | --at-min-isr-partitions) mode=--under-replicated ;;
    --unavailable-partitions) mode=--leaderless ;;
    --members | --state) mode=members ;;
    --all) every=--all ;;
    --max-messages) set -- "$@" --num "$value" ;;
    --timeout-ms) set -- "$@" --idle "${value}ms" ;;
    --property | --reader-property | --formatter-property)
      case $value in
        parse.key=true | print.key=true) key=yes ;;
        print.value=false) value_shown='' ;;
        print.timestamp=true) timestamp=yes ;;
        print.partition=true) partition=yes ;;
        print.offset=true) position=yes ;;
        key.separator=*) separator=${value#*=} ;;
        line.separator=*) end=${value#*=} ;;
      esac ;;
    --command-config | --producer.config | --consumer.config) config=$value ;;
    --command-property | --producer-property | --consumer-property)
      case $value in
        group.id=*) group=${value#*=} ;;
        security.* | sasl.* | ssl.*) refuse "$option ${value%%=*} is not supported: use --command-config with a file" ;;
      esac ;;
    --*-config | --*-property | --dry-run | --all-* | --force | --verbose | --status | --replication) ;;
    --offsets | --sync | --compression-codec | --disable-rack-aware | --topics-with-overrides) ;;
    --timeout | --batch-size | --line-reader | --formatter | --*-deserializer | --isolation-level | --max-block-ms) ;;
    --request-* | --max-memory-bytes | --max-partition-memory-bytes | --message-send-max-retries | --retry-backoff-ms) ;;
    --skip-message-on-error | --enable-systest-events | --partition-size-limit-per-response | --socket-buffer-size) ;;
    -*) refuse "unsupported option $option" ;;
  esac
done

# Print names only, as Kafka's scripts do. Fail if the broker does not answer.
topics() {
  found=$(highwater topic list $internal --json) && echo "$found" | sed -n 's/.*"topic":"\([^"]*\)".*/\1/p'
}
groups() {
  found=$(highwater group list --json) && echo "$found" | sed -n 's/.*"group":"\([^"]*\)".*/\1/p'
}
# Print all topics, or those that match a list of names and patterns. Fail if there are none, unless --if-exists is set.
chosen() {
  all=$(topics)
  if [ -z "$topic" ]; then echo "$all"; return; fi
  echo "$all" | grep -Ex "$(echo "$topic" | tr , '|')" && return
  [ -n "$lenient" ] || { note "topic '$topic' does not exist"; return 1; }
}
# Describe a topic in the format of Kafka's script, because other scripts search it for partitions and leaders.
describe() {
  highwater topic describe "$1" | awk -v topic="$1" '
    NR == 1 { count = $2; replicas = $4 }
    $1 == "SETTING" { are_settings = 1; next }
    NR > 2 && !are_settings {
      partitions = partitions sprintf("\tTopic: %s\tPartition: %s\tLeader: %s\tReplicas: %s\tIsr: %s\n", topic, $1, $2, $4, $5)
    }
    are_settings { settings = settings (settings ? "," : "") $1 "=" $2 }
    END {
      printf "Topic: %s\tPartitionCount: %s\tReplicationFactor: %s\tConfigs: %s\n%s", topic, count, replicas, settings, partitions
    }'
}
# Change the password or the quotas of a user: change_user --set SCRAM-SHA-512=iterations=8192,password=PASSWORD
change_user() {
  while [ $# -gt 1 ]; do
    case $1=$2 in
      --set=SCRAM-*)
        if highwater user list --json | grep -q "\"user\":\"$topic\""; then verb=password; else verb=create; fi
        printf %s "${2##*password=}" | highwater user "$verb" "$topic" --mechanism "${2%%=*}" --new-password-file - ;;
      --unset=SCRAM-*) refuse "use highwater user delete $topic" ;;
      --set=*) highwater quota set "${who#,}" "$2" ;;
      *) highwater quota delete "${who#,}" "$2" ;;
    esac
    shift 2
  done
}
# Put the separator after each field except the last.
format=${timestamp:+CreateTime:%d$separator}${partition:+Partition:%p$separator}${position:+Offset:%o$separator}
format=$format${key:+%k$separator}${value_shown:+%v$separator}
format=${format%"$separator"}$end

case $tool:$verb in
  kafka-topics:list) chosen ;;
  kafka-topics:create) highwater topic create "$topic" ${partitions:+--partitions "$partitions"} $lenient "$@" ;;
  kafka-topics:describe)
    if [ -n "$mode" ]; then highwater partition list "$mode" ${topic:+--topic "$topic"}; exit; fi
    names=$(chosen)
    for one in $names; do describe "$one"; done ;;
  kafka-topics:alter) highwater topic add-partitions "$topic" --to "$partitions" ;;
  kafka-topics:delete)
    names=$(chosen)
    for one in $names; do highwater topic delete --yes "$one"; done ;;
  kafka-configs:*)
    case $verb:$entity in
      describe:broker*) highwater cluster config ${topic:+"$topic"} $every ;;
      alter:users | alter:clients | alter:ips) change_user "$@" ;;
      describe:users) highwater user list; highwater quota list ;;
      describe:clients | describe:ips) highwater quota list ;;
      *:[!t]*) refuse "only topics, users, clients and addresses can be changed" ;;
      describe:*) names=$(chosen); for one in $names; do highwater topic describe --configs "$one"; done ;;
      alter:*) highwater topic alter --yes "$topic" "$@" ;;
      *) refuse "use --describe or --alter" ;;
    esac ;;
  kafka-consumer-groups:list) groups ;;
  kafka-consumer-groups:describe)
    names=${group:-$(groups)}
    for one in $names; do
      if [ -n "$mode" ]; then highwater group describe "$one"; else highwater group lag "$one"; fi
    done ;;
  kafka-consumer-groups:delete) highwater group delete --yes "$group" ;;
  kafka-consumer-groups:reset-offsets)
    [ -n "$offset" ] || refuse "use --to-earliest, --to-latest, --to-offset or --to-datetime"
    # Partitions follow the topic after a colon.
    case $topic in *:*) partitions=${topic#*:} topic=${topic%%:*} ;; esac
    if [ -n "$topic" ]; then set -- --topic "$topic"; else set -- --all-topics; fi
    highwater group reset --yes "$group" "$@" ${partitions:+--partitions "$partitions"} --to "$offset" $trial ;;
  kafka-console-producer:) highwater produce --quiet --create --format "$format" "$topic" ;;
  kafka-console-consumer:)
    names=$(chosen)
    # shellcheck disable=SC2086 # a word for each topic
    highwater consume $names --format "$format" --offset "${offset:-end}" ${group:+--group "$group"} \
      ${partitions:+--partitions "$partitions"} "$@" ;;
  kafka-get-offsets:)
    place=end_offset
    if [ "$offset" = start ]; then place=log_start_offset; fi
    names=$(chosen)
    for one in $names; do
      highwater topic offsets "$one" ${partitions:+--partitions "$partitions"} --json |
        sed -n "s/.*\"$place\":\([0-9]*\).*\"partition\":\([0-9]*\).*/$one:\2:\1/p"
    done ;;
  kafka-cluster:unregister) highwater cluster unregister --yes "${broker:?use --id}" ;;
  kafka-broker-api-versions:* | kafka-cluster:* | kafka-features:describe) highwater cluster info ;;
  kafka-metadata-quorum:*) highwater cluster quorum ;;
  kafka-*-perf-test:*) refuse "use highwater bench" ;;
  kafka-leader-election:* | kafka-reassign-partitions:*) refuse "use highwater partition" ;;
  kafka-delete-records:*) refuse "use highwater topic trim" ;;
  kafka-log-dirs:* | kafka-dump-log:*) refuse "use highwater inspect for files, or highwater cluster nodes for sizes" ;;
  *) refuse "not supported; try the script from Apache Kafka's own distribution with this broker" ;;
esac
