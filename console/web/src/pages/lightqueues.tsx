// The lite topics or light queues of a parent topic. There may be millions, so the nodes search and page them.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { path, useFetch } from "../api";
import { useLink, useShown } from "../group";
import { useFormat, useText } from "../text";
import type { LightDescription, LightListing, LightQueue, MissingGroup } from "../types";
import { Command } from "../ui/command";
import { Dialog, Field } from "../ui/forms";
import { Card, Empty, Facts, Loaded, Notice } from "../ui/layout";
import { Table } from "../ui/table";
import { useGroupColumn } from "./columns";

const pageSize = 50;
const consumersMax = 1000; // of one broker group in the details

const nameOf = (q: LightQueue) => q.lite_topic ?? q.name;

export function LightQueues(props: { topic: string; lite: boolean }) {
  const t = useText();
  const f = useFormat();
  const brokerGroup = useGroupColumn();
  const groups = useShown().join(",");
  const [typed, setTyped] = useState("");
  // cursors has the last name of each earlier page. round makes the same search load again.
  const [{ prefix, cursors, round }, set] = useState({ prefix: "", cursors: [] as string[], round: 0 });
  const [opened, open] = useState<LightQueue>();
  const query = new URLSearchParams({ groups, prefix, after: cursors.at(-1) ?? "", limit: String(pageSize) });
  const submit = (e: Event) => {
    e.preventDefault();
    set({ prefix: typed.trim(), cursors: [], round: round + 1 });
  };
  const label = t(props.lite ? "liteTopics" : "lightQueues");
  const list = (l: LightListing) => (
    <>
      <MissingGroups of={l.missing} />
      <Table
        label={label}
        rows={l.queues.map((q) => ({ ...q, brokerGroup: q.broker }))}
        id={(q) => q.broker + "/" + q.name}
        searchable={false}
        pageSize={Math.max(1, l.queues.length)}
        empty={
          prefix || cursors.length > 0 ? (
            <Empty icon="search" title={prefix ? t("noMatch", { query: prefix }) : t("noRows")} />
          ) : (
            <Empty icon="send" title={t(props.lite ? "noLiteTopics" : "noRows")}>
              {props.lite && <Command label={t("sendWith")} words={["topic", "produce", "--lite-topic", "session-1", "-m", "hello"]} names={[props.topic]} />}
            </Empty>
          )
        }
        footer={
          (l.next || cursors.length > 0) && (
            <div class="row pager">
              <span>{t("pageNumber", { n: cursors.length + 1 })}</span>
              <button type="button" disabled={cursors.length === 0} onClick={() => set({ prefix, round, cursors: cursors.slice(0, -1) })}>{t("previousPage")}</button>
              <button type="button" disabled={!l.next} onClick={() => l.next && set({ prefix, round, cursors: [...cursors, l.next] })}>{t("nextPage")}</button>
            </div>
          )
        }
        // The columns have no value to sort by, because that would order only this page.
        columns={[
          { name: t("name"), show: (q) => <button type="button" class="ghost" aria-haspopup="dialog" title={nameOf(q)} onClick={() => open(q)}><span class="clip">{nameOf(q)}</span></button> },
          ...brokerGroup.map((c) => ({ name: c.name, show: c.value })),
          { name: t("minOffset"), show: (q) => f.number(q.min_offset), kind: "number" },
          { name: t("maxOffset"), show: (q) => f.number(q.max_offset), kind: "number" },
          { name: t("messageCount"), show: (q) => f.number(q.max_offset - q.min_offset), kind: "number" },
          { name: t("sinceLastMessage"), show: (q) => f.shortDuration(q.since_write_ms / 1000), kind: "number" },
        ]}
      />
    </>
  );
  const where = path("topics", props.topic, "light-queues") + "?" + query;
  return (
    <>
      <Card>
        <form class="filters" onSubmit={submit}>
          <Field label={t("nameBeginsWith")}>
            <input type="search" value={typed} onInput={(e) => setTyped(e.currentTarget.value)} />
          </Field>
          <button type="submit">{t("search")}</button>
        </form>
      </Card>
      <Fetched where={where} key={where + round}>{list}</Fetched>
      {opened && <Details topic={props.topic} queue={opened} groups={groups} close={() => open(undefined)} />}
    </>
  );
}

/** Fetched renders a response. With a key of its own for each request, it never shows the response to an earlier one. */
function Fetched<T>(props: { where: string; children: (value: T) => ComponentChildren }) {
  const [state] = useFetch<T>(props.where);
  return <Loaded of={state}>{props.children}</Loaded>;
}

function MissingGroups(props: { of?: MissingGroup[] }) {
  const t = useText();
  if (!props.of) return null;
  return (
    <Notice tone="warning">
      {props.of.map((m) => (
        <p>{t("groupFailed", { group: m.broker, why: m.error })}</p>
      ))}
    </Notice>
  );
}

function Details(props: { topic: string; queue: LightQueue; groups: string; close: () => void }) {
  const t = useText();
  const f = useFormat();
  const link = useLink();
  const { topic, queue } = props;
  const where = path("topics", topic, "light-queues", queue.name) + "?" + new URLSearchParams({ groups: props.groups, limit: String(consumersMax) });
  const argument = queue.lite_topic ? topic + "/" + queue.lite_topic : queue.name;
  // A consumer group with the prefix of light queues usually has no page, because it needs no creation.
  const group = (name: string) => (name.startsWith("%LMQ%") ? name : <a href={link("groups", name)}>{name}</a>);
  return (
    <Dialog title={nameOf(queue)} close={props.close} class="wide">
      <div class="stack">
        <Fetched<LightDescription> where={where}>
          {(d) => (
            <>
              <MissingGroups of={d.missing} />
              {d.brokers.map((b) => (
                <>
                  <Facts
                    of={[
                      [t("brokerGroup"), b.broker],
                      [t("minOffset"), f.number(b.min_offset)],
                      [t("maxOffset"), f.number(b.max_offset)],
                      [t("sinceLastMessage"), f.shortDuration(b.since_write_ms / 1000)],
                    ]}
                  />
                  <Table
                    label={t("groups")}
                    titled
                    rows={b.consumers}
                    id={(c) => c.group}
                    pageSize={10}
                    footer={b.more && t("onlyFirst", { n: b.consumers.length })}
                    columns={[
                      { name: t("group"), value: (c) => c.group, show: (c) => group(c.group) },
                      { name: t("consumerOffset"), value: (c) => c.offset, kind: "number" },
                      { name: t("lag"), value: (c) => c.lag, kind: "number" },
                      { name: t("inFlight"), value: (c) => c.in_flight, kind: "number" },
                    ]}
                  />
                  {b.subscribers.length > 0 && (
                    <Table
                      label={t("subscribers")}
                      titled
                      rows={b.subscribers}
                      id={(s) => s.group + "/" + s.client}
                      pageSize={10}
                      columns={[
                        { name: t("clientID"), value: (s) => (s.client === "*" ? t("allClients") : s.client) },
                        { name: t("group"), value: (s) => s.group, show: (s) => group(s.group) },
                      ]}
                    />
                  )}
                </>
              ))}
            </>
          )}
        </Fetched>
        <Command label={t("printMessagesWith")} words={["light", "consume"]} names={[argument]} />
        <Command label={t("deleteWith")} words={["light", "delete"]} names={[argument]} />
      </div>
    </Dialog>
  );
}
