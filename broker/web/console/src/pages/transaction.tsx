// One transactional id: its last transaction, and what that holds up.

import type { TransactionDetails } from "../api";
import { duration, numbered } from "../format";
import { useLoad } from "../load";
import { send } from "../request";
import { FormAction } from "../ui/form";
import { Answer, Card, Figures, Heading, Name, Notice } from "../ui/parts";
import { type Column, Table } from "../ui/table";
import { isUnfinished, TransactionState } from "./transactions";

const TOPIC_COLUMNS: Column<[string, number[]]>[] = [
  { title: "Topic", kind: "long", cell: ([topic]) => <Name path={["topics", topic]} /> },
  { title: "Partitions", kind: "long", cell: ([, partitions]) => numbered("partition", partitions) },
];

const GROUP_COLUMNS: Column<string>[] = [
  { title: "Group", kind: "long", cell: (group) => <Name path={["groups", group]} /> },
];

function Details({ transaction }: { transaction: TransactionDetails }) {
  const { state, open_ms, timeout_ms, partitions, groups } = transaction;
  return (
    <>
      {state.startsWith("Prepare") && (
        <Notice tone="warning">
          The result is decided and cannot be changed. The partitions below have not stored it yet; if that lasts, the
          overview says why.
        </Notice>
      )}
      <Figures
        of={{ State: <TransactionState state={state} />, "Open for": duration(open_ms), Timeout: duration(timeout_ms) }}
      />
      <Card title="Partitions that wait for it">
        <Table
          rows={partitions}
          columns={TOPIC_COLUMNS}
          id={([topic]) => topic}
          empty={isUnfinished(transaction) ? "It has none in topics that you may see." : "No transaction is open."}
        />
      </Card>
      {groups.length > 0 && (
        <Card title="Groups whose offsets it holds">
          <Table rows={groups} columns={GROUP_COLUMNS} id={(group) => group} empty="" />
        </Card>
      )}
    </>
  );
}

export function TransactionPage({ id }: { id: string }) {
  const loaded = useLoad("transaction", { id });
  const { data } = loaded;
  const about =
    data && `producer id ${data.producer_id} · epoch ${data.epoch} · coordinated by node ${data.coordinator}`;
  const abort = () => send("DELETE", "api/transaction", { id });
  return (
    <>
      <Heading title={id} parent="Transactions" about={about}>
        {data?.state === "Ongoing" && data.allowed.includes("WRITE") && (
          <FormAction label="Abort" title="Abort transaction" isDangerous confirm={id} submit={abort}>
            <p>
              This aborts the transaction that is open when you confirm, in all its partitions. It also fences the
              producer, which must then be restarted.
            </p>
          </FormAction>
        )}
      </Heading>
      <Answer of={loaded}>{(data) => <Details transaction={data} />}</Answer>
    </>
  );
}
