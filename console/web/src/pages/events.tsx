import type { ComponentChildren } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import { path, request } from "../api";
import { type Parts, useShown, useWatchShown } from "../group";
import { type InGroup, joined, rowsOf } from "../merge";
import { CurrentLanguage, type TextKey, useText } from "../text";
import type { Event } from "../types";
import { Command } from "../ui/command";
import { useAction } from "../ui/forms";
import { Badge, Empty, ErrorNotice, Loaded, Page, Time, type Tone } from "../ui/layout";
import { type Column, Table } from "../ui/table";
import { eventInChinese } from "../words/events";

export function EventsPage() {
  const t = useText();
  return <EventLog title={t("events")} description={t("eventsHelp")} />;
}

export function AuditLogPage() {
  const t = useText();
  return <EventLog title={t("audit")} description={t("auditHelp")} changes />;
}

/** EventLog shows the event history and follows new events. With changes it shows only administrative changes. */
function EventLog(props: { title: string; description: string; changes?: boolean }) {
  const t = useText();
  const shown = useShown();
  const action = useAction();
  const where = "/events?kind=" + (props.changes ? "changes" : "");
  const [latest] = useWatchShown<[Parts<Event[]>]>(where);
  const current = rowsOf(latest.value ?? [], (events) => events);
  const [seen, setSeen] = useState<InGroup<Event>[]>([]); // includes events that no longer fit into the latest response
  const [complete, setComplete] = useState(false);
  useEffect(() => setSeen((before) => merge(current, before)), latest.value?.map((p) => p.value) ?? []);
  const all = merge(current, seen);
  const loadOlder = async () => {
    const oldest = new Map(all.map((e) => [e.brokerGroup, e.time])); // the last event of each broker group
    const fetchOlder = async ([group, time]: [string, string]) => {
      const to = new Date(Date.parse(time) + 1).toISOString(); // other events may have the same time
      return { group, value: await request<Event[]>("GET", path("groups", group) + where + "&to=" + encodeURIComponent(to)) };
    };
    const older = rowsOf(await Promise.all([...oldest].map(fetchOlder)), (events) => events);
    setComplete(merge(all, older).length === all.length);
    setSeen((now) => merge(now, older));
  };
  const footer = complete ? t("noOlderEvents") : all.length > 0 && <button type="button" disabled={action.busy} onClick={() => action.run(loadOlder)}>{t("loadOlder")}</button>;
  return (
    <Page title={props.title} description={props.description}>
      <Loaded of={latest}>{() => <EventTable label={props.title} events={all} footer={footer} />}</Loaded>
      <ErrorNotice failure={action.failure} />
      <Command words={["events", ...(props.changes ? ["--changes"] : []), ...(shown.length === 1 ? ["--group", shown[0]] : []), "--since", "24h"]} />
    </Page>
  );
}

/** merge joins two lists of events, newest first. If both have an event, the one in a is kept: it may have more fields. */
function merge(a: InGroup<Event>[], b: InGroup<Event>[]): InGroup<Event>[] {
  const known = new Set(a.map(eventID));
  return [...a, ...b.filter((e) => !known.has(eventID(e)))].sort(newestFirst);
}

const eventID = (e: InGroup<Event>) => e.brokerGroup + "/" + e.number;

export const newestFirst = (a: Event, b: Event) => Date.parse(b.time) - Date.parse(a.time) || b.number - a.number;

const categories: Record<string, [TextKey, Tone?] | undefined> = {
  election: ["election", "info"], transferred: ["election", "info"], started: ["node"], stopped: ["node"], drained: ["node"], undrained: ["node"],
  disk_stalled: ["storage", "critical"], disk_full: ["storage", "critical"], damaged: ["storage", "critical"], disk_free: ["storage", "ok"], repaired: ["storage", "ok"],
  object_damaged: ["storage", "critical"], consumer_stalled: ["consumers", "warning"],
  unread_deleted: ["consumers", "warning"], queues_kept: ["consumers", "warning"],
  member_repair: ["membership"],
  address_taken: ["node", "warning"], address_returned: ["node", "ok"],
  member_added: ["membership"], member_promoted: ["membership"], member_demoted: ["membership"], member_removed: ["membership"],
  level: ["upgrade"], settings: ["change"], change: ["change"], backup: ["backup", "ok"], unread: ["retention", "warning"],
};

