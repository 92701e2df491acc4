// Who may log in, what they may do, and how much.

import { useMay } from "../session";
import { Heading, Tabs } from "../ui/parts";
import { Acls } from "./acls";
import { Quotas } from "./quotas";
import { Users } from "./users";

export function AccessPage({ tab }: { tab?: string }) {
  const names = [...(useMay("DESCRIBE") ? ["Users", "ACLs"] : []), ...(useMay("DESCRIBE_CONFIGS") ? ["Quotas"] : [])];
  const current = tab || (names[0] ?? "users").toLowerCase();
  return (
    <>
      <Heading title="Access" />
      <Tabs path={["access"]} names={names} current={current} />
      {current === "acls" ? <Acls /> : current === "quotas" ? <Quotas /> : <Users />}
    </>
  );
}
