// The list of subjects.

import { useMemo } from "preact/hooks";
import { count, matches } from "../format";
import { useAddress } from "../load";
import { useParameter } from "../router";
import { useAllowed } from "../session";
import { Action, Choice } from "../ui/form";
import { Answer, Card, Filter, Heading, Name, Toggle } from "../ui/parts";
import { Table } from "../ui/table";
import { Draft } from "./draft";
import { address, DEFAULT_CONTEXT, partsOf, SELDOM } from "./registry";
import { Rules } from "./rules";

export function SubjectTable({ subjects, empty }: { subjects: string[]; empty: string }) {
  const cell = (subject: string) => <Name path={["schemas", subject]}>{partsOf(subject)[1]}</Name>;
  const columns = [{ title: count(subjects.length, "subject"), kind: "long" as const, cell }];
  return (
    <Card>
      <Table rows={subjects} columns={columns} id={(subject) => subject} empty={empty} />
    </Card>
  );
}

export function SubjectsPage() {
  const [filter, setFilter] = useParameter("filter");
  const [deleted, setDeleted] = useParameter("deleted");
  const [chosen, setContext] = useParameter("context");
  const context = chosen || DEFAULT_CONTEXT;
  const { register_schemas, cluster } = useAllowed();
  const { data: contexts = [] } = useAddress<string[]>("../contexts", SELDOM);
  const query = { subjectPrefix: `:${context}:`, deletedOnly: deleted && "true" };
  const loaded = useAddress<string[]>(address("subjects", "", "", query), SELDOM);
  const shown = useMemo(() => loaded.data?.filter((name) => matches(filter, name)) ?? [], [loaded.data, filter]);
  const options = [...new Set([DEFAULT_CONTEXT, context, ...contexts])].map((name) => [
    name,
    name === DEFAULT_CONTEXT ? "default" : name,
  ]);
  const none = deleted ? "No subject is soft-deleted." : "There are no subjects yet. Serialisers register their own.";
  return (
    <>
      <Heading title="Schemas" about="A subject holds the versions of a schema.">
        <Action label="Defaults" title="Defaults of the context" onlyReads>
          {() => <Rules subject={`:${context}:`} mayChange={cluster.includes("ALTER_CONFIGS")} />}
        </Action>
        {register_schemas && (
          <Action label="Create subject" look="primary">
            {(close) => <Draft context={context} mayRegister cancel={close} />}
          </Action>
        )}
      </Heading>
      <div class="toolbar">
        <Filter label="Filter subjects" value={filter} onInput={setFilter} />
        {options.length > 1 && (
          <Choice
            key={context}
            label="Context"
            name="context"
            options={options}
            initial={context}
            onInput={setContext}
          />
        )}
        <Toggle label="Show only soft-deleted subjects" value={deleted} onInput={setDeleted} />
      </div>
      <Answer of={loaded}>
        {() => <SubjectTable subjects={shown} empty={filter ? "No subject matches the filter." : none} />}
      </Answer>
    </>
  );
}
