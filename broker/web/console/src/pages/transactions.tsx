// The list of transactional ids, with the oldest open transaction first.

import type { Transaction } from "../api";
import { duration, matches, words } from "../format";
import { useLoad } from "../load";
import { useParameter } from "../router";
import { Answer, Badge, Card, Filter, Heading, Name, Toggle, type Tone } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";

/** Our word for each of Kafka's states. */
const STATES: Record<string, [string, Tone]> = {
  Empty: ["idle", "plain"],
  Ongoing: ["open", "accent"],
  PrepareCommit: ["committing", "warning"],
  PrepareAbort: ["aborting", "warning"],
  CompleteCommit: ["committed", "good"],
  CompleteAbort: ["aborted", "plain"],
};

export const isUnfinished = ({ state }: { state: string }) => state === "Ongoing" || state.startsWith("Prepare");

export function TransactionState({ state }: { state: string }) {
  const [text, tone] = STATES[state] ?? [words(state), "plain"];
  return <Badge tone={tone}>{text}</Badge>;
}

const COLUMNS: Column<Transaction>[] = [
  {
    title: "Transactional id",
    kind: "long",
    sort: ({ id }) => id,
    cell: ({ id, topics }) => (
      <>
        <Name path={["transactions", id]} />
        <small>{topics.join(", ")}</small>
      </>
    ),
  },
  numbers("Open for", ({ open_ms }) => open_ms, duration),
  {
    title: "Coordinator",
    sort: ({ coordinator }) => String(coordinator),
    cell: ({ coordinator }) => `node ${coordinator}`,
  },
  { title: "State", sort: ({ state }) => state, cell: ({ state }) => <TransactionState state={state} /> },
];

export function TransactionsPage() {
  const loaded = useLoad("transactions");
  const [filter, setFilter] = useParameter("filter");
  const [open, setOpen] = useParameter("open");
  const isShown = (transaction: Transaction) =>
    (!open || isUnfinished(transaction)) && matches(filter, transaction.id, ...transaction.topics);
  return (
    <>
      <Heading
        title="Transactions"
        about="Consumers of committed records wait for the oldest open transaction of each partition."
      />
      <div class="toolbar">
        <Filter label="Filter by id or topic" value={filter} onInput={setFilter} />
        <Toggle label="Only unfinished" value={open} onInput={setOpen} />
      </div>
      <Answer of={loaded}>
        {({ transactions }) => (
          <Card>
            <Table
              rows={transactions.filter(isShown)}
              columns={COLUMNS}
              id={({ id }) => id}
              sortedBy="Open for"
              empty={filter || open ? "No transaction matches." : "There are no transactional ids that you may see."}
            />
          </Card>
        )}
      </Answer>
    </>
  );
}
