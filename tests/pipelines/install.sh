#!/usr/bin/env bash
# Functions for the scripts of a pipeline, which source this file. They install pinned versions into
# target/pipelines/NAME, and are quick when those are there.
set -euo pipefail
pipelines=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$pipelines/../.." && pwd)
installed=$root/target/pipelines

# Runs a command with an empty folder as its last argument, unless it has filled that folder for the same versions before.
install_once() { # name, text that pins the versions, command...
  local name=$1 folder=$installed/$1 versions=$2
  shift 2
  mkdir -p "${folder%/*}"
  (
    flock 9
    if [ "$(cat "$folder/.versions" 2> /dev/null)" = "$versions" ]; then exit; fi
    echo "installing into target/pipelines/$name"
    rm -rf "$folder"
    mkdir "$folder"
    "$@" "$folder"
    printf '%s\n' "$versions" > "$folder/.versions"
  ) 9> "$folder.lock"
}

install_python() { install_once "$1" "$(cat "$2")" create_venv "$2"; } # name, requirements.txt with all dependencies
create_venv() {
  "$root/tests/scripts/require" python
  python3 -m venv "$2"
  "$2/bin/python3" -m pip install -q --disable-pip-version-check --no-deps --no-compile -r "$1"
}

install_duckdb() { "$root/tests/archive/install" > /dev/null; }

install_jars() { # name, pom.xml
  install_once "$1" "$(cat "$2")" copy_jars "$2"
}
copy_jars() {
  "$root/tests/scripts/require" java maven
  MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${MAVEN_OPTS:-}" \
    mvn -q -B -f "$1" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$2"
}

# Prints the output of a command only if it fails.
quietly() {
  local output
  output=$("$@" 2>&1) || { echo "$output" >&2; exit 1; }
}

# Unpacks Debian packages, and those of their dependencies that the host lacks. Installing them would start system services, and
# rsyslog and syslog-ng would remove each other.
install_debian() { install_once "$1" "${*:2}" unpack_debian "${*:2}"; } # name, PACKAGE=VERSION...
unpack_debian() {
  local packages plan file options=()
  read -ra packages <<< "$1"
  local simulate=(install --simulate --reinstall --allow-downgrades --no-install-recommends "${packages[@]}")
  command -v apt-get > /dev/null || { echo "there is no apt-get here: this pipeline needs Debian 12 for $1" >&2; exit 1; }
  cd "$2"
  if ! apt-get "${simulate[@]}" &> /dev/null; then
    # The host's list of packages is missing or old. A private one needs no root.
    mkdir -p lists/partial
    options=(-o "Dir::State::Lists=$2/lists" -o "Dir::Cache=$2/lists")
    quietly apt-get -qq "${options[@]}" update --error-on=any
  fi
  plan=$(LC_ALL=C apt-get "${options[@]}" "${simulate[@]}")
  mapfile -t packages < <(sed -nE 's/^Inst ([^ ]+) [^(]*\(([^ ]+) .*/\1=\2/p' <<< "$plan")
  quietly apt-get -qq "${options[@]}" download "${packages[@]}"
  for file in *.deb; do dpkg-deb --extract "$file" .; done
  rm -rf lists ./*.deb
}

# Runs the test of a pipeline. Unless BINARY names the broker, it builds one as a user would, without the lints.
drive() { # name of the pipeline, options of pytest...
  if [ -z "${BINARY:-}" ]; then
    command -v cargo > /dev/null || { echo "cargo is missing, and has to build Highwater: install Rust with rustup" >&2; exit 1; }
    (cd "$root" && cargo build --locked)
    export BINARY=${CARGO_TARGET_DIR:-$root/target}/debug/highwater
  fi
  exec "$root/tests/pytest" "$pipelines/$1" "${@:2}"
}
