// The dialog that creates a topic.

import { useState } from "preact/hooks";
import { get, send } from "../request";
import { go, queryText } from "../router";
import { Field, Form, Lines, pairsOf, type Values } from "../ui/form";
import { Notice } from "../ui/parts";
import { effectOfLimit } from "./settings";

/** A lower retention is more likely a number without its unit than a choice: an hour, and a MiB. */
const LEAST_USUAL = new Map([
  ["retention.ms", 3_600_000],
  ["retention.bytes", 1 << 20],
]);

type NewTopic = { topic: string; partitions: number | null; replicas: number | null; settings: [string, string][] };

function topicOf({ name = "", partitions, replicas, retention = "", settings }: Values): NewTopic {
  const pairs = pairsOf(settings);
  if (retention.trim()) {
    if (pairs.some(([name]) => name === "retention.ms")) {
      throw new Error("Both Retention and Settings set retention.ms. Remove one of the two.");
    }
    pairs.push(["retention.ms", retention]);
  }
  const given = (text?: string) => (text ? Number(text) : null);
  return { topic: name.trim(), partitions: given(partitions), replicas: given(replicas), settings: pairs };
}

/** Says what each unusually low retention deletes. */
async function warningsOf({ settings }: NewTopic): Promise<string[]> {
  const warnings = [];
  for (const [name, value] of settings) {
    const least = LEAST_USUAL.get(name);
    if (!least || !value) continue;
    const amount = await get<string>(`api/setting${queryText({ name, value })}`);
    if (Number(amount) >= 0 && Number(amount) < least) warnings.push(`${name} is ${effectOfLimit(name, amount)}.`);
  }
  return warnings;
}

async function create(wanted: NewTopic) {
  await send("POST", "api/topics", wanted);
  go(["topics", wanted.topic]);
}

/** Creates the topic at once, unless its retention is unusually low. */
export function CreateTopic({ close }: { close: () => void }) {
  const [asked, setAsked] = useState<{ wanted: NewTopic; warnings: string[] }>();
  const check = async (values: Values) => {
    const wanted = topicOf(values);
    const warnings = await warningsOf(wanted);
    return warnings.length > 0 ? setAsked({ wanted, warnings }) : create(wanted);
  };
  return (
    <>
      <div hidden={!!asked}>
        <Form verb="Create" submit={check} cancel={close}>
          <Field label="Name" name="name" required hint="Letters, digits, dots, underscores and hyphens." />
          <div class="row">
            <Field label="Partitions" name="partitions" type="number" min={1} max={1_000_000} placeholder="default" />
            <Field label="Replicas" name="replicas" type="number" min={1} max={1000} placeholder="default" />
          </div>
          <Field
            label="Retention"
            name="retention"
            placeholder="default"
            hint="How long records are kept, with a unit: 12h or 7d. Write -1 to keep them for ever."
          />
          <Lines
            label="Settings"
            name="settings"
            rows={3}
            placeholder="cleanup.policy=compact"
            hint="One NAME=VALUE per line."
          />
        </Form>
      </div>
      {asked && (
        <Form
          verb="Create"
          isDangerous
          confirm={asked.wanted.topic}
          submit={() => create(asked.wanted)}
          cancel={() => setAsked(undefined)}
          cancelVerb="Back"
        >
          <Notice tone="warning">
            {asked.warnings.map((warning) => (
              <p key={warning}>
                <strong>{warning}</strong>
              </p>
            ))}
            A number without a unit means milliseconds or bytes. For three days, write 3d.
          </Notice>
        </Form>
      )}
    </>
  );
}
