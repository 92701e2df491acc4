// What surrounds every page: navigation, the account, and the banner of an unhealthy cluster.

import { useContext, useEffect, useErrorBoundary } from "preact/hooks";
import type { Allowed, Health } from "./api";
import { count } from "./format";
import { type Loaded, useLoad } from "./load";
import { AccessPage } from "./pages/access";
import { AccountPage } from "./pages/account";
import { BackupsPage } from "./pages/backups";
import { EventsPage } from "./pages/events";
import { GroupPage } from "./pages/group";
import { GroupsPage } from "./pages/groups";
import { MirrorPage, MirrorsPage } from "./pages/mirrors";
import { NodePage } from "./pages/node";
import { NodesPage } from "./pages/nodes";
import { headline, isKnown, OverviewPage } from "./pages/overview";
import { SubscriptionPage } from "./pages/subscription";
import { SubscriptionsPage } from "./pages/subscriptions";
import { TopPage } from "./pages/top";
import { TopicPage } from "./pages/topic";
import { TopicsPage } from "./pages/topics";
import { TransactionPage } from "./pages/transaction";
import { TransactionsPage } from "./pages/transactions";
import { LOGGED_OUT, messageOf, SESSION, send } from "./request";
import { go, link, useRoute } from "./router";
import { SchemaIdPage } from "./schemas/ids";
import { SubjectPage } from "./schemas/subject";
import { SubjectsPage } from "./schemas/subjects";
import { AllowedContext, NOTHING, SessionContext } from "./session";
import { useTheme } from "./theme";
import { Icon, type IconName } from "./ui/icon";
import { Heading, Notice } from "./ui/parts";

/** The pages with their keys after `g`, and who has them in the menu. */
const PAGES: [string, string, (allowed: Allowed) => boolean][] = [
  ["Overview", "o", () => true],
  ["Topics", "t", () => true],
  ["Schemas", "c", () => true],
  ["Groups", "g", ({ groups }) => groups],
  ["Subscriptions", "s", ({ groups }) => groups],
  ["Transactions", "x", ({ transactions }) => transactions],
  ["Mirrors", "m", ({ mirrors }) => mirrors],
  ["Backups", "b", ({ backups }) => backups],
  ["Top", "p", ({ cluster }) => cluster.includes("DESCRIBE")],
  ["Nodes", "n", ({ cluster }) => cluster.includes("DESCRIBE")],
  ["Events", "e", ({ cluster }) => cluster.includes("DESCRIBE")],
  ["Access", "a", ({ cluster }) => cluster.includes("DESCRIBE") || cluster.includes("DESCRIBE_CONFIGS")],
];

export function Brand() {
  return (
    <a class="brand" href={link([])}>
      <img src="icon.svg" width="28" height="28" alt="" />
      Highwater
    </a>
  );
}

/** `/` goes to the page's search field, and `g` with the key of a page to that page. */
function useShortcuts() {
  useEffect(() => {
    let previous = "";
    const press = (event: KeyboardEvent) => {
      const isTyping = (event.target as Element).closest("input, textarea, select, dialog");
      if (isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
      const page = previous === "g" && PAGES.find(([, key]) => key === event.key)?.[0];
      previous = page ? "" : event.key;
      if (page) go([page.toLowerCase()]);
      const search = event.key === "/" && document.querySelector<HTMLElement>("input[type=search]");
      if (search) {
        event.preventDefault();
        search.focus();
      }
    };
    addEventListener("keydown", press);
    return () => removeEventListener("keydown", press);
  }, []);
}

function Page({ path: [page, name, tab], health }: { path: string[]; health: Loaded<Health> }) {
  const [error] = useErrorBoundary();
  if (error) return <Notice>This page has failed: {String(error)}</Notice>;
  switch (page || "overview") {
    case "overview":
      return <OverviewPage health={health} />;
    case "topics":
      return name ? <TopicPage topic={name} tab={tab} /> : <TopicsPage />;
    case "schemas":
      return name ? <SubjectPage subject={name} tab={tab} /> : <SubjectsPage />;
    case "schema":
      return <SchemaIdPage id={name ?? ""} />;
    case "groups":
      return name === undefined ? <GroupsPage /> : <GroupPage group={name} tab={tab} />;
    case "subscriptions":
      return name ? <SubscriptionPage name={name} tab={tab} /> : <SubscriptionsPage />;
    case "transactions":
      return name ? <TransactionPage id={name} /> : <TransactionsPage />;
    case "backups":
      return <BackupsPage />;
    case "mirrors":
      return name ? <MirrorPage name={name} tab={tab} /> : <MirrorsPage />;
    case "top":
      return <TopPage />;
    case "nodes":
      return name ? <NodePage id={name} /> : <NodesPage />;
    case "events":
      return <EventsPage />;
    case "access":
      return <AccessPage tab={name} />;
    case "account":
      return <AccountPage />;
    default:
      return <Heading title="No such page" about="Choose one from the menu." />;
  }
}

function Banner({ problems }: Pick<Health, "problems">) {
  const [first, ...others] = problems.filter(isKnown);
  if (!first) return null;
  return (
    <Notice tone="warning">
      <strong>The cluster is not healthy:</strong> {headline(first)}
      {others.length > 0 && `, and ${count(others.length, "more problem")}`}. <a href={link([])}>Show the overview</a>
    </Notice>
  );
}

export function Frame() {
  const { path } = useRoute();
  const session = useContext(SessionContext);
  const health = useLoad("health");
  const rights = useLoad("allowed");
  const allowed = rights.data ?? NOTHING;
  const [theme, toggleTheme] = useTheme();
  useShortcuts();
  const current = path[0] || "overview";
  const logOut = () =>
    send("DELETE", SESSION).then(
      () => document.dispatchEvent(new Event(LOGGED_OUT)),
      (error) => alert(`You are still logged in. ${messageOf(error)}`),
    );
  const otherTheme = `Switch to ${theme === "dark" ? "light" : "dark"} colours`;
  return (
    <>
      <header class="side">
        <Brand />
        <nav aria-label="Pages">
          {PAGES.filter(([, , isShown]) => isShown(allowed)).map(([title]) => {
            const page = title.toLowerCase();
            return (
              <a key={page} href={link([page])} aria-current={page === current && "page"}>
                <Icon name={page as IconName} />
                {title}
              </a>
            );
          })}
        </nav>
        <div class="account">
          <div>
            {session.logged_in ? (
              <a href={link(["account"])}>{session.name ?? session.user}</a>
            ) : session.may_change ? (
              "No login"
            ) : (
              "Read only"
            )}
            <small>{health.data && `on node ${health.data.node_id}`}</small>
          </div>
          <button type="button" class="quiet" aria-label={otherTheme} title={otherTheme} onClick={toggleTheme}>
            <Icon name="theme" />
          </button>
          {session.logged_in && (
            <button type="button" class="quiet" aria-label="Log out" title="Log out" onClick={logOut}>
              <Icon name="logout" />
            </button>
          )}
        </div>
      </header>
      <main>
        {current !== "overview" && health.data && <Banner problems={health.data.problems} />}
        <AllowedContext.Provider value={allowed}>
          {(rights.data || rights.error) && <Page key={JSON.stringify(path.slice(0, 2))} path={path} health={health} />}
        </AllowedContext.Provider>
      </main>
    </>
  );
}
