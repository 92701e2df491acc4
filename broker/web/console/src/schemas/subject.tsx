// One subject: its versions, the difference between two, the test of a new one, and its settings.

import { useContext, useMemo } from "preact/hooks";
import { count, time } from "../format";
import { useAddress, useLoad } from "../load";
import { indented } from "../messages/json";
import { send } from "../request";
import { go, link, useParameter } from "../router";
import { SessionContext } from "../session";
import { Choice, FormAction } from "../ui/form";
import { Answer, Badge, Card, Heading, Name, Tabs } from "../ui/parts";
import { Table } from "../ui/table";
import { Difference } from "./difference";
import { Draft } from "./draft";
import { VersionLink } from "./ids";
import { address, formatName, NONE, partsOf, qualified, readable, SELDOM, useVersion, type Version } from "./registry";
import { Rules } from "./rules";

/** The numbers of the versions, in ascending order: with the soft-deleted ones, and without them. */
type Props = { subject: string; all: number[]; live: number[] };

/** Returns the version in a parameter of the address, and the field that chooses it. */
function useChoice({ all, live }: Props, label: string, name: string, usual?: number) {
  const [given, choose] = useParameter(name);
  const version = all.includes(Number(given)) ? Number(given) : usual;
  const options = useMemo(() => {
    const isLive = new Set(live);
    return all.toReversed().map((number) => [`${number}`, isLive.has(number) ? `${number}` : `${number} (deleted)`]);
  }, [all, live]);
  const field = (
    <Choice key={`${name} ${version}`} {...{ label, name, options }} initial={`${version}`} onInput={choose} />
  );
  return [version, field] as const;
}

/** Deletes a subject or a version: softly if it is live, and otherwise permanently. */
function Delete({
  subject,
  version,
  isLive,
  isLast,
}: {
  subject: string;
  version?: number;
  isLive: boolean;
  isLast: boolean;
}) {
  const what = version ? `version ${version}` : "subject";
  const target = address("subjects", subject, version ? `/versions/${version}` : "", {
    permanent: isLive ? "" : "true",
  });
  const submit = () => send("DELETE", target).then(() => !isLive && isLast && go(["schemas"]));
  const confirm = isLive && version ? undefined : partsOf(subject)[1];
  const label = isLive ? `Delete ${what}` : `Delete ${what} permanently`;
  return (
    <FormAction key={label} label={label} verb="Delete" isDangerous confirm={confirm} submit={submit}>
      {isLive ? (
        <p>
          This hides the {what} from lists and from checks of compatibility. Its records can still be decoded, and
          registering a schema again gives its old id.
        </p>
      ) : (
        <p>
          Records with a schema of the {what} can never be decoded again, unless another subject has the same schema. It
          cannot be undone.
        </p>
      )}
    </FormAction>
  );
}

function Text({ title, text, isJson }: { title: string; text: string; isJson: boolean }) {
  const shown = useMemo(() => (isJson ? indented(text) : text), [text, isJson]);
  const copy = isSecureContext && (
    <button type="button" class="small" onClick={() => navigator.clipboard.writeText(text)}>
      Copy
    </button>
  );
  return (
    <Card title={title} aside={copy}>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <pre class="schema" tabIndex={0}>
        {shown}
      </pre>
    </Card>
  );
}

function Content({ subject, of }: { subject: string; of: Version }) {
  const { version, schema, schemaType, references = [], metadata, ruleSet } = of;
  const referrers = address("subjects", subject, `/versions/${version}/referencedby`);
  const { data: ids = [] } = useAddress<number[]>(referrers, SELDOM, NONE);
  const [context] = partsOf(subject);
  return (
    <>
      <Text title={`${formatName(schemaType)}, id ${of.id}`} text={schema} isJson={schemaType !== "PROTOBUF"} />
      {references.length > 0 && (
        <Card title="References">
          <Table
            rows={references}
            columns={[
              { title: "Name", kind: "long", cell: ({ name }) => <code>{name}</code> },
              {
                title: "Version",
                kind: "long",
                cell: (reference) => (
                  <VersionLink subject={qualified(context, reference.subject)} version={reference.version} />
                ),
              },
            ]}
            id={({ name }) => name}
            empty=""
          />
        </Card>
      )}
      {ids.length > 0 && (
        <Card title="Referenced by">
          <Table
            rows={ids}
            columns={[{ title: "Schema", cell: (id) => <a href={link(["schema", `${id}`], { context })}>id {id}</a> }]}
            id={(id) => id}
            empty=""
          />
        </Card>
      )}
      {metadata && <Text title="Metadata" text={JSON.stringify(metadata)} isJson />}
      {ruleSet && <Text title="Rule set" text={JSON.stringify(ruleSet)} isJson />}
    </>
  );
}

