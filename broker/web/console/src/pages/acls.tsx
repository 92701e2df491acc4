// ACLs: which user may do what.

import { useState } from "preact/hooks";
import type { Acl } from "../api";
import { matches, words } from "../format";
import { useLoad } from "../load";
import { get, send } from "../request";
import { queryText, useParameter } from "../router";
import { Action, Choice, Field, Form, FormAction, type Values } from "../ui/form";
import { Answer, Badge, Card, Filter, Warnings } from "../ui/parts";
import { type Column, Table } from "../ui/table";

/** The operations that each type of resource has. */
const OPERATIONS: Record<string, string[]> = {
  TOPIC: ["READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "ALL"],
  GROUP: ["READ", "DELETE", "DESCRIBE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "ALL"],
  TRANSACTIONAL_ID: ["WRITE", "DESCRIBE", "ALL"],
  CLUSTER: [
    "DESCRIBE",
    "ALTER",
    "CREATE",
    "DESCRIBE_CONFIGS",
    "ALTER_CONFIGS",
    "IDEMPOTENT_WRITE",
    "CLUSTER_ACTION",
    "ALL",
  ],
};

const choices = (names: string[]) => names.map((name) => [name, words(name)]);
const userOf = ({ principal }: Acl) => principal.replace(/^User:(?!Group:)/, "");
const principalOf = (name: string) => (name.startsWith("Group:") ? name : `User:${name.replace(/^User:\s*/, "")}`);

function resourceOf({ resource_type, resource_name, pattern_type }: Acl): string {
  if (resource_type === "CLUSTER") return "cluster";
  return `${words(resource_type)} ${resource_name}${pattern_type === "PREFIXED" ? "*" : ""}`;
}

function sentence(acl: Acl): string {
  return `${words(acl.permission)} ${userOf(acl)} ${words(acl.operation)} on ${resourceOf(acl)}`;
}

function aclOf({ user = "", name = "kafka-cluster", host = "", ...choices }: Values) {
  const resource = name.trim();
  const isPrefix = resource.length > 1 && resource.endsWith("*");
  return {
    ...choices,
    principal: principalOf(user.trim()),
    pattern_type: isPrefix ? "PREFIXED" : "LITERAL",
    resource_name: isPrefix ? resource.slice(0, -1) : resource,
    host: host.trim() || "*",
  };
}

type SubjectProps = { type: string; setType: (type: string) => void; hasPatterns?: boolean };

/** The fields that say who uses what. */
function Subject({ type, setType, hasPatterns }: SubjectProps) {
  return (
    <>
      <div class="row">
        <Field label="User" name="user" required hint={hasPatterns && "* is all users, Group:NAME a group."} />
        <Field label="Host" name="host" placeholder="any" hint="The client's IP address." />
      </div>
      <div class="row">
        <Choice label="Resource" name="resource_type" options={choices(Object.keys(OPERATIONS))} onInput={setType} />
        {type !== "CLUSTER" && <Field label="Name" name="name" required hint={hasPatterns && "It may end in *."} />}
      </div>
    </>
  );
}

function Create({ close }: { close: () => void }) {
  const [type, setType] = useState("TOPIC");
  const [warnings, setWarnings] = useState<string[]>([]);
  // The first click only shows the warnings, if there are any.
  const create = async (values: Values) => {
    const acl = aclOf(values);
    const query = queryText({ principal: acl.principal, permission: values.permission });
    const found = await get<string[]>(`api/acl-warnings${query}`);
    if (found.some((warning) => !warnings.includes(warning))) return setWarnings(found);
    await send("POST", "api/acls", acl);
    close();
  };
  return (
    <Form verb={warnings.length > 0 ? "Create anyway" : "Create"} submit={create} cancel={close}>
      <Subject type={type} setType={setType} hasPatterns />
      <div class="row">
        <Choice label="Permission" name="permission" options={choices(["ALLOW", "DENY"])} />
        <Choice label="Operation" name="operation" options={choices(OPERATIONS[type] ?? [])} />
      </div>
      <Warnings of={warnings} />
    </Form>
  );
}

/** Asks the node what a user may do, with all ACLs, super users and defaults. */
function Check({ close }: { close: () => void }) {
  const [type, setType] = useState("TOPIC");
  const [allowed, setAllowed] = useState<string[]>();
  const check = async (values: Values) =>
    setAllowed(await get(`api/rights${queryText({ ...aclOf(values), host: values.host })}`));
  const operations = OPERATIONS[type]?.filter((operation) => operation !== "ALL") ?? [];
  const list = (isAllowed: boolean) =>
    operations
      .filter((one) => allowed?.includes(one) === isAllowed)
      .map(words)
      .join(", ") || "nothing";
  return (
    <div onInput={() => setAllowed(undefined)}>
      <Form verb="Check" submit={check} cancel={close} cancelVerb="Done">
        <Subject type={type} setType={setType} />
        <Field label="Groups in the token" name="token_groups" hint="For single sign-on, with commas between them." />
        {allowed && (
          <div class="form" role="status">
            <p>
              <Badge tone="good">allowed</Badge> {list(true)}
            </p>
            <p>
              <Badge tone="bad">denied</Badge> {list(false)}
            </p>
          </div>
        )}
      </Form>
    </div>
  );
}

export const ACL_COLUMNS: Column<Acl>[] = [
  { title: "User", kind: "long", sort: userOf, cell: (acl) => <strong>{userOf(acl)}</strong> },
  { title: "Resource", kind: "long", sort: resourceOf, cell: resourceOf },
  {
    title: "Permission",
    sort: ({ permission }) => permission,
    cell: ({ permission }) => <Badge tone={permission === "ALLOW" ? "good" : "bad"}>{words(permission)}</Badge>,
  },
  { title: "Operation", sort: ({ operation }) => operation, cell: ({ operation }) => words(operation) },
  { title: "Host", cell: ({ host }) => (host === "*" ? "any" : host) },
];

const COLUMNS: Column<Acl>[] = [
  ...ACL_COLUMNS,
  {
    title: "Actions",
    kind: "buttons",
    cell: (acl) => (
      <FormAction
        needs="ALTER"
        label="Delete"
        title={`Delete ACL: ${sentence(acl)}`}
        look="small"
        isDangerous
        submit={() => send("DELETE", "api/acls", acl)}
      >
        <p>The change applies to connected clients at once.</p>
      </FormAction>
    ),
  },
];

export function Acls() {
  const acls = useLoad("acls");
  const [filter, setFilter] = useParameter("filter");
  const groups = useLoad(filter ? "user-groups" : false).data ?? {};
  const membersOf = ({ principal }: Acl) => (principal.startsWith("Group:") && groups[principal.slice(6)]) || [];
  return (
    <>
      <div class="toolbar">
        <Filter label="Filter by user or resource" value={filter} onInput={setFilter} />
        <div class="buttons">
          {acls.data && (
            <Action label="Check permissions" onlyReads>
              {(close) => <Check close={close} />}
            </Action>
          )}
          {acls.data && (
            <Action label="Create ACL" needs="ALTER" look="primary">
              {(close) => <Create close={close} />}
            </Action>
          )}
        </div>
      </div>
      <Answer of={acls}>
        {(acls) => (
          <Card>
            <Table
              rows={acls
                .filter(
                  (acl) => userOf(acl) === "*" || matches(filter, acl.principal, resourceOf(acl), ...membersOf(acl)),
                )
                .sort((one, other) => one.principal.localeCompare(other.principal))}
              columns={COLUMNS}
              id={(acl) => JSON.stringify(acl)}
              empty={filter ? "No ACL matches the filter." : "There are no ACLs."}
            />
          </Card>
        )}
      </Answer>
    </>
  );
}
