// The form that tests a new version of a subject and then registers it, or that creates a subject.

import { useState } from "preact/hooks";
import { send } from "../request";
import { go } from "../router";
import { Choice, Field, Form, Lines, pairsOf, type Values } from "../ui/form";
import { Notice, Sentence } from "../ui/parts";
import { address, FORMATS, qualified, type Reference, readable, type Version } from "./registry";

type Verdict = { is_compatible: boolean; messages?: string[]; warnings?: string[] };

type Props = {
  /** Without a subject, the form asks for a name in this context. */
  subject?: string;
  context?: string;
  /** What the text starts as. */
  latest?: Version;
  mayRegister: boolean;
  cancel?: () => void;
};

function referencesOf(text?: string): Reference[] {
  return pairsOf(text).map(([name, target]) => {
    const [, subject = target, version = -1] = /^(.*)@(\d+)$/.exec(target) ?? [];
    return { name, subject, version: Number(version) };
  });
}

function Findings({ verdict: { is_compatible, messages = [], warnings = [] } }: { verdict: Verdict }) {
  const list = (texts: string[]) => (
    <ul>
      {texts.map((text) => (
        <li key={text}>
          <Sentence text={text} />
        </li>
      ))}
    </ul>
  );
  return (
    <>
      {is_compatible ? (
        <Notice tone="good">The subject would accept this schema.</Notice>
      ) : (
        <Notice>The subject would reject this schema:{list(messages)}</Notice>
      )}
      {warnings.length > 0 && <Notice tone="warning">Old values get another meaning:{list(warnings)}</Notice>}
    </>
  );
}

export function Draft({ subject, context = "", latest, mayRegister, cancel }: Props) {
  const [verdict, setVerdict] = useState<Verdict>();
  const registers = mayRegister && verdict?.is_compatible;
  const submit = async ({ name = "", schemaType, schema, references }: Values) => {
    const target = subject ?? qualified(context, name.trim());
    const body = { schemaType, schema, references: referencesOf(references) };
    if (!registers) {
      const test = address("compatibility/subjects", target, "/versions", { verbose: "true" });
      return setVerdict(await send<Verdict>("POST", test, body));
    }
    const { version } = await send<Version>("POST", address("subjects", target, "/versions"), body);
    go(["schemas", target], { version });
  };
  const references = latest?.references?.map(({ name, subject, version }) => `${name}=${subject}@${version}`);
  return (
    <div onInput={() => setVerdict(undefined)}>
      <Form verb={registers ? "Register" : "Test"} submit={submit} cancel={cancel}>
        <div class="row">
          {!subject && <Field label="Subject" name="name" placeholder="orders-value" required />}
          <Choice label="Format" name="schemaType" options={FORMATS} initial={latest?.schemaType} />
        </div>
        <Lines label="Schema" name="schema" rows={subject ? 20 : 12} initial={latest && readable(latest)} />
        <Lines
          label="References"
          name="references"
          rows={2}
          initial={references?.join("\n")}
          hint="One NAME=SUBJECT@VERSION per line. Without @VERSION, it is the latest."
        />
        {verdict && <Findings verdict={verdict} />}
      </Form>
    </div>
  );
}
