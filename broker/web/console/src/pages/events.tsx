// The event log of all nodes, newest first.

import type { ClusterEvent } from "../api";
import { matches, numbered, time } from "../format";
import { useLoad } from "../load";
import { useParameter } from "../router";
import { Answer, Badge, Card, Filter, Heading, Toggle } from "../ui/parts";
import { type Column, Table } from "../ui/table";

const isTrouble = ({ level }: ClusterEvent) => level.toLowerCase() !== "info";
const fieldsOf = ({ fields }: ClusterEvent) => fields.map(([name, value]) => `${name}=${value}`);

function Message({ event }: { event: ClusterEvent }) {
  const level = event.level.toLowerCase();
  return (
    <>
      {isTrouble(event) && <Badge tone={level === "error" ? "bad" : "warning"}>{level}</Badge>}{" "}
      <strong>{event.message}</strong>
      <small class="fields">
        {event.fields.map(([name, value]) => (
          <span key={name}>
            {name} <code>{value}</code>
          </span>
        ))}
      </small>
    </>
  );
}

const COLUMNS: Column<ClusterEvent>[] = [
  { title: "Time", cell: (event) => <time>{time(event.time)}</time> },
  { title: "Reported by", kind: "number", cell: ({ nodes }) => numbered("node", nodes) },
  { title: "Event", kind: "long", cell: (event) => <Message event={event} /> },
];

export function EventsPage() {
  const events = useLoad("events");
  const [filter, setFilter] = useParameter("filter");
  const [trouble, setTrouble] = useParameter("warnings");
  const isShown = (event: ClusterEvent) =>
    (!trouble || isTrouble(event)) && matches(filter, event.message, ...fieldsOf(event));
  return (
    <>
      <Heading title="Events" about="Elections, nodes that join and leave, and changes with the user who made them." />
      <div class="toolbar">
        <Filter label="Filter events" value={filter} onInput={setFilter} />
        <Toggle label="Only warnings and errors" value={trouble} onInput={setTrouble} />
      </div>
      <Answer of={events}>
        {({ events }) => (
          <div class="events">
            <Card>
              <Table
                rows={events.filter(isShown)}
                columns={COLUMNS}
                id={({ time, message, fields, nodes }) => JSON.stringify([time, message, fields, nodes[0]])}
                empty="No event matches."
              />
            </Card>
          </div>
        )}
      </Answer>
    </>
  );
}
