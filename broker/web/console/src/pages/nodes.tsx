// The nodes of the cluster, what can be done with them, and the moves that follow.

import { useEffect, useState } from "preact/hooks";
import type { ClusterNode, Move } from "../api";
import { count, duration, numbered, size, sum } from "../format";
import { type Loaded, useLoad, useTrail } from "../load";
import { get, messageOf, send } from "../request";
import { queryText } from "../router";
import { Action, Form } from "../ui/form";
import { Answer, Badge, Bar, Card, Heading, Name, Notice } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";
import { Disks } from "./disks";

const OPERATIONS = {
  Balance: "Spreads replicas and leaders evenly over the nodes and racks, with as few bytes moved as possible.",
  Drain: "Moves leadership to other nodes, so that this one can be stopped without a pause. Its replicas stay.",
  Undrain: "Ends the maintenance or the removal of the node, so that it leads partitions again.",
  Cancel: "Cancels all planned moves and removals.",
  Remove:
    "Moves all replicas to other nodes, then takes the node out of the cluster. Keep it running until it has left this list.",
};

const moveId = ({ topic, partition }: Move) => `${topic}-${partition}`;

const PLAN_COLUMNS: Column<Move>[] = [
  {
    title: "Partition",
    kind: "long",
    cell: (move) => <Name path={["topics", move.topic, "partitions"]}>{moveId(move)}</Name>,
  },
  { title: "From", cell: ({ from }) => numbered("node", from) },
  { title: "To", cell: ({ to }) => numbered("node", to) },
  numbers("To copy", ({ bytes }) => bytes, size),
];

const MOVE_COLUMNS: Column<Move>[] = [
  ...PLAN_COLUMNS,
  {
    title: "Progress",
    kind: "long",
    cell: ({ obstacle, is_running, bytes, bytes_left }) => {
      if (obstacle) return <Badge tone="warning">{obstacle}</Badge>;
      return is_running ? <Bar part={1 - bytes_left / bytes}>{size(bytes_left)} left</Bar> : <Badge>waiting</Badge>;
    },
  },
];

type OperationProps = { verb: keyof typeof OPERATIONS; node?: number; leaders?: number };

const isInternal = ({ topic }: Move) => topic.startsWith("__");

function OwnNodeWarning({ node }: { node?: number }) {
  const health = useLoad("health", {}, 60_000).data;
  if (!health || health.node_id !== node) return null;
  return (
    <Notice tone="warning">
      Node {node} serves this page, which stops working when the node has left. Follow the removal in the console of
      another node.
    </Notice>
  );
}

/** Shows what an operation would move, or why the controller rejects it, before it can be started. */
function Preview({ verb, node, leaders, close }: OperationProps & { close: () => void }) {
  const [plan, setPlan] = useState<Loaded<Move[]>>({});
  const operation = verb.toLowerCase();
  useEffect(() => {
    get<Move[]>(`api/moves${queryText({ operation, node })}`).then(
      (data) => setPlan({ data }),
      (error) => setPlan({ error: messageOf(error) }),
    );
  }, [operation, node]);
  return (
    <div class="form">
      <p>{OPERATIONS[verb]}</p>
      {verb === "Drain" && (
        <p>
          Node {node} leads {count(leaders ?? 0, "partition")}, internal ones included. Each gets another leader if it
          has another replica in sync.
        </p>
      )}
      {verb === "Remove" && <OwnNodeWarning node={node} />}
      <Answer of={plan}>
        {(moves) => (
          <Form
            verb={verb === "Cancel" ? "Cancel moves" : verb}
            cancelVerb="Back"
            isDangerous={verb === "Remove"}
            confirm={verb === "Remove" ? `node ${node}` : undefined}
            submit={() => send("POST", "api/moves", { operation, node }).then(close)}
            cancel={close}
          >
            {moves.length > 0 ? (
              <Card title={`${count(moves.length, "move")}, ${size(sum(moves, ({ bytes }) => bytes))} to copy`}>
                <Table
                  rows={moves.toSorted(
                    (one, other) => +isInternal(one) - +isInternal(other) || other.bytes - one.bytes,
                  )}
                  columns={PLAN_COLUMNS}
                  id={moveId}
                  empty=""
                  isShort
                />
              </Card>
            ) : (
              <p class="muted">No replica has to move.</p>
            )}
          </Form>
        )}
      </Answer>
    </div>
  );
}

