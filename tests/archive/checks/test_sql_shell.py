"""What a user sees of `highwater sql`: output, failures, the prompt, Ctrl-C, and a DuckDB without extensions."""

import os
import pty
import select
import shutil
import signal
import subprocess

import pytest

from tests.archive.readers import produce
from tests.harness.check import check
from tests.harness.pipeline import DUCKDB, Pipeline, say

pytestmark = [pytest.mark.long, pytest.mark.root]

READERS = DUCKDB.parents[1]
ENDLESS = "select count(*) from range(1000000000000000) where hash(range) = 0"


def sql(run: Pipeline, *arguments: str) -> list[str]:
    return [run.binary, "sql", "orders", "-b", run.address, *arguments]


def outputs_and_failures(run: Pipeline) -> None:
    printed = run.call(*sql(run, "--output", "csv", "-c", "select id, null a, 'x,y' b from orders where id = 7"))
    check(printed.splitlines() == ["id,a,b", '7,,"x,y"'], printed)
    printed = run.call(*sql(run, "--json", "--from", "-10"), input="select count(*) n from orders;\r\nselect 2 m")
    check(printed == '{"n":10}\n{"m":2}\n', printed)
    printed = run.call(*sql(run, "-c", "select 1000 + id from orders"))
    check(all(str(1000 + number) in printed for number in range(100)), printed)

    for arguments, script in (["-c", "select nope", "-c", "select 42"], ""), ([], "select nope;\nselect 42;"):
        done = subprocess.run(sql(run, *arguments), input=script, capture_output=True, text=True)
        check(done.returncode == 1 and "nope" in done.stderr and not done.stdout, str(done))
    for encoding in "utf-16-le", "utf-16-be", "utf-8":
        encoded = "\ufeff.headers off\r\nselect 'Zürich';\r\n".encode(encoding)
        answer = subprocess.run(sql(run, "--output", "csv"), input=encoded, capture_output=True)
        check("Zürich" in answer.stdout.decode(), str(answer))
    with open("/dev/full", "w") as full:
        check(subprocess.run(sql(run, "-c", "select 1"), stdout=full).returncode == 1, "a result that is not written is no failure")
    run.call("bash", "-o", "pipefail", "-c", '"$@" | head -n 1', "-", *sql(run, "--output", "csv", "-c", "from range(10000000)"))


def signals(run: Pipeline) -> None:
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        command = sql(run, "--json", "-c", ".shell echo started", "-c", ENDLESS)
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
            assert process.stdout
            check(process.stdout.readline() == "started\n", "DuckDB has not started")
            process.send_signal(number)
            # The output ends only when DuckDB has ended, too.
            process.communicate(timeout=60)
        check(process.returncode == 128 + number, f"{number.name} gives the status {process.returncode}")


def prompt(run: Pipeline) -> None:
    """The prompt survives a mistake, and Ctrl-C during a query."""
    command = sql(run)
    process, terminal = pty.fork()
    if process == 0:
        os.execve(command[0], command, dict(os.environ, TERM="dumb"))
    seen = bytearray()

    def enter(keys: str, answer: str) -> None:
        def has_answered() -> bool:
            if select.select([terminal], [], [], 0)[0]:
                seen.extend(os.read(terminal, 65536))
            return answer.encode() in seen

        seen.clear()
        os.write(terminal, keys.encode())
        run.wait_for(f"{answer!r} after {keys!r}", has_answered, seconds=60, interval=0.01)

    enter("", " D ")
    enter("select nope;\n", "Binder Error")
    enter(f"select 1200 + 34; {ENDLESS};\n", "1234")
    enter("\x03", " D ")
    enter("select count(*) + 4600 from orders;\n", "4700")
    os.write(terminal, b".quit\n")
    check(os.waitstatus_to_exitcode(os.waitpid(process, 0)[1]) == 1, "the status hides the mistake")


def without_extensions(run: Pipeline) -> None:
    """The extensions come from a folder, in place of DuckDB's server."""
    plain = next(READERS.glob("lib/*/site-packages/duckdb_cli/duckdb"))
    command = sql(run, "--duckdb", str(plain), "--json", "-c", "select count(*) n from orders")
    settings, installed = run.folder / ".duckdbrc", run.folder / ".duckdb/extensions"
    settings.write_text(f"set custom_extension_repository = '{run.folder}/empty';")
    check(run.call(*command) == '{"n":100}\n', "a topic alone needs no extension")

    command += ["--archive", "orders"]
    run.check_rejected("copy ~/.duckdb/extensions", *command)
    shutil.copytree(READERS / "extensions", installed, dirs_exist_ok=True)
    check(run.call(*command) == '{"n":100}\n', "copied extensions are not used")

    shutil.rmtree(installed)
    settings.write_text(f"set custom_extension_repository = '{READERS}/extensions';")
    check(run.call(*command) == '{"n":100}\n', "the extensions are not installed")


def test_the_shell(run: Pipeline) -> None:
    temporary = run.folder / "temporary"
    temporary.mkdir()
    os.environ.update(TMPDIR=str(temporary), HOME=str(run.folder))
    run.highwater("topic", "create", "orders", "--partitions", 1)
    produce(run, "orders", range(100))
    run.highwater("archive", "orders", "--to", "orders", "--exit")
    for case in outputs_and_failures, signals, prompt, without_extensions:
        case(run)
        check(not any(temporary.iterdir()), f"{case.__name__} leaves files behind")
        say(case.__name__.replace("_", " "))
