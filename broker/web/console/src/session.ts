// Who uses the console, and what ACLs allow this user.

import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Allowed, Operations, Session } from "./api";

export const SessionContext = createContext<Session>({ user: "", logged_in: false, may_change: false, csrf: null });

/** Until the node has answered, nothing is offered. */
export const NOTHING: Allowed = {
  cluster: [],
  create_topics: false,
  create_subscriptions: false,
  register_schemas: false,
  groups: false,
  backups: false,
  mirrors: false,
  transactions: false,
};

export const AllowedContext = createContext(NOTHING);

export const useAllowed = () => useContext(AllowedContext);

/** Whether the user may do this with the cluster. */
export const useMay = (operation: Operations[number]) => useAllowed().cluster.includes(operation);
