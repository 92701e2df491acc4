// Who the user is, the user's groups, and the ACLs that apply to them.

import { useContext } from "preact/hooks";
import { useLoad } from "../load";
import { SessionContext } from "../session";
import { Answer, Card, Heading, Notice } from "../ui/parts";
import { Table } from "../ui/table";
import { ACL_COLUMNS } from "./acls";

export function AccountPage() {
  const { user, name } = useContext(SessionContext);
  const identity = useLoad("identity");
  return (
    <>
      <Heading title={name ?? user} about={`ACLs know you as ${user}.`} />
      <Answer of={identity}>
        {({ groups, has_all_groups, may_do_everything, acls }) => (
          <>
            {!has_all_groups && (
              <Notice tone="warning">
                Your token has no complete list of groups, so every DENY for a group from tokens applies to you.
              </Notice>
            )}
            {may_do_everything && (
              <Notice tone="plain">You may do everything: you are a super user, or no ACLs are enforced.</Notice>
            )}
            <Card title="Your groups">
              <Table
                rows={groups}
                columns={[{ title: "Group", kind: "long", cell: (group) => group }]}
                id={(group) => group}
                empty="You are in no group."
              />
            </Card>
            <Card title="Your permissions">
              <Table
                rows={acls}
                columns={ACL_COLUMNS}
                id={(acl) => JSON.stringify(acl)}
                empty="No ACL applies to you."
              />
            </Card>
          </>
        )}
      </Answer>
    </>
  );
}
