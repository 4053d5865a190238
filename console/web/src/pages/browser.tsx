// The message browser: lists and searches the messages of a topic.
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Failure } from "../api";
import { type BodyFormat, FormatSelect, formatBody } from "../body";
import { type Parts, useFetchFrom, useLink, useShown, useWatchShown } from "../group";
import { type InGroup, rowsOf } from "../merge";
import { go, useAddress, withParameter } from "../route";
import { useFormat, useText } from "../text";
import type { Message } from "../types";
import { Command } from "../ui/command";
import { Checkbox, Field } from "../ui/forms";
import { Card, Empty, ErrorNotice, Notice, Time } from "../ui/layout";
import { Table } from "../ui/table";
import { useGroupColumn } from "./columns";
import { useSearch } from "./search";

const noFilter = { key: "", tag: "", text: "", sql: "", from: "", until: "" };
const liveRowsMax = 500;
const responseMax = 32; // messages in one response

type Filter = typeof noFilter;

/** filterOf reads a search from the address, so that Back and a shared link show the same. Its times are in UTC. */
function filterOf(address: URL): Filter {
  return Object.fromEntries(Object.keys(noFilter).map((name) => [name, address.searchParams.get(name) ?? ""])) as Filter;
}

/** asTyped returns a filter with its times in the form of a datetime-local input. */
function asTyped(filter: Filter): Filter {
  const local = (text: string) => {
    const time = new Date(text);
    return Number.isNaN(time.getTime()) ? "" : new Date(time.getTime() - time.getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
  };
  return { ...filter, from: local(filter.from), until: local(filter.until) };
}

/** MessageBrowser lists the newest messages of a topic, follows them live, or searches all of them. */
export function MessageBrowser(props: { topic: string }) {
  const t = useText();
  const f = useFormat();
  const shown = useShown();
  const address = useAddress();
  const filter = filterOf(address);
  const [typed, setTyped] = useState(asTyped(filter));
  useEffect(() => setTyped(asTyped(filter)), Object.values(filter));
  const [searches, setSearches] = useState(0); // the same search again shows newer messages
  const [live, setLive] = useState(false);
  const [format, setFormat] = useState<BodyFormat>("");
  const submit = (e: Event) => {
    e.preventDefault();
    const utc = (time: string) => time && new Date(time).toISOString();
    const wanted = { key: typed.key.trim(), tag: typed.tag.trim(), text: typed.text, sql: typed.sql.trim(), from: utc(typed.from), until: utc(typed.until) };
    if (Object.values(wanted).join("\n") === Object.values(filter).join("\n")) setSearches(searches + 1);
    else go(Object.entries(wanted).reduce((to, [name, value]) => withParameter(to, name, value), address.href));
  };
  const field = (name: keyof Filter, label: string, isTime = false) => (
    <Field label={label}>
      <input {...(isTime ? { type: "datetime-local", step: 1 } : { type: "search" })} value={typed[name]} disabled={name !== "key" && typed.key.trim() !== ""} onInput={(e) => setTyped({ ...typed, [name]: e.currentTarget.value })} />
    </Field>
  );
  const { key, tag, text, sql, from } = filter;
  const scans = !live && !key && tag + text + sql + from !== "";
  const query = String(new URLSearchParams(Object.entries(live ? { key, tag, text } : filter).filter(([, v]) => v)));
  const where = `/topics/${encodeURIComponent(props.topic)}/${scans ? "search" : "messages"}?${query}`;
  const notes = live ? t("liveNote", { n: responseMax }) : "";
  const empty = query ? (
    <Empty icon="search" title={t("noMessagesMatch")} />
  ) : (
    <Empty icon="send" title={t("topicEmpty")}>
      <Command label={t("sendWith")} words={["topic", "produce", "-m", "hello"]} names={[props.topic]} />
    </Empty>
  );
  const Results = live ? LiveResults : scans ? SearchResults : FetchedResults;
  return (
    <>
      <Card>
        <form class="filters" onSubmit={submit}>
          {field("key", t("keyOrID"))}
          {field("tag", t("tag"))}
          {field("text", t("containsText"))}
          {!live && field("sql", t("sqlExpression"))}
          {!live && field("from", t("storedAfter", { zone: f.zone() }), true)}
          {!live && field("until", t("storedBefore", { zone: f.zone() }), true)}
          <FormatSelect format={format} choose={setFormat} />
          <button type="submit">{t("searchMessages")}</button>
          <Checkbox label={t("liveTail")} checked={live} set={setLive} />
        </form>
      </Card>
      {scans && Date.parse(from) > Date.now() && <Notice tone="warning">{t("rangeInFuture")}</Notice>}
      <Results where={where} key={`${where} ${searches} ${shown}`} format={format} notes={notes} empty={empty} />
    </>
  );
}

interface ResultProps {
  where: string;
  format: BodyFormat;
  notes: string;
  empty: ComponentChildren;
}

const messageID = (m: InGroup<Message>) => m.brokerGroup + "/" + m.position;

/** newest returns as many of the newest messages as one response has. A longer list would have gaps where a broker group's response ends. */
function newest(parts: Parts<Message[]>): InGroup<Message>[] {
  const all = rowsOf(parts, (messages) => messages);
  return parts.length === 1 ? all : all.sort((a, b) => Date.parse(b.stored) - Date.parse(a.stored)).slice(0, responseMax);
}

function FetchedResults(props: ResultProps) {
  const { value, failure } = useFetchFrom<Message[]>(useShown(), props.where);
  return <MessageTable {...props} messages={value && newest(value)} failure={failure} />;
}

/** SearchResults shows matches and progress while a whole topic is searched. */
function SearchResults(props: ResultProps) {
  const t = useText();
  const { messages, searched, unreadable, total, parts, failure, isRunning, stop, resume } = useSearch(useShown(), props.where);
  const isDone = parts.length === 0;
  return (
    <>
      <div class="search-progress">
        <span role="status">{t("searchProgress", { searched, total, found: messages.length })}</span>
        {!isDone && <progress aria-label={t("searchMessages")} value={searched} max={total || 1} />}
        {!isDone && <button type="button" onClick={isRunning ? stop : resume}>{t(isRunning ? "stopSearch" : "continueSearch")}</button>}
      </div>
      <ErrorNotice failure={failure} />
      {!isRunning && parts.map((p) => (
        <p class="muted">
          {p.cursor ? t("notSearchedIn", { group: p.group, n: p.left }) : t("notSearchedAtAll", { group: p.group })}
          {p.cursor && p.next > 0 && <> {t("newestNotSearched")} <Time of={new Date(p.next).toISOString()} /></>}
        </p>
      ))}
      {unreadable > 0 && <Notice tone="warning">{t("notDecompressed", { n: unreadable })}</Notice>}
      <MessageTable {...props} notes={t("searchLeavesOut")} messages={messages} empty={<Empty icon="search" title={t(isDone ? "noMessagesMatch" : "noMatchYet")}>{t("searchLeavesOut")}</Empty>} />
    </>
  );
}

/** LiveResults keeps the messages that arrive while it is on the screen. */
function LiveResults(props: ResultProps) {
  const [latest] = useWatchShown<[Parts<Message[]>]>(props.where);
  const [all, set] = useState<InGroup<Message>[]>();
  useEffect(() => {
    if (!latest.value) return;
    const arrived = newest(latest.value);
    const ids = new Set(arrived.map(messageID));
    set((before = []) => [...arrived, ...before.filter((m) => !ids.has(messageID(m)))].slice(0, liveRowsMax));
  }, latest.value?.map((p) => p.value) ?? []);
  return <MessageTable {...props} messages={all} failure={latest.failure} />;
}

function MessageTable(props: ResultProps & { messages?: InGroup<Message>[]; failure?: Failure }) {
  const brokerGroup = useGroupColumn();
  const t = useText();
  const link = useLink();
  const { messages, format, failure } = props;
  return (
    <>
      <ErrorNotice failure={failure} stale={messages !== undefined} />
      {!messages && !failure && <p class="loading">{t("loading")}</p>}
      {messages && (
        <Table
          label={t("messages")}
          rows={messages}
          id={messageID}
          empty={props.empty}
          footer={props.notes}
          searchable={false}
          columns={[
            { name: t("storeTime"), value: (m) => Date.parse(m.stored), show: (m) => <a href={link("messages", m.position, m.brokerGroup)}><Time of={m.stored} /></a> },
            ...brokerGroup,
            { name: t("queue"), value: (m) => m.queue, kind: "number" },
            { name: t("offset"), value: (m) => m.offset, kind: "number" },
            { name: t("keys"), value: (m) => m.keys, show: (m) => <span class="clip" title={m.keys}>{m.keys || "–"}</span> },
            { name: t("tag"), value: (m) => m.tag, show: (m) => <span class="clip" title={m.tag}>{m.tag || "–"}</span> },
            { name: t("producer"), value: (m) => m.sender },
            { name: t("body"), show: (m) => (format ? <pre class="short">{formatBody(m, format)}</pre> : <MatchOrExcerpt of={m} />), kind: "prose" },
          ]}
        />
      )}
    </>
  );
}

/** MatchOrExcerpt shows the text that a search has found, wherever in the message it is. */
function MatchOrExcerpt(props: { of: Message }) {
  const { match } = props.of;
  if (!match) return <Excerpt of={props.of} />;
  return (
    <>
      {match.property && <Excerpt of={props.of} />}
      <span class="excerpt match">{match.property && `${match.property}: `}{match.before}<mark>{match.text}</mark>{match.after}</span>
    </>
  );
}

export function Excerpt(props: { of: { encoding: string; body: string; size?: number } }) {
  const t = useText();
  const f = useFormat();
  const { encoding, body, size } = props.of;
  return <span class="excerpt">{encoding === "text" ? body.slice(0, 200) : t("binary") + (size === undefined ? "" : ", " + f.bytes(size))}</span>;
}
