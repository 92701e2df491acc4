"""A group under test: its members, which are processes that say what they get, and the writer of its topic."""

import collections
import queue
import subprocess
import threading
import time

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic

from tests.harness.check import Failure
from tests.harness.wait import wait_for

DEADLINE = 60
# On a busy host, three JVMs that start at once can take a minute until their first request.
FIRST_JOIN_DEADLINE = 180


class Member:
    """A process, and what it said; python/member.py has the words."""

    def __init__(self, command, number):
        self.number, self.partitions, self.got, self.assignments = number, set(), [], 0
        # What was processed and not committed; it may come again once partitions went or the process ended.
        self.uncommitted, self.at_risk = [], collections.Counter()
        self.failures, self.expected_to_run = [], True
        # Notified after each line, and at the end.
        self.changed, self.has_ended = threading.Condition(), False
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                        text=True, errors="replace")  # fmt: skip
        self.reading = threading.Thread(target=self.read, daemon=True)
        self.reading.start()
        self.errors = queue.Queue()
        threading.Thread(target=lambda: self.errors.put(self.process.stderr.read()), daemon=True).start()

    def read(self):
        for line in self.process.stdout:
            if not line.endswith("\n"):
                break  # It was killed in the middle of the line.
            with self.changed:
                self.take(line)
                self.changed.notify_all()
        with self.changed:
            self.risk()
            self.has_ended = True
            self.changed.notify_all()

    def take(self, line):
        word, *rest = line.split()
        if word == "assigned":
            partitions = {int(one) for one in rest[0].split(",")} if rest else set()
            self.assignments += partitions != self.partitions
            self.partitions = partitions
            self.risk()
        elif word == "got":
            record = (int(rest[0]), int(rest[1]), rest[2])
            self.got.append(record)
            self.uncommitted.append(record)
        elif word == "committed":
            ends = {int(partition): int(end) for partition, end in zip(rest[::2], rest[1::2])}
            self.uncommitted = [one for one in self.uncommitted if rest and one[1] >= ends.get(one[0], 0)]
        elif word == "commit-failed":
            self.failures.append(" ".join(rest))

    def risk(self):
        self.at_risk.update(self.uncommitted)
        self.uncommitted = []

    def leave(self):
        self.expected_to_run = False
        self.process.stdin.close()
        try:
            self.process.wait(DEADLINE)
        except subprocess.TimeoutExpired:
            raise Failure(f"member {self.number} did not leave within {DEADLINE} s") from None
        self.reading.join()

    def kill(self):
        self.expected_to_run = False
        self.process.kill()
        self.process.wait()
        self.reading.join()

    def story(self):
        newest = max((int(value) for _, _, value in self.got), default=None)
        told = f"member {self.number}: {len(self.got)} records, the newest {newest}, partitions {sorted(self.partitions)}"
        if self.failures:
            told += f", {len(self.failures)} failed commits, the last: {self.failures[-1][:200]}"
        if self.expected_to_run and self.process.poll() is not None:
            told += f", ended by itself with {self.process.returncode}: {self.errors.get(timeout=5)[-1500:]}"
        return told


class Writer:
    """Writes numbered records until it is told to stop."""

    def __init__(self, bootstrap, topic):
        self.topic, self.count, self.stopping = topic, 0, threading.Event()
        self.producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "linger.ms": 5,
                                  "topic.metadata.refresh.interval.ms": 1000, "log_level": 0})  # fmt: skip
        self.written, self.failed = {}, []
        self.running = threading.Thread(target=self.run, daemon=True)
        self.running.start()

    def run(self):
        while not self.stopping.wait(0.01):
            self.producer.produce(self.topic, value=str(self.count).encode(), key=str(self.count).encode(),
                                  on_delivery=self.delivered)  # fmt: skip
            self.producer.poll(0)
            self.count += 1

    def delivered(self, error, message):
        if error:
            self.failed.append(error)
        else:
            self.written[message.value().decode()] = (message.partition(), message.offset())

    def story(self):
        state = "runs" if self.running.is_alive() else "has ended"
        return f"the writer {state}: {self.count} records sent, {len(self.written)} acknowledged, {len(self.failed)} failed {self.failed[:3]}"

    def stop(self):
        self.stopping.set()
        self.running.join()
        if self.producer.flush(DEADLINE) or self.failed:
            raise Failure(f"records could not be written: {self.failed[:3]}")


