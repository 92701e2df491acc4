// What prefixes of names use, beside their limits.

import type { Limit } from "../api";
import { number, size, UNKNOWN } from "../format";
import { useLoad } from "../load";
import { Bar, Card } from "../ui/parts";
import { type Column, Table } from "../ui/table";

function Use({ limit }: { limit: Limit }) {
  const { name, max, used, topics_outside } = limit;
  if (max === null || used === null) {
    return <>{topics_outside.length > 0 ? `Outside: ${topics_outside.join(", ")}` : UNKNOWN}</>;
  }
  const part = used / max;
  return (
    <Bar part={part} tone={part >= 0.95 ? "bad" : part >= 0.8 ? "warning" : "plain"}>
      {name === "partitions" ? number(used) : size(used)}
    </Bar>
  );
}

const COLUMNS: Column<Limit>[] = [
  { title: "Prefix", kind: "long", sort: ({ prefix }) => prefix, cell: ({ prefix }) => <strong>{prefix}</strong> },
  { title: "Limit", sort: ({ name }) => name, cell: ({ name }) => name },
  { title: "Value", cell: ({ value }) => value },
  {
    title: "Used",
    kind: "long",
    sort: ({ used, max }) => (used ?? 0) / (max || 1),
    cell: (limit) => <Use limit={limit} />,
  },
];

/** Shows nothing in a cluster without limits. */
export function PrefixLimits() {
  const limits = useLoad("limits").data;
  if (!limits?.length) return null;
  return (
    <Card title="Limits">
      <Table
        rows={limits}
        columns={COLUMNS}
        id={({ prefix, name }) => `${prefix} ${name}`}
        empty="There are no limits."
      />
    </Card>
  );
}
