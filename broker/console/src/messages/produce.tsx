// The form that writes a record.

import { useState } from "preact/hooks";
import { send } from "../api";
import { Action, Choice, Field, Form, Lines, pairsOf, type Values } from "../ui/form";
import { Notice } from "../ui/parts";
import { partitionChoices } from "./messages";
import { topicAddress } from "./query";

const FORMS = [
  ["value_text", "Text or JSON"],
  ["value_base64", "Base64"],
  ["", "None: a tombstone"],
];

type Props = { topic: string; partitions: number };
type Written = { partition: number; offset: string };

function ProduceForm({ topic, partitions, close }: Props & { close: () => void }) {
  const [form, setForm] = useState("value_text");
  const [written, setWritten] = useState<Written>();
  const produce = async ({ key, partition, value = "", headers }: Values) => {
    setWritten(undefined);
    const { results } = await send<{ results: Written[] }>("POST", `${topicAddress(topic)}/records`, {
      key: key || undefined,
      partition: partition ? Number(partition) : undefined,
      headers: pairsOf(headers),
      ...(form && { [form]: form === "value_base64" ? value.replace(/\s/g, "") : value }),
    });
    setWritten(results[0]);
  };
  return (
    <Form verb="Produce" submit={produce} cancel={close} cancelVerb="Done">
      <div class="row">
        <Field label="Key" name="key" placeholder="none" />
        <Choice label="Partition" name="partition" options={partitionChoices(partitions, "By key")} />
        <Choice label="Form of the value" name="form" options={FORMS} onInput={setForm} />
      </div>
      {form && <Lines label="Value" name="value" rows={6} />}
      <Lines label="Headers" name="headers" rows={2} hint="One NAME=VALUE per line." />
      {written && (
        <Notice tone="good">
          Written to partition {written.partition} at offset {written.offset}.
        </Notice>
      )}
    </Form>
  );
}

export function Produce(props: Props) {
  return (
    <Action label="Produce" title="Produce a record" look="primary">
      {(close) => <ProduceForm {...props} close={close} />}
    </Action>
  );
}
