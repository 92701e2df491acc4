// Who uses the console.

import { createContext } from "preact";

export type Session = { user: string; logged_in: boolean; may_change: boolean; csrf: string | null };

export const SessionContext = createContext<Session>({ user: "", logged_in: false, may_change: false, csrf: null });
