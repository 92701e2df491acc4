// Who may log in, what they may do, and how much.

import { Heading, Tabs } from "../ui/parts";
import { Acls } from "./acls";
import { Quotas } from "./quotas";
import { Users } from "./users";

export function AccessPage({ tab }: { tab: string }) {
  return (
    <>
      <Heading title="Access" />
      <Tabs path={["access"]} names={["Users", "ACLs", "Quotas"]} current={tab} />
      {tab === "acls" ? <Acls /> : tab === "quotas" ? <Quotas /> : <Users />}
    </>
  );
}
