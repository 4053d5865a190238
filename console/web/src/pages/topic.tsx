import { useState } from "preact/hooks";
import { ask, path, useWatch } from "../api";
import { useAt, useGroup } from "../group";
import { Answer, Command, Dialog, Facts, Field, listed, Table, useDoing, Wrong } from "../parts";
import { useFormat, useText } from "../text";
import type { TopicAccess, TopicDetail } from "../types";
import { Found } from "./found";
import { TopicForm } from "./topics";
import { TopicUsers } from "./topicusers";

export function Topic(props: { name: string }) {
  const t = useText();
  const f = useFormat();
  const to = useAt();
  const where = path("groups", useGroup(), "topics", props.name);
  const [topic, access] = useWatch<[TopicDetail, TopicAccess]>(where, where + "/access");
  const [open, set] = useState<"" | "change" | "send">("");
  return (
    <Answer of={topic}>
      {(x) => (
        <>
          <div class="tools">
            <button type="button" onClick={() => set("send")}>{t("send")}…</button>
            <button type="button" onClick={() => set("change")}>{t("changeTopic")}…</button>
          </div>
          {open === "change" && <TopicForm old={x} close={() => set("")} />}
          {open === "send" && <Send topic={x.name} close={() => set("")} />}
          <Facts
            of={[
              [t("kind"), x.type || t("any")],
              [t("queues"), f.number(x.write_queues)],
              [t("permission"), (x.perm & 4 ? "r" : "") + (x.perm & 2 ? "w" : "")],
              [t("stored"), f.number(x.queues.reduce((n, q) => n + q.next - q.first, 0))],
            ]}
          />
          <h2>{t("readers")}</h2>
          <Table
            label={t("readers")}
            rows={x.readers}
            id={(r) => r.group}
            columns={[
              { name: t("group"), show: (r) => <a href={to("groups", r.group)}>{r.group}</a>, value: (r) => r.group },
              { name: t("lag"), show: (r) => f.number(r.lag), value: (r) => r.lag, number: true },
              { name: t("consumers"), show: (r) => f.number(r.clients), value: (r) => r.clients, number: true },
            ]}
          />
          <h2>{t("messages")}</h2>
          <Found topic={x.name} />
          <h2>{t("itsQueues")}</h2>
          <Table
            label={t("queues")}
            rows={x.queues}
            id={(q) => String(q.queue)}
            columns={[
              { name: t("queue"), show: (q) => q.queue, value: (q) => q.queue, number: true },
              { name: t("first"), show: (q) => f.number(q.first), value: (q) => q.first, number: true },
              { name: t("next"), show: (q) => f.number(q.next), value: (q) => q.next, number: true },
              { name: t("newest"), show: (q) => f.time(q.last), value: (q) => q.last ?? "" },
            ]}
          />
          <h2>{t("whoMay")}</h2>
          <TopicUsers access={access} />
        </>
      )}
    </Answer>
  );
}

function Send(props: { topic: string; close: () => void }) {
  const t = useText();
  const group = useGroup();
  const [run, doing] = useDoing();
  const [message, set] = useState({ body: "", tag: "", keys: "" });
  const [sent, setSent] = useState<{ queue: number; offset: number }>();
  const submit = (e: Event) => {
    e.preventDefault();
    setSent(undefined);
    run(async () => setSent(await ask("POST", path("groups", group, "topics", props.topic, "messages"), message)));
  };
  const words = ["topic", "produce", "--broker", group, "-m", message.body, ...(message.tag ? ["--tag", message.tag] : []), ...(message.keys ? ["--key", listed(message.keys)] : [])];
  return (
    <Dialog title={t("send")} close={props.close}>
      <form onSubmit={submit}>
        <Field label={t("body")}>
          <textarea rows={6} required value={message.body} onInput={(e) => set({ ...message, body: e.currentTarget.value })} />
        </Field>
        <Field label={t("tag")}>
          <input value={message.tag} onInput={(e) => set({ ...message, tag: e.currentTarget.value })} />
        </Field>
        <Field label={t("keys")}>
          <input value={message.keys} onInput={(e) => set({ ...message, keys: e.currentTarget.value })} />
        </Field>
        {doing.failure && <Wrong failure={doing.failure} />}
        {sent && <p class="well">{t("sent", sent)}</p>}
        <button type="submit" class="act" disabled={doing.busy}>
          {t("sendIt")}
        </button>
      </form>
      <Command words={words} names={[props.topic]} />
    </Dialog>
  );
}
