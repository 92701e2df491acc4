// From the id in a record, or in a list of references, to the versions that have it.

import { useEffect } from "preact/hooks";
import type { SchemaName } from "../api";
import { useAddress, useLoad } from "../load";
import { link, useParameter } from "../router";
import { Answer, Card, Heading } from "../ui/parts";
import { Table } from "../ui/table";
import { address, formatName, qualified, SELDOM } from "./registry";

type Holder = { subject: string; version: number };

export function SchemaLink({ part, topic, id, type }: SchemaName & { part: string; topic: string }) {
  return <a href={link(["schema", `${id}`], { topic, part })}>{`${part}: ${formatName(type)}, id ${id}`}</a>;
}

export function VersionLink({ subject, version }: Holder) {
  return (
    <a class="name" href={link(["schemas", subject], { version })}>
      {`${subject}, version ${version}`}
    </a>
  );
}

/** Goes on to the only version with an id, or to that of the topic's own subject. Otherwise it lists them. */
export function SchemaIdPage({ id }: { id: string }) {
  const [[topic], [part], [given]] = [useParameter("topic"), useParameter("part"), useParameter("context")];
  const details = useLoad(!!topic && "partitions", { topic }, SELDOM);
  const context = topic ? details.data?.schema_context : given || ".";
  const query = { subject: context && qualified(context, ""), deleted: "true" };
  const holders = useAddress<Holder[]>(context ? address("schemas/ids", id, "/versions", query) : "", SELDOM);
  const own = holders.data?.find(({ subject }) => subject === qualified(context ?? "", `${topic}-${part}`));
  const target = own ?? (holders.data?.length === 1 ? holders.data[0] : undefined);
  useEffect(() => {
    if (target) location.replace(link(["schemas", target.subject], { version: target.version }));
  }, [target]);
  return (
    <>
      <Heading title={`Schema ${id}`} parent="Schemas" />
      <Answer of={{ ...holders, error: holders.error ?? details.error }}>
        {(rows) => (
          <Card>
            <Table
              rows={rows}
              columns={[{ title: "Version with this id", kind: "long", cell: (row) => <VersionLink {...row} /> }]}
              id={({ subject, version }) => `${version} ${subject}`}
              empty="Only subjects that you may not see have this id."
            />
          </Card>
        )}
      </Answer>
    </>
  );
}
