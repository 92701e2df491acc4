// One push subscription: what its partitions do, its dead letters and its settings.

import { useState } from "preact/hooks";
import type { NewSecret, Setting, SubscriptionDetails, SubscriptionPartition } from "../api";
import { count, duration, number, sum, time, UNKNOWN } from "../format";
import { type Loaded, useLoad } from "../load";
import { send } from "../request";
import { go } from "../router";
import { Action, Field, Form, FormAction, Lines, pairsOf } from "../ui/form";
import { Answer, Badge, Card, Figures, Heading, Name, Notice, Sentence, Tabs } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";
import { NextRecords } from "./group";
import { lagOf } from "./groups";
import { LagCharts } from "./lag";
import { Letters } from "./letters";
import { Reset } from "./reset";
import { SettingTable } from "./settings";
import { DeliveryBadge, Secret } from "./subscriptions";

const NEW_OWNER = "You become the owner, so records are then read with your permissions.";

type Props = { subscription: SubscriptionDetails };

const mayChange = ({ allowed }: SubscriptionDetails) => allowed.includes("READ") && allowed.includes("ALTER_CONFIGS");

const alter = (name: string, settings: [string, string | null][]) =>
  send<NewSecret>("POST", "api/subscription", { name, settings });

const COLUMNS: Column<SubscriptionPartition>[] = [
  {
    title: "Topic",
    kind: "long",
    sort: ({ topic, partition }) => `${topic}/${partition}`,
    cell: ({ topic, delivery }) => (
      <>
        <Name path={["topics", topic]} />
        {delivery?.last_error && (
          <small>
            Last error{delivery.last_error_time !== null && ` at ${time(delivery.last_error_time)}`}:{" "}
            {delivery.last_error}
          </small>
        )}
      </>
    ),
  },
  { title: "Partition", kind: "number", cell: ({ partition }) => partition },
  { title: "First unfinished", kind: "number", cell: (row) => <NextRecords {...row} /> },
  numbers("Lag in records", ({ records }) => records),
  numbers("Lag in time", ({ ms }) => ms, duration),
  {
    title: "Leader",
    cell: ({ delivery }) => <span class="unbroken">{delivery ? `node ${delivery.node}` : UNKNOWN}</span>,
  },
  {
    title: "State",
    sort: ({ delivery }) => delivery?.state ?? "",
    cell: ({ delivery }) =>
      delivery ? <DeliveryBadge state={delivery.state} /> : <Badge tone="warning">unknown</Badge>,
  },
];

function Delivery({ subscription: { name, state, partitions } }: Props) {
  const lag = lagOf(partitions);
  const worst = partitions.filter(({ delivery }) => delivery?.state === state);
  const error = !["delivering", "paused"].includes(state) && worst[0]?.delivery?.last_error;
  return (
    <>
      {error && (
        <Notice tone={state === "backing_off" ? "warning" : "bad"}>
          <Sentence text={`Records wait in ${count(worst.length, "partition")}: ${error}`} />
        </Notice>
      )}
      <Figures
        of={{
          State: <DeliveryBadge state={state} />,
          "Requests in flight": number(sum(partitions, ({ delivery }) => delivery?.in_flight)),
          "Lag in records": number(lag.records),
          "Lag in time": duration(lag.ms),
        }}
      />
      <LagCharts group={name} partitions={partitions} />
      <Card title="Partitions">
        <Table
          rows={partitions}
          columns={COLUMNS}
          id={({ topic, partition }) => `${topic}/${partition}`}
          empty="No leader has begun to deliver."
        />
      </Card>
    </>
  );
}

function ReplaceSecret({ name, close }: { name: string; close: () => void }) {
  const [secret, setSecret] = useState<string | null>(null);
  if (secret) return <Secret secret={secret} close={close} />;
  const replace = async () => setSecret((await alter(name, [["secret", "new"]])).secret);
  return (
    <Form verb="Replace" isDangerous submit={replace} cancel={close}>
      <p>Requests are signed with both secrets for a day. Give the new one to the endpoint in that time.</p>
      <p>{NEW_OWNER}</p>
    </Form>
  );
}

