// The list of push subscriptions, and the dialog that creates one.

import { useState } from "preact/hooks";
import type { DeliveryState, NewSecret, Subscription } from "../api";
import { duration, matches, words } from "../format";
import { useLoad } from "../load";
import { send } from "../request";
import { go, useParameter } from "../router";
import { useAllowed } from "../session";
import { Action, Choice, Field, Form, Lines, pairsOf, type Values } from "../ui/form";
import { Answer, Badge, Card, Filter, Heading, Name, Notice, type Tone } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";

const TONES: Record<DeliveryState, Tone> = {
  delivering: "good",
  paused: "plain",
  unknown: "warning",
  backing_off: "warning",
  blocked: "bad",
  stopped: "bad",
};

const STARTS = [
  ["latest", "New records"],
  ["earliest", "Oldest record"],
];
const FORMS = [
  ["", "As stored"],
  ["schema", "Decoded with schemas"],
];
const VISIBILITIES = [
  ["url", "All who see the subscription"],
  ["secret_url", "Nobody: it is a secret"],
];
const ORDERS = [
  ["key", "By key"],
  ["partition", "By partition"],
  ["none", "None"],
];

export function DeliveryBadge({ state }: { state: DeliveryState }) {
  return (
    <span class="unbroken">
      <Badge tone={TONES[state]}>{words(state)}</Badge>
    </span>
  );
}

/** Shows a secret that the cluster has just made. */
export function Secret({ secret, close }: { secret: string; close: () => void }) {
  return (
    <div class="form">
      <p>The endpoint checks the signature of each request with this secret, as Standard Webhooks describes.</p>
      <code class="secret">{secret}</code>
      <Notice tone="warning">Copy it now. It is never shown again, and can only be replaced.</Notice>
      <div class="buttons">
        {isSecureContext && (
          <button type="button" onClick={() => navigator.clipboard.writeText(secret)}>
            Copy
          </button>
        )}
        <button type="button" class="primary" onClick={close}>
          Done
        </button>
      </div>
    </div>
  );
}

function Create({ close }: { close: () => void }) {
  const [created, setCreated] = useState<{ name: string; secret: string }>();
  const create = async ({ name: typed = "", settings: more, url, visibility = "url", ...rest }: Values) => {
    const fields = { ...rest, [visibility]: url };
    const further = pairsOf(more);
    const own = Object.entries(fields).filter(([name, value]) => value && !further.some(([other]) => other === name));
    const name = typed.trim();
    const { secret } = await send<NewSecret>("POST", "api/subscriptions", { name, settings: [...own, ...further] });
    return secret ? setCreated({ name, secret }) : go(["subscriptions", name]);
  };
  if (created) return <Secret secret={created.secret} close={() => go(["subscriptions", created.name])} />;
  return (
    <Form verb="Create" submit={create} cancel={close}>
      <div class="row">
        <Field label="Name" name="name" required />
        <Field label="Topics" name="topics" placeholder="orders, refunds" required />
      </div>
      <Field
        label="URL"
        name="url"
        placeholder="https://billing.example/orders"
        required
        hint="The nodes send only to addresses that their setting push.allow lists."
      />
      <Choice label="Show the address to" name="visibility" options={VISIBILITIES} />
      <div class="row">
        <Choice label="Start at" name="start" options={STARTS} />
        <Choice label="Order" name="order" options={ORDERS} />
        <Choice label="Send records" name="as" options={FORMS} />
      </div>
      <Field
        label="Topic for dead letters"
        name="dead_letter"
        hint="It is created if it is missing. Without one, a record that keeps failing holds up those after it."
      />
      <Lines label="Further settings" name="settings" rows={3} placeholder={"batch.max_records=500\nretry.max=5"} />
    </Form>
  );
}

const COLUMNS: Column<Subscription>[] = [
  {
    title: "Subscription",
    kind: "long",
    sort: ({ name }) => name,
    cell: ({ name, topics, url }) => (
      <>
        <Name path={["subscriptions", name]} />
        <small>{`${topics.join(", ")} → ${url ?? "a secret URL"}`}</small>
      </>
    ),
  },
  numbers("Lag in records", ({ records }) => records),
  numbers("Lag in time", ({ ms }) => ms, duration),
  { title: "State", sort: ({ state }) => state, cell: ({ state }) => <DeliveryBadge state={state} /> },
];

export function SubscriptionsPage() {
  const loaded = useLoad("subscriptions");
  const [filter, setFilter] = useParameter("filter");
  const { create_subscriptions } = useAllowed();
  return (
    <>
      <Heading title="Subscriptions" about="A subscription sends the records of topics to an HTTP endpoint.">
        {create_subscriptions && (
          <Action label="Create subscription" look="primary">
            {(close) => <Create close={close} />}
          </Action>
        )}
      </Heading>
      <div class="toolbar">
        <Filter label="Filter by name, topic or URL" value={filter} onInput={setFilter} />
      </div>
      <Answer of={loaded}>
        {({ subscriptions }) => (
          <Card>
            <Table
              sortedBy="Lag in records"
              rows={subscriptions.filter(({ name, url, topics }) => matches(filter, name, url ?? "", ...topics))}
              columns={COLUMNS}
              id={({ name }) => name}
              empty={filter ? "No subscription matches the filter." : "There are no subscriptions yet."}
            />
          </Card>
        )}
      </Answer>
    </>
  );
}