/** Row is an event, with all events of the same action. */
type Row = InGroup<Event> & { events: InGroup<Event>[] };

const sharedKinds = ["change", "settings", "drained", "undrained", "started", "stopped", "level"];

/** joinEvents makes one row of the events of an action, and of equal events of different broker groups, by the rules of cmd/internal/events/rows.go. */
function joinEvents(events: InGroup<Event>[]): Row[] {
  const rows: Row[] = [];
  const open = new Map<string, Row>();
  const accepts = (row: Row, e: InGroup<Event>) => {
    const apart = Date.parse(e.time) - Date.parse(row.time);
    return e.action ? apart <= 60_000 : sharedKinds.includes(e.kind) && apart <= 5000 && row.events.every((other) => other.brokerGroup !== e.brokerGroup);
  };
  for (const e of [...events].reverse()) {
    const row = open.get(e.action ?? e.text);
    if (row && accepts(row, e)) row.events.push(e);
    else {
      rows.push({ ...e, events: [e] });
      open.set(e.action ?? e.text, rows[rows.length - 1]);
    }
  }
  return rows.reverse();
}

/** changesOf returns the events of a row that no other repeats or implies. */
function changesOf({ events }: Row): Event[] {
  const major = events.filter((e) => !e.minor);
  return joined(major.length > 0 ? major : events, ({ fields: f }) => JSON.stringify([f?.request, f?.on, f?.with, f?.changed]), (first) => first);
}

/** EventTable shows events that are sorted newest first, in at most limit rows. */
export function EventTable(props: { label: string; events: InGroup<Event>[]; limit?: number; compact?: boolean; tools?: ComponentChildren; footer?: ComponentChildren }) {
  const t = useText();
  const language = useContext(CurrentLanguage);
  const shown = useShown();
  const names = (row: Row, field: "brokerGroup" | "node") => [...new Set(row.events.map((e) => e[field]))].sort();
  const recordedIn = (row: Row) => (names(row, "brokerGroup").length === shown.length ? t("inAllGroups") : names(row, "brokerGroup").join(", "));
  const brokerGroup: Column<Row>[] = shown.length > 1 ? [{ name: t("recordedIn"), value: recordedIn }] : [];
  const lines = (row: Row) => changesOf(row).map((e) => (language === "zh" ? eventInChinese(e) : e.text));
  const { compact } = props;
  const category = (e: Event) => {
    const known = categories[e.kind];
    return known ? t(known[0]) : e.kind;
  };
  const time: Column<Event> = { name: t("time"), value: (e) => Date.parse(e.time), show: (e) => <Time of={e.time} relative={compact} /> };
  const type: Column<Event> = { name: t("type"), value: category, show: (e) => <Badge tone={categories[e.kind]?.[1]}>{category(e)}</Badge> };
  const text: Column<Row> = { name: t("event"), value: (row) => lines(row).join("\n"), show: (row) => lines(row).map((line) => <div>{line}</div>), kind: "prose" };
  return (
    <Table<Row>
      label={props.label}
      titled={compact}
      main={!compact}
      wraps
      rows={joinEvents(props.events).slice(0, props.limit)}
      id={eventID}
      tools={props.tools}
      footer={props.footer}
      empty={<Empty icon="events" title={t("noEvents")} />}
      columns={compact ? [time, ...brokerGroup, text] : [time, type, ...brokerGroup, { name: t("node"), value: (row) => names(row, "node").join(", ") }, text]}
    />
  );
}