function Versions(props: Props & { mayDelete: boolean }) {
  const { subject, all, live, mayDelete } = props;
  const [version, field] = useChoice(props, "Version", "version", live.at(-1) ?? all.at(-1));
  const loaded = useVersion(subject, version);
  const isLive = live.includes(version ?? 0);
  return (
    <>
      <div class="toolbar">
        {field}
        {!isLive && <Badge tone="warning">soft-deleted</Badge>}
        {version === live.at(-1) && <Badge tone="good">latest</Badge>}
        {!!loaded.data?.ts && <time>{time(loaded.data.ts)}</time>}
        <div class="buttons">
          {mayDelete && <Delete subject={subject} version={version} isLive={isLive} isLast={all.length === 1} />}
        </div>
      </div>
      <Answer of={loaded}>{(found) => <Content subject={subject} of={found} />}</Answer>
    </>
  );
}

/** Returns all that gives a version its id. */
function wholeText(version: Version): string {
  const { references, metadata, ruleSet } = version;
  const others = Object.entries({ references, metadata, ruleSet }).filter(([, value]) => value);
  return [readable(version), ...others.map(([name, value]) => `${name}: ${JSON.stringify(value, null, 2)}`)].join(
    "\n\n",
  );
}

function Compare(props: Props) {
  const [from, fromField] = useChoice(props, "From version", "from", props.all.at(-2));
  const [to, toField] = useChoice(props, "To version", "to", props.all.at(-1));
  const [old, now] = [useVersion(props.subject, from), useVersion(props.subject, to)];
  const data = old.data && now.data && { old: wholeText(old.data), now: wholeText(now.data) };
  return (
    <>
      <div class="toolbar">
        {fromField}
        {toField}
      </div>
      <Answer of={{ data, error: old.error ?? now.error }}>
        {(texts) => (
          <Card>
            <Difference {...texts} />
          </Card>
        )}
      </Answer>
    </>
  );
}

function Test({ subject, all, live, mayRegister }: Props & { mayRegister: boolean }) {
  // A version that somebody else registers meanwhile must not replace what the user has typed.
  // biome-ignore lint/correctness/useExhaustiveDependencies: it is the version at the time of opening
  const start = useMemo(() => live.at(-1) ?? all.at(-1), []);
  return (
    <Answer of={useVersion(subject, start)}>
      {(latest) => (
        <div class="card padded">
          <Draft subject={subject} latest={latest} mayRegister={mayRegister} />
        </div>
      )}
    </Answer>
  );
}

export function SubjectPage({ subject, tab }: { subject: string; tab?: string }) {
  const all = useAddress<number[]>(address("subjects", subject, "/versions", { deleted: "true" }), SELDOM);
  const live = useAddress<number[]>(address("subjects", subject, "/versions"), SELDOM, NONE);
  const { allowed = [], topic } = useLoad("subject", { name: subject }, SELDOM).data ?? {};
  const { may_change } = useContext(SessionContext);
  const data = all.data && live.data && { subject, all: all.data, live: live.data };
  const tabs = ["Versions", ...(data && data.all.length > 1 ? ["Compare"] : []), "Test", "Settings"];
  const current = tab || "versions";
  const about = data && (
    <>
      {data.live.length > 0 ? count(data.live.length, "version") : "soft-deleted"}
      {topic && " · topic "}
      {topic && <Name path={["topics", topic]} />}
    </>
  );
  const show = (props: Props) => {
    if (current === "compare") return <Compare {...props} />;
    if (current === "test") return <Test {...props} mayRegister={may_change && allowed.includes("WRITE")} />;
    if (current !== "settings") return <Versions {...props} mayDelete={allowed.includes("DELETE")} />;
    return (
      <div class="card padded">
        <Rules subject={subject} mayChange={allowed.includes("ALTER_CONFIGS")} />
      </div>
    );
  };
  return (
    <>
      <Heading title={subject} parent="Schemas" about={about}>
        {data && allowed.includes("DELETE") && <Delete subject={subject} isLive={data.live.length > 0} isLast />}
      </Heading>
      {data && <Tabs path={["schemas", subject]} names={tabs} current={current} />}
      <Answer of={{ data, error: all.error ?? live.error }}>{show}</Answer>
    </>
  );
}