function SettingButtons({ name, setting }: { name: string; setting: Setting }) {
  if (setting.name === "start") return null;
  if (setting.name === "secret") {
    return (
      <Action label="Replace" title="Replace secret" look="small">
        {(close) => <ReplaceSecret name={name} close={close} />}
      </Action>
    );
  }
  const isRequired = ["topics", "url", "secret_url"].includes(setting.name);
  return (
    <FormAction
      label="Edit"
      title={`Edit ${setting.name}`}
      look="small"
      verb="Save"
      submit={({ value }) => alter(name, [[setting.name, value || null]])}
    >
      <Field
        label="Value"
        name="value"
        type={setting.is_secret ? "password" : undefined}
        initial={setting.value ?? ""}
        required={isRequired}
        hint={!isRequired && "Without a value, the setting gets its default or is removed."}
      />
      {["url", "secret_url"].includes(setting.name) && <p>A new URL removes the fixed headers.</p>}
      <p>{NEW_OWNER}</p>
    </FormAction>
  );
}

function Settings({ subscription }: Props) {
  const { name, settings } = subscription;
  const of: Loaded<Setting[]> = { data: settings };
  const add = mayChange(subscription) && (
    <FormAction label="Change several" verb="Save" submit={(values) => alter(name, pairsOf(values.settings))}>
      <Lines
        label="Settings"
        name="settings"
        rows={4}
        placeholder={"headers.Authorization=Bearer …\nfilter.where=price > 400"}
        hint="One NAME=VALUE a line. This also adds headers and filters."
      />
      <p>{NEW_OWNER}</p>
    </FormAction>
  );
  return (
    <SettingTable
      of={of}
      isFirst={({ source }) => source === "subscription"}
      buttons={mayChange(subscription) ? (setting) => <SettingButtons name={name} setting={setting} /> : undefined}
      tools={add}
    />
  );
}

function Buttons({ subscription }: Props) {
  const { name, state, allowed } = subscription;
  const remove = () => send("DELETE", "api/subscription", { name }).then(() => go(["subscriptions"]));
  if (!allowed.includes("ALTER_CONFIGS")) return null;
  return (
    <>
      <FormAction label="Delete" title="Delete subscription" isDangerous confirm={name} submit={remove}>
        <p>This deletes the subscription with its offsets and its secret. It cannot be undone. Dead letters stay.</p>
      </FormAction>
      {allowed.includes("READ") && <Action label="Replay">{(close) => <Reset group={name} close={close} />}</Action>}
      {state === "paused" ? (
        <FormAction key="resume" label="Resume" submit={() => send("DELETE", "api/pause", { name })}>
          <p>Delivery continues at the first unfinished record.</p>
        </FormAction>
      ) : (
        <FormAction key="pause" label="Pause" submit={() => send("POST", "api/pause", { name })}>
          <p>Nothing is sent until you resume. Retention may delete records that wait for too long.</p>
        </FormAction>
      )}
    </>
  );
}

export function SubscriptionPage({ name, tab = "delivery" }: { name: string; tab?: string }) {
  const loaded = useLoad("subscription", { name }, 2000);
  const { data } = loaded;
  const about =
    data && `${data.topics.join(", ")} → ${data.url ?? "a secret URL"} · with the permissions of ${data.owner}`;
  return (
    <>
      <Heading title={name} parent="Subscriptions" about={about}>
        {data && <Buttons subscription={data} />}
      </Heading>
      {data && <Tabs path={["subscriptions", name]} names={["Delivery", "Dead letters", "Settings"]} current={tab} />}
      <Answer of={loaded}>
        {(subscription) => {
          if (tab === "settings") return <Settings subscription={subscription} />;
          if (tab !== "dead letters") return <Delivery subscription={subscription} />;
          return (
            <Letters group={name} maySend={mayChange(subscription)}>
              The subscription has no dead-letter topic. Its setting dead_letter names one.
            </Letters>
          );
        }}
      </Answer>
    </>
  );
}