class Group:
    def __init__(self, name, cluster, partitions):
        self.name, self.cluster, self.count = f"group-{name}", cluster, partitions
        self.topic = f"topic-{name}"
        self.admin = AdminClient({"bootstrap.servers": cluster.address, "log_level": 0})
        self.admin.create_topics([NewTopic(self.topic, partitions)])[self.topic].result()
        self.writer = Writer(cluster.address, self.topic)
        self.members, self.every = [], []

    def join(self, client, instance=None):
        """Starts a member; it takes the first place that has none."""
        number = len(self.every) + 1
        member = Member(client.command(self.cluster.address, self.name, self.topic, f"member-{number}", instance), number)
        self.members.append(member)
        self.every.append(member)
        return member

    def leave(self, member):
        self.members.remove(member)
        member.leave()

    def kill(self, member):
        self.members.remove(member)
        member.kill()

    def grow(self, partitions):
        self.admin.create_partitions([NewPartitions(self.topic, partitions)])[self.topic].result()
        self.count = partitions

    def is_divided(self):
        owned = [number for member in self.members for number in member.partitions]
        return sorted(owned) == list(range(self.count)) and all(member.partitions for member in self.members)

    def divided(self, what, deadline=DEADLINE):
        """Waits until the members share all partitions, each with some and none with two, and says how long that took."""
        expected = f"{what}: partitions 0 to {self.count - 1}, each with one member, each member with one"
        return self.until(expected, self.is_divided, deadline)

    def reads_on(self, what):
        """Waits until the members have records that were written from now on."""
        first, members = self.writer.count, list(self.members)
        return self.until(f"{what}: records from {first} on", lambda: any(int(value) >= first for one in members for _, _, value in one.got[-50:]))

    def describe_with_retries(self):
        """The coordinator moves back to a node that was started again, and librdkafka does not retry this request."""
        deadline = time.monotonic() + 30
        while True:
            request = self.admin.describe_consumer_groups([self.name])[self.name]
            if request.exception() is None or time.monotonic() > deadline:
                return request.result()

    def outlives_its_coordinator(self, when):
        """Kills the node that coordinates the group and, once the others go on without it, starts it again. Says how long that took."""
        took = 0
        if len(self.cluster.brokers) > 1:
            described = self.describe_with_retries()
            self.cluster.kill(described.coordinator.id)
            took = self.reads_on(f"{when}the coordinator was killed")
        else:
            self.cluster.kill(1)
        self.cluster.start()
        return took + self.reads_on(f"{when}the coordinator was started again")

    def described(self):
        """What the coordinator says of the group."""
        try:
            found = self.admin.describe_consumer_groups([self.name], request_timeout=5)[self.name].result()
        except Exception as error:
            return f"the group cannot be described: {error}"
        members = (f"{one.client_id} {one.group_instance_id} {[at.partition for at in one.assignment.topic_partitions]}" for one in found.members)
        return f"the group: {found.state.name}, " + ", ".join(members)

    def until(self, what, is_so, deadline=DEADLINE):
        """Returns the seconds until the condition held. `what` may be a function, which is called on a failure."""

        def story():
            stories = [process.story() for process in [self.writer, *self.every]]
            return "\n  ".join([what if isinstance(what, str) else what(), *stories, self.described()])

        def check_members():
            if any(one.process.poll() is not None for one in self.members):
                raise Failure(f"a member ended: {story()}")

        begun = time.monotonic()
        wait_for(story, is_so, deadline, 0.02, check_members)
        return time.monotonic() - begun

    def judge(self):
        """Ends the group. Says how many records there were and how many came twice: each processed, none twice without cause."""
        self.writer.stop()
        written = self.writer.written

        def missing():
            got = {value for one in self.every for _, _, value in one.got}
            return [f"{value} (partition {at[0]}, offset {at[1]})" for value, at in written.items() if value not in got]

        self.until(lambda: f"{len(missing())} records were not processed, of them {', '.join(missing()[:5])}", lambda: not missing())
        for one in list(self.members):
            self.leave(one)
        times, at_risk = collections.Counter(), collections.Counter()
        for one in self.every:
            times.update(one.got)
            at_risk.update(one.at_risk)
        for (partition, offset, value), count in times.items():
            record = f"record {value} at offset {offset} of partition {partition}"
            if written.get(value) != (partition, offset):
                raise Failure(f"{record} was processed, expected {written.get(value, 'no such record')}")
            allowed = 1 + at_risk[partition, offset, value]
            if count > allowed:
                readers = [one.number for one in self.every if (partition, offset, value) in one.got]
                raise Failure(f"{record} was processed {count} times, by members {readers}: expected at most {allowed}, since it was committed\n  "
                             + "\n  ".join(one.story() for one in self.every))  # fmt: skip
        return len(times), times.total() - len(times)

    def end(self):
        """Leaves nothing running, whatever happened."""
        self.writer.stopping.set()
        for one in self.every:
            if one.process.poll() is None:
                one.kill()
