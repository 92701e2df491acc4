// The event log of all nodes, newest first.

import type { ClusterEvent } from "../api";
import { matches, numbered, time } from "../format";
import { useLoad } from "../load";
import { useParameter } from "../router";
import { Answer, Badge, Card, Filter, Heading, Toggle } from "../ui/parts";
import { type Column, Table } from "../ui/table";

const isTrouble = ({ level }: ClusterEvent) => level.toLowerCase() !== "info";

/** Whether an event has the text of a filter. "node 2" finds the events about node 2, and those that only it reports. */
function isFound(filter: string, { message, fields, nodes }: ClusterEvent): boolean {
  const texts = [message, ...fields.flatMap(([name, value]) => [`${name}=${value}`, `${name} ${value}`])];
  const node = /^\s*node\s+(\d+)\s*$/i.exec(filter)?.[1];
  if (!node) return matches(filter, ...texts);
  const mention = new RegExp(`(node|broker|leader|controller|^from|^to)(_id)?[ =:]${node}(?!\\w|\\.\\d)`);
  return `${nodes}` === node || texts.some((text) => mention.test(text));
}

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
  const isShown = (event: ClusterEvent) => (!trouble || isTrouble(event)) && isFound(filter, event);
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
