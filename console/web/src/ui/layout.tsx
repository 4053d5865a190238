// The building blocks of a page: heading, cards, tiles, badges, notices and tabs.
import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import type { Failure, State } from "../api";
import { useAddress, withParameter } from "../route";
import { useFormat, useServerText, useText } from "../text";
import { Icon, type IconName } from "./icons";

/** Tone is the status colour of an element. Colour never carries a status alone: there is always a text too. */
export type Tone = "ok" | "info" | "warning" | "critical";

interface PageProps {
  title: string;
  parent?: { label: string; href: string };
  description?: ComponentChildren;
  badges?: ComponentChildren;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}

/** Page shows the heading and the actions of a page, and sets the title of the browser tab. */
export function Page(props: PageProps) {
  useEffect(() => {
    document.title = props.title + " – raftmq";
  }, [props.title]);
  return (
    <>
      <header class="page-header">
        <div>
          {props.parent && <a class="parent" href={props.parent.href}>{props.parent.label}</a>}
          <div class="row">
            <h1>{props.title}</h1>
            {props.badges}
          </div>
          {props.description && <p class="muted">{props.description}</p>}
        </div>
        {props.actions && <div class="row">{props.actions}</div>}
      </header>
      {props.children}
    </>
  );
}

export function Card(props: { title?: string; actions?: ComponentChildren; children: ComponentChildren }) {
  return (
    <section class="card">
      {props.title && (
        <header>
          <h2>{props.title}</h2>
          {props.actions}
        </header>
      )}
      <div class="card-body">{props.children}</div>
    </section>
  );
}

/** Tile shows one key figure. Tiles go into a <dl class="tiles">. */
export function Tile(props: { label: string; value: ComponentChildren; unit?: string; note?: ComponentChildren; tone?: Tone | false }) {
  return (
    <div class="tile">
      <dt>{props.label}</dt>
      <dd class={"figure " + (props.tone || "")}>
        {props.value}
        {props.unit && <small> {props.unit}</small>}
      </dd>
      {props.note && <dd class="note">{props.note}</dd>}
    </div>
  );
}

export function Badge(props: { tone?: Tone; title?: string; children: ComponentChildren }) {
  return <span class={"badge " + (props.tone ?? "")} title={props.title}>{props.children}</span>;
}

export function Notice(props: { tone: Tone; title?: string; children?: ComponentChildren }) {
  return (
    <div class={"notice " + props.tone} role={props.tone === "critical" ? "alert" : "status"}>
      <Icon name={props.tone} />
      <div>
        {props.title && <h2>{props.title}</h2>}
        {props.children}
      </div>
    </div>
  );
}

/** Empty replaces a list without rows. Its children say how to get some. */
export function Empty(props: { title: string; icon?: IconName; children?: ComponentChildren }) {
  return (
    <div class="empty">
      <Icon name={props.icon ?? "empty"} />
      <p class="empty-title">{props.title}</p>
      {props.children}
    </div>
  );
}

export function Facts(props: { of: [string, ComponentChildren][] }) {
  return (
    <dl class="facts">
      {props.of.map(([name, value]) => (
        <div>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** Meter is a bar that is filled to a fraction between 0 and 1. The figure beside it has the value as text. */
export function Meter(props: { fraction: number; tone?: Tone | false }) {
  return (
    <svg class={"meter " + (props.tone || "")} aria-hidden="true">
      <rect width="100%" height="100%" />
      <rect class="filled" width={Math.min(100, Math.max(0, props.fraction * 100 || 0)) + "%"} height="100%" />
    </svg>
  );
}

/** Time shows a time with its zone, or how long ago it was. The other form is the tooltip. */
export function Time(props: { of?: string; relative?: boolean }) {
  const f = useFormat();
  const { of, relative } = props;
  if (!of) return <>–</>;
  return <time dateTime={of} title={relative ? f.time(of) : f.relative(of)}>{relative ? f.relative(of) : f.time(of)}</time>;
}

export interface Tab {
  id: string;
  label: string;
  count?: number;
  content: () => ComponentChildren;
}

/** Tabs shows the tab that ?tab= names, by default the first. */
export function Tabs(props: { label: string; tabs: Tab[] }) {
  const f = useFormat();
  const address = useAddress();
  const current = props.tabs.find((tab) => tab.id === address.searchParams.get("tab")) ?? props.tabs[0];
  return (
    <>
      <nav class="tabs" aria-label={props.label}>
        {props.tabs.map((tab) => (
          <a href={withParameter(address, "tab", tab.id)} aria-current={tab === current ? "true" : undefined}>
            <span>{tab.label}</span> {tab.count !== undefined && <span class="count">{f.number(tab.count)}</span>}
          </a>
        ))}
      </nav>
      <div class="stack tab-panel" key={current.id}>{current.content()}</div>
    </>
  );
}

/** Loaded renders a response. If the latest request failed, the error is shown above the last good response. */
export function Loaded<T>(props: { of: State<T>; children: (value: T) => ComponentChildren }) {
  const t = useText();
  const { value, failure } = props.of;
  return (
    <>
      <ErrorNotice failure={failure} stale={value !== undefined} />
      {value !== undefined ? props.children(value) : !failure && <p class="loading">{t("loading")}</p>}
    </>
  );
}

export function ErrorNotice(props: { failure?: Failure; stale?: boolean }) {
  const t = useText();
  const translate = useServerText();
  const { failure, stale } = props;
  if (!failure) return null;
  if (failure.groups) {
    return (
      <Notice tone="warning">
        {failure.groups.map((one) => (
          <p>{t("groupFailed", { group: one.group, why: translate(one.failure.message, one.failure.sentence) })}</p>
        ))}
      </Notice>
    );
  }
  const why = failure.status === 0 && failure.offline ? t("nodeOffline") : translate(failure.message, failure.sentence);
  return <Notice tone={stale ? "warning" : "critical"}>{stale ? t("stale", { why }) : why}</Notice>;
}
