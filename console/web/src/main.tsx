/*! Includes Preact (c) Jason Miller and uPlot (c) Leon Sorokin, both under the MIT license. */
// The entry point: the navigation, the top bar, and the page that the address names.
import { type ComponentType, render } from "preact";
import { useEffect, useState } from "preact/hooks";
import { login, needsLogin, useSession } from "./api";
import { BrokerGroups, shownMax, useLink } from "./group";
import { QuickJump } from "./jump";
import { BenchPage } from "./pages/bench";
import { ClientsPage } from "./pages/clients";
import { ConfigurationPage } from "./pages/configuration";
import { AuditLogPage, EventsPage } from "./pages/events";
import { GroupPage } from "./pages/group";
import { GroupsPage } from "./pages/groups";
import { MessagePage } from "./pages/message";
import { MessagesPage } from "./pages/messages";
import { NameServersPage } from "./pages/nameservers";
import { NodePage } from "./pages/node";
import { NodesPage } from "./pages/nodes";
import { OverviewPage } from "./pages/overview";
import { QuotasPage } from "./pages/quotas";
import { TopicPage } from "./pages/topic";
import { TopicsPage } from "./pages/topics";
import { UsersPage } from "./pages/users";
import { go, links, parts, useAddress, withParameter } from "./route";
import { SignIn } from "./signin";
import { ClusterHealth, HealthLink, OutageNotice, usePolledHealth } from "./status";
import { CurrentLanguage, type Language, preferredLanguage, type TextKey, useText } from "./text";
import { restoreTheme, toggleTheme, useDark } from "./theme";
import { Dialog, DialogButton } from "./ui/forms";
import { Icon, type IconName, Logo } from "./ui/icons";
import { Card, Empty, ErrorNotice, Notice, Page } from "./ui/layout";
import "./style.css";

interface Route {
  path: string;
  /** label is also the name of the icon. */
  label: TextKey & IconName;
  list: ComponentType;
  /** detail is the page at /path/NAME. */
  detail?: ComponentType<{ name: string }>;
}

const sections: { title?: TextKey; routes: Route[] }[] = [
  { routes: [{ path: "", label: "overview", list: OverviewPage }] },
  {
    title: "sectionMessaging",
    routes: [
      { path: "topics", label: "topics", list: TopicsPage, detail: TopicPage },
      { path: "groups", label: "groups", list: GroupsPage, detail: GroupPage },
      { path: "messages", label: "messages", list: MessagesPage, detail: MessagePage },
      { path: "clients", label: "clients", list: ClientsPage },
    ],
  },
  {
    title: "sectionCluster",
    routes: [
      { path: "nodes", label: "nodes", list: NodesPage, detail: NodePage },
      { path: "nameservers", label: "nameServers", list: NameServersPage },
      { path: "events", label: "events", list: EventsPage },
      { path: "configuration", label: "configuration", list: ConfigurationPage },
    ],
  },
  {
    title: "sectionSecurity",
    routes: [
      { path: "users", label: "users", list: UsersPage },
      { path: "quotas", label: "quotas", list: QuotasPage },
      { path: "changes", label: "audit", list: AuditLogPage },
    ],
  },
  { title: "sectionTools", routes: [{ path: "bench", label: "bench", list: BenchPage }] },
];
const routes = sections.flatMap((section) => section.routes);

function App() {
  const [language, setLanguage] = useState<Language>(preferredLanguage);
  useEffect(() => {
    document.documentElement.lang = language === "zh" ? "zh-CN" : "en";
    localStorage.setItem("raftmq-language", language);
  }, [language]);
  return (
    <CurrentLanguage.Provider value={language}>
      <Shell toggleLanguage={() => setLanguage(language === "en" ? "zh" : "en")} />
    </CurrentLanguage.Provider>
  );
}

