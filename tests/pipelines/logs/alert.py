#!/usr/bin/env python3
"""Watches the index, and raises an alert for each line that contains all of the phrases. Continues where it stopped."""

import subprocess
import sys
import time

import search
import topics


def deliver(lines: str, command: str | None) -> None:
    while command and (status := subprocess.run(command, shell=True, input=lines.encode()).returncode):
        print(f"{command} ended with status {status}; trying again in 5 s", file=sys.stderr)
        time.sleep(5)
    print(lines, end="", flush=True)


def main() -> None:
    parser = search.parser(__doc__)
    parser.add_argument("--command", help="also run this shell command, with the new matches on its standard input")
    arguments = parser.parse_args()
    query = search.query_for(arguments.phrases)
    index = topics.open_output(arguments.index, "lines", "index.py")
    index.execute("CREATE TABLE IF NOT EXISTS alerts (query, command, last_row, PRIMARY KEY (query, command))")
    alert = query, arguments.command or ""
    (last_row,) = index.execute("SELECT last_row FROM alerts WHERE query = ? AND command = ?", alert).fetchone() or (0,)
    while True:
        if found := dict(search.matches(index, query, after=last_row, limit=1000)):
            deliver("".join(f"{line}\n" for line in found.values()), arguments.command)
            last_row = max(found)
            with index:
                index.execute("REPLACE INTO alerts VALUES (?, ?, ?)", (*alert, last_row))
        else:
            time.sleep(0.2)


if __name__ == "__main__":
    topics.run(main)
