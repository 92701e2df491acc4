// Users who log in with a password.

import type { User } from "../api";
import { matches } from "../format";
import { useLoad } from "../load";
import { send } from "../request";
import { link, useParameter } from "../router";
import { Field, FormAction } from "../ui/form";
import { Answer, Card, Filter, Warnings } from "../ui/parts";
import { type Column, Table } from "../ui/table";

function Password() {
  return <Field label="Password" name="password" type="password" autocomplete="new-password" required />;
}

function Dependents({ user }: { user: string }) {
  const warnings = useLoad("user-warnings", { user });
  return <Answer of={warnings}>{(warnings) => <Warnings of={warnings} />}</Answer>;
}

function Buttons({ name: user }: User) {
  return (
    <>
      <FormAction
        needs="ALTER"
        label="Change password"
        title={`Change password of ${user}`}
        verb="Change"
        look="small"
        submit={({ password }) => send("POST", "api/password", { user, password })}
      >
        <Password />
      </FormAction>
      <FormAction
        needs="ALTER"
        label="Delete"
        title={`Delete user ${user}`}
        look="small"
        isDangerous
        confirm={user}
        submit={() => send("DELETE", "api/users", { user })}
      >
        <p>The user can no longer log in. Its ACLs remain.</p>
        <Dependents user={user} />
      </FormAction>
    </>
  );
}

const COLUMNS: Column<User>[] = [
  { title: "User", kind: "long", sort: ({ name }) => name, cell: ({ name }) => <strong>{name}</strong> },
  { title: "Mechanisms", kind: "long", cell: ({ mechanisms }) => <span class="muted">{mechanisms.join(", ")}</span> },
  {
    title: "Permissions",
    kind: "long",
    cell: ({ name }) => <a href={link(["access", "acls"], { filter: name })}>Show ACLs</a>,
  },
  { title: "Actions", kind: "buttons", cell: (user) => <Buttons {...user} /> },
];

export function Users() {
  const users = useLoad("users");
  const [filter, setFilter] = useParameter("filter");
  return (
    <>
      <div class="toolbar">
        <Filter label="Filter users" value={filter} onInput={setFilter} />
        <div class="buttons">
          <FormAction
            needs="ALTER"
            label="End sessions"
            verb="End"
            submit={({ user = "" }) => send("DELETE", "api/sessions", { user: user.trim() })}
          >
            <Field
              label="User"
              name="user"
              required
              hint="The user, or the name from single sign-on. They can log in again."
            />
          </FormAction>
          <FormAction
            needs="ALTER"
            label="Create user"
            verb="Create"
            look="primary"
            submit={({ user = "", password }) => send("POST", "api/users", { user: user.trim(), password })}
          >
            <Field
              label="Name"
              name="user"
              required
              hint="Where ACLs decide, a new user may do nothing until one allows it."
            />
            <Password />
          </FormAction>
        </div>
      </div>
      <Answer of={users}>
        {(users) => (
          <Card>
            <Table
              rows={users.filter(({ name }) => matches(filter, name))}
              columns={COLUMNS}
              id={({ name }) => name}
              empty={filter ? "No user matches the filter." : "There are no users with a password."}
            />
          </Card>
        )}
      </Answer>
    </>
  );
}
