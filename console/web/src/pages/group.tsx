import { useState } from "preact/hooks";
import { ask, path, useWatch } from "../api";
import { useAt, useGroup } from "../group";
import { Answer, Command, Dialog, Facts, Field, Table, useDoing, Wrong } from "../parts";
import { useFormat, useText } from "../text";
import type { Consumer, LagPoint, Moved } from "../types";
import { ClientTable } from "./clients";
import { Contradictions } from "./contradictions";
import { LagHistory } from "./lag";
import { Found } from "./found";
import { Resend } from "./resend";

export function Group(props: { name: string }) {
  const t = useText();
  const f = useFormat();
  const to = useAt();
  const where = path("groups", useGroup(), "consumers", props.name);
  const [group, history] = useWatch<[Consumer, LagPoint[]]>(where, where + "/history");
  const [moving, move] = useState(false);
  const [resending, resend] = useState(false);
  return (
    <Answer of={group}>
      {(g) => {
        const oldest = g.queues.map((q) => q.oldest).filter((x) => x !== undefined).sort()[0];
        return (
          <>
            <div class="tools">
              <button type="button" onClick={() => move(true)}>{t("move")}…</button>
            </div>
            {moving && <Move group={g} close={() => move(false)} />}
            {resending && <Resend group={g.name} close={() => resend(false)} />}
            {g.contradictions && <Contradictions of={g.contradictions} />}
            {!g.enabled && <p class="wrong">{t("disabled")}</p>}
            {g.broadcasts && <p>{t("broadcasts")}</p>}
            <Facts
              of={[
                [t("lag"), f.number(g.lag)],
                [t("oldest"), oldest ? f.away(oldest) : "–"],
                [t("retries"), f.number(g.retries)],
                [t("dead"), f.number(g.dead_letters)],
                [t("consumers"), f.number(g.clients)],
              ]}
            />
            <p class="quiet">{t("retryMax", { n: g.retry_max })}</p>
            <Answer of={history}>{(past) => <LagHistory of={past} />}</Answer>
            <h2>{t("clients")}</h2>
            {g.members.length ? <ClientTable clients={g.members} /> : <p class="quiet">{t("noClients")}</p>}
            {g.subscriptions.length > 0 && (
              <>
                <h2>{t("subscriptions")}</h2>
                <Table
                  label={t("subscriptions")}
                  rows={g.subscriptions}
                  id={(s) => s.topic}
                  columns={[
                    { name: t("topic"), show: (s) => <a href={to("topics", s.topic)}>{s.topic}</a>, value: (s) => s.topic },
                    { name: t("filter"), show: (s) => <code>{s.filter}</code> },
                    { name: t("kind"), show: (s) => s.wrong ?? s.type },
                  ]}
                />
              </>
            )}
            <h2>{t("itsQueues")}</h2>
            <Table
              label={t("queues")}
              rows={g.queues}
              id={(q) => q.topic + "/" + q.queue}
              sort={4}
              down
              columns={[
                { name: t("topic"), show: (q) => <a href={to("topics", q.topic)}>{q.topic}</a>, value: (q) => q.topic },
                { name: t("queue"), show: (q) => q.queue, value: (q) => q.queue, number: true },
                { name: t("offset"), show: (q) => f.number(q.offset), value: (q) => q.offset, number: true },
                { name: t("next"), show: (q) => f.number(q.next), value: (q) => q.next, number: true },
                { name: t("lag"), show: (q) => f.number(q.lag), value: (q) => q.lag, number: true },
                { name: t("taken"), show: (q) => f.number(q.taken ?? 0), value: (q) => q.taken ?? 0, number: true },
                { name: t("removed"), show: (q) => f.number(q.removed ?? 0), value: (q) => q.removed ?? 0, number: true },
                { name: t("oldest"), show: (q) => (q.oldest ? f.away(q.oldest) : "–"), value: (q) => q.oldest ?? "~" },
                { name: t("holder"), show: (q) => q.holder ?? "–", value: (q) => q.holder ?? "~" },
                { name: t("heldSince"), show: (q) => (q.held ? <time title={f.time(q.held)}>{f.away(q.held)}</time> : "–"), value: (q) => q.held ?? "~" },
                { name: t("lockedBy"), show: (q) => q.client ?? "–" },
              ]}
            />
            {g.dead_letters > 0 && (
              <>
                <h2>{t("dead")}</h2>
                <Found topic={"%DLQ%" + g.name} />
                <p>
                  <button type="button" onClick={() => resend(true)}>{t("resend")}…</button>
                </p>
              </>
            )}
          </>
        );
      }}
    </Answer>
  );
}

/** Move asks where a group is to go on, shows what that does, and does it. */
function Move(props: { group: Consumer; close: () => void }) {
  const t = useText();
  const f = useFormat();
  const broker = useGroup();
  const [run, doing] = useDoing();
  const [to, setTo] = useState("first");
  const [time, setTime] = useState("");
  const [topic, setTopic] = useState("");
  const [plan, setPlan] = useState<Moved & { done: boolean }>();
  const where = to === "time" ? (time ? new Date(time).toISOString() : "") : to;
  const change = (set: (v: string) => void) => (e: { currentTarget: { value: string } }) => {
    set(e.currentTarget.value);
    setPlan(undefined);
  };
  const move = (dry_run: boolean) =>
    run(async () => {
      const moved = await ask<Moved>("POST", path("groups", broker, "consumers", props.group.name, "reset"), { to: where, topic, dry_run });
      setPlan({ ...moved, done: !dry_run });
    });
  const topics = [...new Set(props.group.queues.map((q) => q.topic))].filter((name) => !name.startsWith("%RETRY%"));
  return (
    <Dialog title={t("move")} close={props.close}>
      <p>{t("moveWhy")}</p>
      <Field label={t("topic")}>
        <select value={topic} onChange={change(setTopic)}>
          <option value="">{t("allTopics")}</option>
          {topics.map((name) => (
            <option value={name}>{name}</option>
          ))}
        </select>
      </Field>
      <Field label={t("where")}>
        <select value={to} onChange={change(setTo)}>
          <option value="first">{t("toFirst")}</option>
          <option value="last">{t("toLast")}</option>
          <option value="time">{t("toTime")}</option>
        </select>
      </Field>
      {to === "time" && (
        <Field label={t("toTime")}>
          <input type="datetime-local" step={1} value={time} onInput={change(setTime)} />
        </Field>
      )}
      {doing.failure && <Wrong failure={doing.failure} />}
      {plan && (
        <p class={plan.done ? "well" : ""}>
          {plan.done && t("done")} {plan.again > 0 && t("again", { n: f.number(plan.again) })} {plan.left_out > 0 && t("leftOut", { n: f.number(plan.left_out) })}{" "}
          {plan.again + plan.left_out === 0 && t("noChange")}
        </p>
      )}
      <button type="button" disabled={doing.busy || !where} onClick={() => move(true)}>
        {t("tryIt")}
      </button>{" "}
      <button type="button" class="act" disabled={doing.busy || !plan || plan.done} onClick={() => move(false)}>
        {t("doIt")}
      </button>
      <Command words={["group", "reset", "--broker", broker, "--to", where, ...(topic ? ["--topic", topic] : [])]} names={[props.group.name]} />
    </Dialog>
  );
}
