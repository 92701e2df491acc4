// One node: its disks, its addresses and its settings.

import type { ClusterNode } from "../api";
import { number, size } from "../format";
import { useLoad } from "../load";
import { useMay } from "../session";
import { Answer, Card, Figures, Heading, Notice } from "../ui/parts";
import { type Column, Table } from "../ui/table";
import { DiskTable } from "./disks";
import { NodeState } from "./nodes";
import { NodeSettings } from "./settings";

type Address = { user: string; address: string };

const COLUMNS: Column<Address>[] = [
  { title: "For", kind: "long", cell: ({ user }) => user },
  { title: "Address", kind: "long", cell: ({ address }) => <code>{address}</code> },
];

function Details({ node }: { node: ClusterNode }) {
  const addresses = node.listeners.map(({ name, address }) => ({ user: `Clients of listener ${name}`, address }));
  if (node.address) addresses.push({ user: "Other nodes", address: node.address });
  return (
    <>
      <Figures
        of={{
          State: <NodeState {...node} />,
          "Partitions led": number(node.leaders),
          Replicas: number(node.replicas),
          Stored: size(node.log_bytes),
          "Disk free": size(node.free_bytes),
        }}
      />
      <DiskTable {...node} />
      <Card title="Addresses">
        <Table rows={addresses} columns={COLUMNS} id={({ user }) => user} empty="The node has not registered yet." />
      </Card>
      {useMay("DESCRIBE_CONFIGS") && (
        <>
          <div>
            <h2>Settings</h2>
            <p class="muted">
              <code>highwater cluster config</code> changes those that need no restart.
            </p>
          </div>
          <NodeSettings id={String(node.id)} />
        </>
      )}
    </>
  );
}

export function NodePage({ id }: { id: string }) {
  const loaded = useLoad("nodes");
  const node = loaded.data?.nodes.find((node) => String(node.id) === id);
  const about = node && [
    node.is_controller ? "controller" : node.is_voter && "voter",
    node.rack && `rack ${node.rack}`,
    node.release && `Highwater ${node.release}`,
  ];
  return (
    <>
      <Heading title={`Node ${id}`} parent="Nodes" about={about?.filter(Boolean).join(" · ")} />
      <Answer of={loaded}>
        {() => (node ? <Details node={node} /> : <Notice>The cluster has no node {id}.</Notice>)}
      </Answer>
    </>
  );
}