function Shell(props: { toggleLanguage: () => void }) {
  const t = useText();
  const dark = useDark();
  const address = useAddress();
  const [path = "", name] = parts(address);
  const { value: session, failure } = useSession();
  const locked = failure !== undefined && needsLogin(failure);
  const [menuOpen, setMenuOpen] = useState(false);
  useEffect(() => setMenuOpen(false), [address.pathname]);
  const health = usePolledHealth(session !== undefined && path !== ""); // the overview has its own
  const all = session?.groups ?? [];
  const asked = address.searchParams.get("group") ?? "";
  const together = all.length > 1 && all.length <= shownMax;
  const chosen = all.includes(asked) ? asked : together ? "" : (all[0] ?? "");
  const shown = chosen || !together ? [chosen] : [...all].sort();
  const choose = (group: string) => go(withParameter(path === "messages" ? "/messages" : address.pathname, "group", group));
  return (
    <BrokerGroups.Provider value={{ shown, all }}>
      <ClusterHealth.Provider value={health}>
        {/* biome-ignore lint/a11y/noStaticElementInteractions lint/a11y/useKeyWithClickEvents: delegates the clicks of links, which the Enter key also fires */}
        <div class="shell" onClick={links}>
          <a class="skip" href="#content">{t("skip")}</a>
          <Sidebar current={path} open={menuOpen} />
          <header class="topbar">
            <button type="button" class="ghost menu" aria-label={t("showMenu")} aria-expanded={menuOpen} onClick={() => setMenuOpen(!menuOpen)}>
              <Icon name="menu" />
            </button>
            {session ? <QuickJump pages={routes} /> : <span class="push" />}
            <HealthLink />
            {session && <span class="scope">{[session.cluster, all.length === 1 && chosen].filter((part) => part).join(" / ")}</span>}
            {all.length > 1 && (
              <select aria-label={t("brokerGroup")} value={chosen} onChange={(e) => choose(e.currentTarget.value)}>
                {together && <option value="">{t("allBrokerGroups")}</option>}
                {[...all].sort().map((g) => (
                  <option value={g}>{g}</option>
                ))}
              </select>
            )}
            <button type="button" class="ghost" onClick={props.toggleLanguage}>{t("otherLanguage")}</button>
            <button type="button" class="ghost" onClick={toggleTheme} aria-label={t(dark ? "useLight" : "useDark")} title={t(dark ? "useLight" : "useDark")}>
              <Icon name={dark ? "sun" : "moon"} />
            </button>
            {!locked && (
              <DialogButton class="ghost" icon={<Icon name="user" />} label={login().user || t(login().token ? "token" : "signIn")}>
                {(close) => (
                  <Dialog title={t("signIn")} close={close}>
                    <div class="stack">
                      <p class="muted">{t("signInHelp")}</p>
                      <SignIn done={close} />
                    </div>
                  </Dialog>
                )}
              </DialogButton>
            )}
          </header>
          <main id="content" class="stack" tabIndex={-1}>
            {locked ? (
              <div class="sign-in stack">
                <Page title={t("signIn")} description={t(login().user || login().token ? "signInAgain" : "signInRequired")}>
                  <Card>
                    <SignIn />
                  </Card>
                </Page>
              </div>
            ) : (
              <ErrorNotice failure={failure} />
            )}
            <OutageNotice />
            {all.length > shownMax && <Notice tone="info">{t("oneGroupShown", { n: all.length, most: shownMax, group: chosen })}</Notice>}
            {session && <Content path={path} name={name} key={path + "/" + name + "/" + chosen} />}
          </main>
        </div>
      </ClusterHealth.Provider>
    </BrokerGroups.Provider>
  );
}

function Sidebar(props: { current: string; open: boolean }) {
  const t = useText();
  const link = useLink();
  return (
    <aside class={props.open ? "sidebar open" : "sidebar"}>
      <div>
        <a class="brand" href={link("")}>
          <Logo /> raftmq
        </a>
        <nav aria-label={t("pages")}>
          {sections.map((section) => (
            <>
              {section.title && <h2>{t(section.title)}</h2>}
              {section.routes.map((route) => (
                <a href={link(route.path)} aria-current={route.path === props.current ? "page" : undefined}>
                  <Icon name={route.label} />
                  {t(route.label)}
                </a>
              ))}
            </>
          ))}
        </nav>
      </div>
    </aside>
  );
}

function Content(props: { path: string; name?: string }) {
  const t = useText();
  const route = routes.find((r) => r.path === props.path);
  if (route) return props.name && route.detail ? <route.detail name={props.name} /> : <route.list />;
  return (
    <Page title={t("notFound")}>
      <Card>
        <Empty icon="search" title={t("notFoundHelp")} />
      </Card>
    </Page>
  );
}

restoreTheme();
const root = document.getElementById("app");
if (!root) throw new Error("index.html has no element #app");
render(<App />, root);
