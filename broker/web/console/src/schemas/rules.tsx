// The config and the mode of a subject, or of a context.

import { useContext, useState } from "preact/hooks";
import { useAddress } from "../load";
import { send } from "../request";
import { SessionContext } from "../session";
import { Choice, Form, type Values } from "../ui/form";
import { Answer, Notice } from "../ui/parts";
import { address, partsOf, SELDOM } from "./registry";

type Rule = Record<string, string | boolean | undefined>;

const UNSET: Rule = {};
const LEVELS = ["BACKWARD", "FORWARD", "FULL"].flatMap((level) => [level, `${level}_TRANSITIVE`]);
/** Label, route, the field in an answer, the field in a change, and the values. */
const RULES = [
  ["Compatibility", "config", "compatibilityLevel", "compatibility", [...LEVELS, "NONE"]],
  ["Policy for JSON Schema", "config", "compatibilityPolicy", "compatibilityPolicy", ["STRICT", "LENIENT"]],
  ["Normalize", "config", "normalize", "normalize", ["false", "true"]],
  ["Mode", "mode", "mode", "mode", ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"]],
] as const;

/** Returns config and mode as one object. */
function useRules(subject: string, defaultToGlobal: string) {
  const [config, mode] = [
    useAddress(address("config", subject, "", { defaultToGlobal }), SELDOM, UNSET),
    useAddress(address("mode", subject, "", { defaultToGlobal }), SELDOM, UNSET),
  ];
  return { data: config.data && mode.data && { ...config.data, ...mode.data }, error: config.error ?? mode.error };
}

/** Sends what differs from the old values. A config loses a field only as a whole, and then gets the others again. */
async function save(subject: string, old: Rule, values: Values) {
  for (const route of ["config", "mode"]) {
    const rules = RULES.filter((rule) => rule[1] === route);
    const changed = rules.filter(([, , shown, name]) => values[name] !== String(old[shown] ?? ""));
    const isReset = changed.some(([, , , name]) => !values[name]);
    if (isReset) await send("DELETE", address(route, subject));
    const set = (isReset ? rules : changed).map(([, , , name]) => name).filter((name) => values[name]);
    const body = set.map((name) => [name, name === "normalize" ? values[name] === "true" : values[name]]);
    if (set.length > 0) await send("PUT", address(route, subject), Object.fromEntries(body));
  }
}

/** A subject without a name stands for its context. */
export function Rules({ subject, mayChange }: { subject: string; mayChange: boolean }) {
  const [own, inForce] = [useRules(subject, ""), useRules(subject, "true")];
  const [isSaved, setSaved] = useState(false);
  const { may_change } = useContext(SessionContext);
  const source = partsOf(subject)[1] ? "As its context" : "Default";
  const show = (old: Rule) => {
    const current = (field: string, values: readonly string[]) => String(inForce.data?.[field] ?? values[0]);
    if (!mayChange || !may_change) {
      return RULES.map(([label, , shown, , values]) => <p key={label}>{`${label}: ${current(shown, values)}`}</p>);
    }
    const submit = async (values: Values) => {
      setSaved(false);
      await save(subject, old, values);
      setSaved(true);
    };
    return (
      <Form verb="Save" submit={submit}>
        <div class="row">
          {RULES.map(([label, , shown, name, values]) => (
            <Choice
              key={`${name} ${old[shown]}`}
              label={label}
              name={name}
              initial={String(old[shown] ?? "")}
              options={[["", source], ...values.map((value) => [value, value])]}
              hint={`In force: ${current(shown, values)}`}
            />
          ))}
        </div>
        {isSaved && <Notice tone="good">Saved.</Notice>}
      </Form>
    );
  };
  return <Answer of={{ data: inForce.data && own.data, error: own.error ?? inForce.error }}>{show}</Answer>;
}
