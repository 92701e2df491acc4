// The form that writes a record.

import { useState } from "preact/hooks";
import { send } from "../request";
import { queryText } from "../router";
import { useVersion } from "../schemas/registry";
import { Action, Choice, Field, Form, Lines, pairsOf, type Values } from "../ui/form";
import { Notice } from "../ui/parts";
import { isJson } from "./json";
import { partitionChoices } from "./messages";
import { topicAddress } from "./query";

const FORMS = [
  ["value_text", "Text or JSON"],
  ["value_base64", "Base64"],
  ["", "None: a tombstone"],
];

/** `subjects` are those that are named after the topic. */
type Props = { topic: string; partitions: number; subjects: string[] };
type Written = { partition: number; offset: string };

/** A Protobuf schema may have several messages. */
function MessageField({ subject }: { subject: string }) {
  const isProtobuf = useVersion(subject, "latest").data?.schemaType === "PROTOBUF";
  return isProtobuf ? <Field label="Message" name="message" placeholder="the first" /> : null;
}

function ProduceForm({ topic, partitions, subjects, close }: Props & { close: () => void }) {
  const [ofKeys, ofValues] = ["-key", "-value"].map((end) => subjects.find((name) => name.endsWith(topic + end)));
  const [form, setForm] = useState(ofValues ? "schema" : "value_text");
  const [written, setWritten] = useState<Written>();
  const produce = async ({ key, key_schema, partition, value = "", message, headers }: Values) => {
    setWritten(undefined);
    const fields = JSON.stringify({
      key: (!key_schema && key) || undefined,
      partition: partition ? Number(partition) : undefined,
      headers: pairsOf(headers),
      ...(form === "value_base64" ? { value_base64: value.replace(/\s/g, "") } : form && { value_text: value }),
    });
    // The key stays as it was typed, because JavaScript would round its numbers.
    const json = key && key_schema && (isJson(key, false) ? key : JSON.stringify(key));
    const body = json ? `{"key":${json},${fields.slice(1)}` : fields;
    const query = queryText({ schema: form === "schema" ? ofValues : "", message, key_schema });
    const { results } = await send<{ results: Written[] }>("POST", `${topicAddress(topic)}/records${query}`, body);
    setWritten(results[0]);
  };
  const keyForms = [
    [ofKeys ?? "", "With schema"],
    ["", "Text"],
  ];
  const forms = ofValues ? [["schema", "With schema"], ...FORMS] : FORMS;
  return (
    <Form verb="Produce" submit={produce} cancel={close} cancelVerb="Done">
      <div class="row">
        <Field label="Key" name="key" placeholder="none" />
        {ofKeys && <Choice label="Form of the key" name="key_schema" options={keyForms} />}
        <Choice label="Partition" name="partition" options={partitionChoices(partitions, "By key")} />
        {!ofValues && <Choice label="Form of the value" name="form" options={forms} onInput={setForm} />}
      </div>
      {ofValues && (
        <div class="row">
          <Choice label="Form of the value" name="form" options={forms} onInput={setForm} />
          {form === "schema" && <MessageField subject={ofValues} />}
        </div>
      )}
      {form && (
        <Lines
          label="Value"
          name="value"
          rows={6}
          hint={form === "schema" && `JSON that fits the latest version of ${ofValues}.`}
        />
      )}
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