function Operation({ verb, node, leaders }: OperationProps) {
  const isOfNode = node !== undefined;
  return (
    <Action
      label={verb}
      needs="ALTER"
      title={`${verb} ${isOfNode ? `node ${node}` : verb === "Cancel" ? "all moves" : "the cluster"}`}
      look={verb === "Balance" ? undefined : "small"}
    >
      {(close) => <Preview verb={verb} node={node} leaders={leaders} close={close} />}
    </Action>
  );
}

export function NodeState({ state, mode }: ClusterNode) {
  return (
    <span class="list">
      <Badge tone={state === "alive" ? "good" : "bad"}>{state}</Badge>
      {mode !== "active" && <Badge tone="warning">{mode}</Badge>}
    </span>
  );
}

const NODE_COLUMNS: Column<ClusterNode>[] = [
  {
    title: "Node",
    kind: "long",
    sort: ({ id }) => String(id),
    cell: ({ id, is_controller, is_voter, listeners, rack, release }) => (
      <>
        <span class="list">
          <Name path={["nodes", String(id)]}>Node {id}</Name>
          {is_controller ? <Badge tone="accent">controller</Badge> : is_voter && <Badge>voter</Badge>}
        </span>
        <small>
          {[...listeners.map(({ address }) => address), rack && `rack ${rack}`, release].filter(Boolean).join(" · ")}
        </small>
      </>
    ),
  },
  {
    title: "State",
    sort: ({ state, mode }) => state + mode,
    cell: (node) => <NodeState {...node} />,
  },
  numbers("Partitions led", ({ leaders }) => leaders),
  numbers("Replicas", ({ replicas }) => replicas),
  numbers("Stored", ({ log_bytes }) => log_bytes, size),
  { title: "Disk", sort: ({ free_bytes }) => free_bytes, cell: (node) => <Disks {...node} /> },
  {
    title: "Actions",
    kind: "buttons",
    cell: ({ id, mode, leaders }) => (
      <>
        {mode !== "joining" && (
          <Operation key={mode} verb={mode === "active" ? "Drain" : "Undrain"} node={id} leaders={leaders} />
        )}
        {mode !== "leaving" && <Operation verb="Remove" node={id} />}
      </>
    ),
  },
];

/** Estimates the time that is left from the progress of the last half minute. */
function Moves({ moves }: { moves: Move[] }) {
  const bytesLeft = (moves: Move[]) => sum(moves, ({ bytes_left }) => bytes_left);
  const [left, now] = [bytesLeft(moves), Date.now()];
  const [then, leftThen] = useTrail(moves, bytesLeft).find(([at]) => at > now - 30_000) ?? [now, left];
  const estimate =
    leftThen > left ? `, about ${duration(Math.max(1000, (left * (now - then)) / (leftThen - left)))}` : "";
  const progress = moves.length > 0 && `${count(moves.length, "move")}, ${size(left)} left${estimate}`;
  return (
    <Card
      title="Moves"
      aside={
        progress && (
          <span class="list">
            <span class="muted">{progress}</span> <Operation verb="Cancel" />
          </span>
        )
      }
    >
      <Table rows={moves} columns={MOVE_COLUMNS} id={moveId} empty="No partition is moving." />
    </Card>
  );
}

export function NodesPage() {
  const loaded = useLoad("nodes", {}, 2000);
  return (
    <>
      <Heading title="Nodes">{loaded.data && <Operation verb="Balance" />}</Heading>
      <Answer of={loaded}>
        {({ nodes, moves }) => (
          <>
            <Card>
              <Table rows={nodes} columns={NODE_COLUMNS} id={({ id }) => id} empty="" />
            </Card>
            <Moves moves={moves} />
          </>
        )}
      </Answer>
    </>
  );
}
