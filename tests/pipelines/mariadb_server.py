"""A private MariaDB server for one run of a pipeline."""

import getpass
from typing import Any

import pymysql

from tests.harness.pipeline import INSTALLED, Pipeline, debian_environment
from tests.harness.ports import free_port


class MariaDb:
    """Has an empty database `shop`. Its administrator logs in only through the socket in the run's folder."""

    def __init__(self, run: Pipeline, configuration: str = "") -> None:
        self.port: int = free_port()
        self.socket = run.folder / "mariadb.socket"
        base, environment = INSTALLED / "mariadb/usr", debian_environment(INSTALLED / "mariadb")
        defaults, data = run.folder / "mariadb.cnf", run.folder / "mariadb"
        defaults.write_text(f"{configuration}\n[mariadbd]\ninnodb_log_file_size = 8M\nskip_name_resolve\n")
        options = [f"--defaults-file={defaults}", f"--basedir={base}", f"--datadir={data}"]
        account = f"--auth-root-socket-user={getpass.getuser()}"
        run.call(base / "bin/mariadb-install-db", *options, account, "--skip-test-db", "--force", env=environment)
        listeners = ["--bind-address=127.0.0.1", f"--port={self.port}", f"--socket={self.socket}"]
        server = run.start("mariadb", base / "sbin/mariadbd", *options, *listeners, f"--user={getpass.getuser()}", env=environment)
        run.wait_for("MariaDB", lambda: "ready for connections" in server.output())
        self.cursor(None).execute("CREATE DATABASE shop CHARACTER SET utf8mb4")

    def cursor(self, database: str | None = "shop") -> Any:
        return pymysql.connect(unix_socket=str(self.socket), user=getpass.getuser(), database=database, autocommit=True).cursor()
