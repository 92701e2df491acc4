// Quotas of users, clients and addresses.

import type { Quota } from "../api";
import { size, UNKNOWN } from "../format";
import { useLoad } from "../load";
import { send } from "../request";
import { Field, FormAction, type Values } from "../ui/form";
import { Answer, Card } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";

/** Kafka's name of each limit, with ours and its unit. */
const LIMITS = [
  ["producer_byte_rate", "Produce", "Bytes per second, as in 10MiB."],
  ["consumer_byte_rate", "Consume", "Bytes per second, as in 10MiB."],
  ["request_percentage", "Requests", "Percent of a core."],
  ["controller_mutation_rate", "Partitions", "Created or deleted per second."],
  ["connection_creation_rate", "Connections", "Per second, for an address."],
] as const;

/** Kafka's name of each type of entity, with ours. */
const TYPES = [
  ["user", "User"],
  ["client-id", "Client id"],
  ["ip", "Address"],
] as const;

function nameOf({ entity }: Quota): string {
  const parts = TYPES.filter(([type]) => type in entity);
  return parts.map(([type, label]) => `${label.toLowerCase()} ${entity[type] ?? "*"}`).join(", ");
}

function entityOf(values: Values): Quota["entity"] {
  const given = TYPES.map(([type]) => [type, values[type]?.trim()]).filter(([, name]) => name);
  if (given.length === 0) throw new Error("Name a user, a client id or an address.");
  return Object.fromEntries(given.map(([type, name]) => [type, name === "*" ? null : name]));
}

/** Sets the limits that have a value, and removes the others that the quota had. */
function save({ entity, limits: old }: Quota, values: Values) {
  const limits = LIMITS.map(([name]) => [name, values[name]?.trim() || null] as const);
  const changes = limits.filter(([name, value]) => value || name in old);
  if (changes.length === 0) throw new Error("Set at least one limit.");
  return send("POST", "api/quotas", { entity, limits: Object.fromEntries(changes) });
}

function Limits({ limits }: Pick<Quota, "limits">) {
  return (
    <div class="row">
      {LIMITS.map(([name, label, hint]) => (
        <Field key={name} label={label} name={name} hint={hint} initial={limits[name]?.toString()} />
      ))}
    </div>
  );
}

function amount(name: string, value: number | null): string {
  if (value === null) return UNKNOWN;
  return name.endsWith("byte_rate") ? `${size(value)}/s` : name.endsWith("percentage") ? `${value} %` : `${value}/s`;
}

const COLUMNS: Column<Quota>[] = [
  { title: "For", kind: "long", sort: nameOf, cell: (quota) => <strong>{nameOf(quota)}</strong> },
  ...LIMITS.map(([name, label]) =>
    numbers<Quota>(
      label,
      ({ limits }) => limits[name] ?? null,
      (value) => amount(name, value),
    ),
  ),
  {
    title: "Actions",
    kind: "buttons",
    cell: (quota) => (
      <>
        <FormAction
          needs="ALTER_CONFIGS"
          label="Edit"
          title={`Edit quota of ${nameOf(quota)}`}
          verb="Save"
          look="small"
          submit={(values) => save(quota, values)}
        >
          <Limits limits={quota.limits} />
        </FormAction>
        <FormAction
          needs="ALTER_CONFIGS"
          label="Delete"
          title={`Delete quota of ${nameOf(quota)}`}
          look="small"
          isDangerous
          submit={() => save(quota, {})}
        >
          <p>This removes all its limits. A quota for * then applies, if there is one.</p>
        </FormAction>
      </>
    ),
  },
];

export function Quotas() {
  const quotas = useLoad("quotas");
  return (
    <>
      <div class="toolbar">
        <p class="muted">Limits apply on each node. The name * stands for all without a quota of their own.</p>
        <div class="buttons">
          <FormAction
            needs="ALTER_CONFIGS"
            label="Set quota"
            verb="Save"
            look="primary"
            submit={async (values) => save({ entity: entityOf(values), limits: {} }, values)}
          >
            <div class="row">
              {TYPES.map(([type, label]) => (
                <Field key={type} label={label} name={type} />
              ))}
            </div>
            <Limits limits={{}} />
          </FormAction>
        </div>
      </div>
      <Answer of={quotas}>
        {(quotas) => (
          <Card>
            <Table
              rows={quotas}
              columns={COLUMNS}
              id={({ entity }) => JSON.stringify(entity)}
              empty="There are no quotas."
            />
          </Card>
        )}
      </Answer>
    </>
  );
}
