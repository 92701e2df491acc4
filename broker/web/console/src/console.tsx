// The start of the console: the login if the node wants one, otherwise the pages.

import { render } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Session } from "./api";
import { Brand, Frame } from "./frame";
import { showHiddenCharacters } from "./hidden";
import { get, LOGGED_OUT, messageOf, Rejection, SESSION, send, setCsrfToken } from "./request";
import { SessionContext } from "./session";
import { SingleSignOn } from "./sso";
import { useTheme } from "./theme";
import { Field, Form } from "./ui/form";
import { Card, Notice } from "./ui/parts";

/** How often to ask a node that is starting or does not answer, in ms. */
const RETRY = 2000;

type State = { session?: Session; needsLogin?: boolean; error?: string };

function Console() {
  const [state, setState] = useState<State>({});
  useTheme();
  setCsrfToken(state.session?.csrf ?? null);
  useEffect(() => {
    const ask = () =>
      get<Session>(SESSION).then(
        (session) => setState({ session }),
        (error) => {
          const status = error instanceof Rejection ? error.status : 503;
          setState(status === 401 ? { needsLogin: true } : { error: messageOf(error) });
          if (status >= 500) setTimeout(ask, RETRY);
        },
      );
    document.addEventListener(LOGGED_OUT, () => setState({ needsLogin: true }));
    ask();
  }, []);
  if (state.session) {
    return (
      <SessionContext.Provider value={state.session}>
        <Frame />
      </SessionContext.Provider>
    );
  }
  if (!state.needsLogin && !state.error) return null;
  const logIn = async (values: object) => setState({ session: await send<Session>("POST", SESSION, values) });
  return (
    <main class="login">
      <Brand />
      <Card>
        <h1>{state.error ? "The console is not available" : "Log in"}</h1>
        {!state.error && <SingleSignOn />}
        {state.error ? (
          <Notice>{state.error}</Notice>
        ) : (
          <Form verb="Log in" submit={({ user = "", password }) => logIn({ user: user.trim(), password })}>
            <Field label="User" name="user" autocomplete="username" required />
            <Field label="Password" name="password" type="password" autocomplete="current-password" required />
          </Form>
        )}
      </Card>
    </main>
  );
}

showHiddenCharacters();
render(<Console />, document.body);
