"""Passes a record through the image with Testcontainers for Python, in both of its modes."""

import subprocess

from testcontainers.community.kafka import KafkaContainer

for container in [KafkaContainer("highwater"), KafkaContainer("highwater:7.6.0").with_kraft()]:
    with container:
        kcat = ["kcat", "-b", container.get_bootstrap_server(), "-t", "greetings"]
        subprocess.run([*kcat, "-P"], input=b"hello\n", check=True, timeout=60)
        assert subprocess.check_output([*kcat, "-C", "-e", "-q"], timeout=60) == b"hello\n"
        print(f"Python passed a record through {container.image}")
