// Who uses the cluster or one topic: the busiest clients, topics and partitions, and the problems of clients.

import { useEffect, useRef } from "preact/hooks";
import type { ActivityStatus, ClientProblemStatus, ClientUsageStatus, UsageStatus } from "../api";
import { count, duration, rounded, size } from "../format";
import { useLoad } from "../load";
import { go, link, useRoute } from "../router";
import { Field, valuesOf } from "../ui/form";
import { Answer, Badge, Card, Heading, Name } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";

const PERIODS = "Rates cover the last 20 s, totals 5 min.";

type Client = Pick<ClientUsageStatus, "user" | "client_id" | "address"> & { library?: string | null };

const clientId = ({ user, client_id, address }: Client) => JSON.stringify([user, client_id, address]);

/** The last one does not apply to partitions. */
const USAGE_COLUMNS: Column<UsageStatus>[] = [
  numbers("In/s", (usage) => usage.bytes_in_per_second, size),
  numbers("Out/s", (usage) => usage.bytes_out_per_second, size),
  numbers("Requests/s", (usage) => usage.requests_per_second, rounded),
  numbers("5 min", (usage) => usage.bytes_in + usage.bytes_out, size),
  numbers("Errors", (usage) => usage.errors),
  numbers("Throttled", (usage) => usage.throttled_ms, duration),
];

function ClientName({ user, client_id, address, library }: Client) {
  const topic = useRoute().query.get("topic") ?? "";
  return (
    <>
      <strong>{client_id || "(no client id)"}</strong>
      <small class="fields">
        {user && <a href={link(["top"], { topic, user })}>{user}</a>}
        <span>{address}</span>
        <span>{library}</span>
      </small>
    </>
  );
}

function clientColumn(title: string): Column<Client> {
  return { title, kind: "long", sort: ({ client_id }) => client_id, cell: (client) => <ClientName {...client} /> };
}

function topicColumn(title: string): Column<{ topic: string | null }> {
  return {
    title,
    kind: "long",
    sort: ({ topic }) => topic ?? "",
    cell: ({ topic }) => topic && <Name path={["topics", topic, "clients"]} />,
  };
}

function Cause({ error, api, topic, quota, is_lasting }: ClientProblemStatus) {
  return (
    <>
      <Badge tone={is_lasting ? "warning" : "plain"}>{error ?? `throttled by ${quota}`}</Badge>
      <small>{[api, topic && `topic ${topic}`, !is_lasting && "normal error"].filter(Boolean).join(" · ")}</small>
    </>
  );
}

const PROBLEM_COLUMNS: Column<ClientProblemStatus>[] = [
  clientColumn("Client"),
  { title: "Problem", kind: "long", cell: (problem) => <Cause {...problem} /> },
  {
    title: "5 min",
    kind: "number",
    cell: (row) => (row.error ? count(row.count, "time") : duration(row.throttled_ms)),
  },
  { title: "Last", kind: "number", cell: ({ idle_ms }) => `${duration(idle_ms)} ago` },
];

function Problems({ problems }: ActivityStatus) {
  if (problems.length === 0) return null;
  const id = (row: ClientProblemStatus) => [clientId(row), row.error, row.api, row.topic, row.quota].join();
  return (
    <Card title="Problems">
      <Table rows={problems} columns={PROBLEM_COLUMNS} id={id} empty="" />
    </Card>
  );
}

function Activity(activity: ActivityStatus) {
  const { clients, other_clients, topics, partitions } = activity;
  const others = { ...other_clients, user: "", client_id: "(others)", address: "", library: null, topic: null };
  return (
    <>
      <div class="clients">
        <Card title="Clients">
          <Table<ClientUsageStatus>
            rows={Object.values(other_clients).some(Boolean) ? [...clients, others] : clients}
            columns={[clientColumn("Client"), ...USAGE_COLUMNS, topicColumn("Main topic")]}
            id={clientId}
            empty="No client was active."
          />
        </Card>
      </div>
      <Problems {...activity} />
      {topics.length > 0 && (
        <Card title="Topics">
          <Table rows={topics} columns={[topicColumn("Topic"), ...USAGE_COLUMNS]} id={({ topic }) => topic} empty="" />
        </Card>
      )}
      {partitions.length > 0 && (
        <Card title="Partitions">
          <Table
            rows={partitions}
            columns={[
              topicColumn("Topic"),
              { title: "Partition", kind: "number", cell: ({ partition }) => partition },
              ...USAGE_COLUMNS.slice(0, -1),
            ]}
            id={({ topic, partition }) => `${topic}/${partition}`}
            empty=""
          />
        </Card>
      )}
    </>
  );
}

export function TopPage() {
  const { query } = useRoute();
  const topic = query.get("topic") ?? "";
  const user = query.get("user") ?? "";
  const form = useRef<HTMLFormElement>(null);
  // biome-ignore lint/correctness/useExhaustiveDependencies: a link or Back replaces what the user has typed
  useEffect(() => form.current?.reset(), [topic, user]);
  return (
    <>
      <Heading title="Top" about={`The busiest clients, topics and partitions. ${PERIODS}`} />
      <form
        ref={form}
        class="row"
        onSubmit={(event) => {
          event.preventDefault();
          const values = valuesOf(event.currentTarget);
          go(["top"], { topic: values.topic?.trim(), user: values.user?.trim() });
        }}
      >
        <Field label="Topic" name="topic" type="search" initial={topic} placeholder="all" />
        <Field label="User" name="user" type="search" initial={user} placeholder="all" />
        <button type="submit">Filter</button>
      </form>
      <Answer of={useLoad("top", { topic, user }, 2000)}>{(activity) => <Activity {...activity} />}</Answer>
    </>
  );
}

function ClientCard({ noun, clients }: { noun: string; clients: ClientUsageStatus[] }) {
  const columns = [clientColumn(noun), ...USAGE_COLUMNS];
  return (
    <Card title={`${noun}s`}>
      <Table<ClientUsageStatus> rows={clients} columns={columns} id={clientId} empty="None in the last 5 min." />
    </Card>
  );
}

/** The clients that write and read a topic, and their problems with it. */
export function TopicClients({ topic }: { topic: string }) {
  return (
    <Answer of={useLoad("top", { topic }, 2000)}>
      {(activity) => (
        <>
          <p class="muted">
            {PERIODS} <a href={link(["top"], { topic })}>Show the busiest partitions</a>
          </p>
          <ClientCard noun="Writer" clients={activity.clients.filter(({ bytes_in }) => bytes_in > 0)} />
          <ClientCard noun="Reader" clients={activity.clients.filter(({ bytes_out }) => bytes_out > 0)} />
          <Problems {...activity} />
        </>
      )}
    </Answer>
  );
}
