import { useState } from "preact/hooks";
import { ask, path } from "../api";
import { useGroup } from "../group";
import { Command, Dialog, Field, Table, useDoing, Wrong } from "../parts";
import { useFormat, useText } from "../text";
import type { DeadLetter, Resent } from "../types";

/** Resend sends the dead letters of a group again, after it has shown which. */
export function Resend(props: { group: string; close: () => void }) {
  const t = useText();
  const f = useFormat();
  const broker = useGroup();
  const [run, doing] = useDoing();
  const [asked, set] = useState({ to: "group", key: "", since: "", again: false });
  const [plan, setPlan] = useState<Resent & { done: boolean }>();
  const change = (more: Partial<typeof asked>) => {
    set({ ...asked, ...more });
    setPlan(undefined);
  };
  const since = asked.since && new Date(asked.since).toISOString();
  const send = (dry_run: boolean) =>
    run(async () => {
      const resent = await ask<Resent>("POST", path("groups", broker, "consumers", props.group, "resend"), { ...asked, key: asked.key.trim(), since, dry_run });
      setPlan({ ...resent, done: !dry_run });
    });
  const words = ["dlq", "resend", "--broker", broker, "--to", asked.to, ...(asked.key ? ["--key", asked.key.trim()] : []), ...(since ? ["--since", since] : []), ...(asked.again ? ["--again"] : [])];
  return (
    <Dialog title={t("resend")} close={props.close}>
      <p>{t("resendWhy")}</p>
      <Field label={t("resendTo")}>
        <select value={asked.to} onChange={(e) => change({ to: e.currentTarget.value })}>
          <option value="group">{t("toGroup")}</option>
          <option value="topic">{t("toTopicAgain")}</option>
        </select>
      </Field>
      <Field label={t("onlyKey")}>
        <input value={asked.key} onInput={(e) => change({ key: e.currentTarget.value })} />
      </Field>
      <Field label={t("diedSince")}>
        <input type="datetime-local" step={1} value={asked.since} onInput={(e) => change({ since: e.currentTarget.value })} />
      </Field>
      <p>
        <label>
          <input type="checkbox" checked={asked.again} onChange={(e) => change({ again: e.currentTarget.checked })} /> {t("evenAgain")}
        </label>
      </p>
      {doing.failure && <Wrong failure={doing.failure} />}
      {plan && (
        <>
          <p class={plan.done ? "well" : ""} role="status">
            {t(plan.done ? "haveSent" : "wouldSend", { n: f.number(plan.sent) })} {plan.before > 0 && t("sentBefore", { n: f.number(plan.before) })}
          </p>
          {plan.letters.length > 0 && <Letters of={plan.letters} />}
        </>
      )}
      <button type="button" disabled={doing.busy} onClick={() => send(true)}>
        {t("tryIt")}
      </button>{" "}
      <button type="button" class="act" disabled={doing.busy || !plan || plan.done || plan.sent === 0} onClick={() => send(false)}>
        {t("doIt")}
      </button>
      <Command words={words} names={[props.group]} />
    </Dialog>
  );
}

function Letters(props: { of: DeadLetter[] }) {
  const t = useText();
  const f = useFormat();
  return (
    <Table
      label={t("dead")}
      rows={props.of}
      id={(l) => l.queue + "/" + l.offset}
      columns={[
        { name: t("died"), show: (l) => f.time(l.died) },
        { name: t("topic"), show: (l) => l.topic ?? "–" },
        { name: t("keys"), show: (l) => l.keys },
        { name: t("attempts"), show: (l) => l.attempts, number: true },
        { name: t("body"), show: (l) => <span class="excerpt">{l.encoding === "text" ? l.body.slice(0, 200) : "…"}</span> },
      ]}
    />
  );
}
