#!/usr/bin/env python3
"""Writes a topic into files TOPIC-PARTITION-FIRST-NEXT.jsonl. The offsets in their names say where to continue."""

import base64
import fcntl
import json
import os
import re
import sys
import time
from collections import defaultdict
from pathlib import Path

import topics

NAME = re.compile(r"(.+)-(\d+)-(\d{20})-(\d{20})\.jsonl")
MAX_BUFFERED_BYTES = 64 << 20


def contents(folder: Path) -> tuple[list[Path], topics.Offsets]:
    """Returns the files of an archive and the offsets behind them."""
    # A listing can miss a file that appears meanwhile and yet have a later one, so the writer's renames wait for it.
    with (folder / ".listing").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_SH)
        names = [match for name in sorted(os.listdir(folder)) if (match := NAME.fullmatch(name))]
    offsets: topics.Offsets = {}
    for name in names:
        partition = name[1], int(name[2])
        if int(name[3]) != (expected := offsets.get(partition, 0)):
            sys.exit(f"{folder / name[0]} does not begin at offset {expected}: restore the missing file, or remove the one that overlaps")
        offsets[partition] = int(name[4])
    return [folder / name[0] for name in names], offsets


def line_of(record: topics.Record) -> str:
    fields = record._asdict()
    for name in "key", "value":
        try:
            fields[name] = None if fields[name] is None else fields[name].decode()
        except UnicodeDecodeError:
            fields[f"{name}_base64"] = base64.b64encode(fields.pop(name)).decode()
    return json.dumps(fields) + "\n"


def value_of(line: bytes) -> bytes:
    fields = json.loads(line)
    return base64.b64decode(fields["value_base64"]) if "value_base64" in fields else (fields["value"] or "").encode()


def write(path: Path, lines: list[str]) -> None:
    """Creates the whole file or, after a crash, none."""
    unfinished = path.with_name(".unfinished")
    with unfinished.open("w") as file:
        file.writelines(lines)
        file.flush()
        os.fsync(file)
    with path.with_name(".listing").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        unfinished.rename(path)


def main() -> None:
    parser = topics.parser(__doc__)
    parser.add_argument("topic")
    parser.add_argument("folder", type=Path, help="write the files here")
    parser.add_argument("--every", type=topics.seconds, default=60, metavar="SECONDS", help="write files this often (%(default)s)")
    arguments = parser.parse_args()
    arguments.folder.mkdir(parents=True, exist_ok=True)
    folder = os.open(arguments.folder, os.O_RDONLY)
    try:
        fcntl.flock(folder, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        sys.exit(f"another process writes to {arguments.folder}: stop it, or use another folder")

    _, offsets = contents(arguments.folder)
    buffered: dict[tuple[str, int], dict[int, str]] = defaultdict(dict)
    size, written_at = 0, time.monotonic()
    for records in topics.follow(arguments, [arguments.topic], offsets):
        for record in records:
            buffered[record.topic, record.partition][record.offset] = line = line_of(record)
            size += len(line)
        if size >= MAX_BUFFERED_BYTES or time.monotonic() >= written_at + arguments.every:
            for (topic, partition), lines in buffered.items():
                first, end = offsets.get((topic, partition), 0), max(lines) + 1
                write(arguments.folder / f"{topic}-{partition}-{first:020}-{end:020}.jsonl", list(lines.values()))
                os.fsync(folder)
                offsets[topic, partition] = end
            buffered.clear()
            size, written_at = 0, time.monotonic()


if __name__ == "__main__":
    topics.run(main)
