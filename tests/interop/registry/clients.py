"""Starts the clients. Those for Go and JavaScript are processes that answer each line of JSON with one."""

import dataclasses
import json
import os
import select
import subprocess
from pathlib import Path
from typing import Any, Protocol

from tests.harness.check import Failure
from tests.harness.programs import INTEROP
from tests.interop.registry.cases import Job
from tests.interop.registry.nodes import DEADLINE_S, PASSWORD, Nodes

HERE = Path(__file__).resolve().parent


class Rejected(Failure):
    """An error as a client reports it. The code is the registry's, or the HTTP status if the client tells only that."""

    def __init__(self, message: str, code: int | None) -> None:
        super().__init__(message)
        self.code = code


class Client(Protocol):
    def ask(self, action: str, job: Job) -> Any:
        """Does `write`, `read` or `administer`. Each job gets a new client of the registry, so that nothing comes from a cache."""

    def close(self) -> None: ...


class ExternalClient:
    def __init__(self, name: str, nodes: Nodes, folder: Path) -> None:
        self.log = folder / f"{name}.log"
        home = INTEROP / "registry"
        settings = {"bootstrap": nodes.cluster.address, "ca": nodes.ca, "user": name, "password": PASSWORD}
        settings["descriptors"] = str(home / "generated" / "descriptors")

        program = [home / "go-clients"] if name.endswith("-go") else ["node", HERE / "node" / "client.js"]
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(
                [*program, name, json.dumps(settings)],
                env=os.environ | {"NODE_PATH": str(home / name / "node_modules")},
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
            )

    def ask(self, action: str, job: Job) -> Any:
        assert self.process.stdin and self.process.stdout
        print(json.dumps({"action": action, "job": dataclasses.asdict(job)}), file=self.process.stdin, flush=True)
        is_ready = select.select([self.process.stdout], [], [], DEADLINE_S)[0]
        line = self.process.stdout.readline() if is_ready else ""
        if not line:
            raise RuntimeError(f"no answer to `{action}` for {job.topic}: see {self.log}")

        answer = json.loads(line)
        if "error" in answer:
            raise Rejected(answer["error"], answer.get("code"))
        return answer["value"]

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
