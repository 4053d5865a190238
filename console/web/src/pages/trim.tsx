// The dialog that deletes the oldest messages of a topic.
import { useContext, useState } from "preact/hooks";
import { type GroupFailure, path, request } from "../api";
import { BrokerGroups, type Parts, useChangeEach } from "../group";
import { useFormat, useText } from "../text";
import type { TopicDetail, Trimmed } from "../types";
import { Command } from "../ui/command";
import { Field, FormDialog } from "../ui/forms";
import { Notice } from "../ui/layout";

/** TrimTopic deletes only what its preview has shown, even if messages arrive in between. */
export function TrimTopic(props: { of: Parts<TopicDetail>; failed?: GroupFailure[]; close: () => void }) {
  const t = useText();
  const f = useFormat();
  const changeEach = useChangeEach();
  const { shown, all } = useContext(BrokerGroups);
  const { name } = props.of[0].value;
  const [input, set] = useState({ to: "time", time: "" });
  const [outcome, setOutcome] = useState<{ input: typeof input; groups: string[]; parts: Trimmed[]; applied: boolean }>();
  const current = outcome?.input === input ? outcome : undefined; // a preview is valid only for the input that it was made for
  const to = input.to === "time" ? input.time && new Date(input.time).toISOString() : input.to;
  const groups = [...new Set([...props.of, ...(props.failed ?? [])].map((p) => p.group))]; // so that a partial trim is not reported as complete
  const trim = (group: string, body: object) => request<Trimmed>("POST", path("groups", group, "topics", name, "trim"), { to, ...body });
  const preview = async () => setOutcome({ input, groups, parts: await changeEach(groups, (group) => trim(group, { dry_run: true }), true), applied: false });
  const submit = async () => {
    if (!current) return;
    const parts = await changeEach(current.groups, (group) => trim(group, { previewed: current.parts[current.groups.indexOf(group)].queues }));
    setOutcome({ ...current, parts, applied: true });
  };
  const sum = (of: (part: Trimmed) => number) => current?.parts.reduce((n, part) => n + of(part), 0) ?? 0;
  const [messages, unread, kept] = [sum((p) => p.messages), sum((p) => p.unread ?? 0), sum((p) => p.kept)];
  const tone = current?.applied ? (kept ? "warning" : "ok") : unread ? "warning" : "info";
  const result = current ? (
    <Notice tone={tone} title={current.applied ? undefined : t("previewOnly")}>
      <p>{t(current.applied ? "wereTrimmed" : "wouldTrim", { n: messages })}</p>
      {!current.applied && unread > 0 && <p>{t("trimUnread", { n: unread })}</p>}
      {kept > 0 && <p>{t("trimKept", { n: kept })}</p>}
    </Notice>
  ) : (
    <p class="note">{t("previewFirst")}</p>
  );
  return (
    <FormDialog
      title={t("trimTopic") + ": " + name} verb={t("deleteMessages")} submit={submit} preview={preview} close={props.close} danger disabled={!current || current.applied || messages === 0} result={result}
      command={to && <Command words={["topic", "trim", ...(shown.length < all.length ? ["--broker", shown[0]] : []), "--to", to]} names={[name]} />}
    >
      <p class="muted">{t("trimHelp")}</p>
      {shown.length < all.length && <Notice tone="info">{t("onlyIn", { group: shown[0] })}</Notice>}
      <Field label={t("trimWhich")}>
        <select value={input.to} onChange={(e) => set({ ...input, to: e.currentTarget.value })}>
          <option value="time">{t("trimBefore")}</option>
          <option value="last">{t("trimAll")}</option>
        </select>
      </Field>
      {input.to === "time" && (
        <Field label={t("time")} hint={t("timesIn", { zone: f.zone() })}>
          <input type="datetime-local" step={1} required value={input.time} onInput={(e) => set({ ...input, time: e.currentTarget.value })} />
        </Field>
      )}
    </FormDialog>
  );
}
