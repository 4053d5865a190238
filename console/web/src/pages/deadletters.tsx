// The dead letters of a consumer group: list, select, export and resend.
import { useContext, useState } from "preact/hooks";
import { download, isMissing, path, request } from "../api";
import { BrokerGroups, type Parts, useLink, useWatchShown } from "../group";
import { type InGroup, rowsOf } from "../merge";
import { useFormat, useText } from "../text";
import type { Consumer, DeadLetter, DeadLetters, Resent } from "../types";
import { Command } from "../ui/command";
import { Checkbox, Field, FormDialog, useAction } from "../ui/forms";
import { Icon } from "../ui/icons";
import { Empty, ErrorNotice, Loaded, Notice, Time } from "../ui/layout";
import { type Column, Table } from "../ui/table";
import { Excerpt } from "./browser";

const batch = 100;

function useLetterColumns(): Column<DeadLetter>[] {
  const t = useText();
  const link = useLink();
  return [
    { name: t("originalTopic"), value: (l) => l.topic, show: (l) => (l.topic ? <a href={link("topics", l.topic)}>{l.topic}</a> : "–") },
    { name: t("keys"), value: (l) => l.keys, show: (l) => <span class="clip">{l.keys || "–"}</span> },
    { name: t("attempts"), value: (l) => l.attempts, kind: "number" },
    { name: t("body"), value: (l) => (l.encoding === "text" ? l.body : undefined), show: (l) => <Excerpt of={l} />, kind: "prose" },
  ];
}

type Listed = InGroup<DeadLetters["letters"][number]>;

/** Selection has the offsets of the selected dead letters, by broker group. */
type Selection = Record<string, number[]>;

/** newestLetters merges the pages of the broker groups, down to the time from which one of them has more to load. */
function newestLetters(pages: Parts<DeadLetters>): Listed[] {
  const died = (l?: DeadLetter) => Date.parse(l?.died ?? "") || 0;
  const horizon = Math.max(0, ...pages.map(({ value }) => (value.next === undefined ? 0 : died(value.letters[value.letters.length - 1]))));
  return rowsOf(pages, (page) => page.letters).filter((l) => died(l) >= horizon).sort((a, b) => died(b) - died(a));
}

/** DeadLetterTab lists the dead letters of all broker groups that are shown. */
export function DeadLetterTab(props: { of: Parts<Consumer> }) {
  const t = useText();
  const link = useLink();
  const columns = useLetterColumns();
  const action = useAction();
  const consumer = props.of[0].value.name;
  const list = `/consumers/${encodeURIComponent(consumer)}/dead-letters`;
  const [newest] = useWatchShown<[Parts<DeadLetters>]>(`${list}?limit=${batch}`);
  const [extended, setExtended] = useState<Parts<DeadLetters>>(); // once older letters are loaded the list stops following new ones, which could leave a gap
  const pages = extended ?? newest.value ?? [];
  const letters = newestLetters(pages);
  const total = newest.value?.reduce((sum, p) => sum + p.value.total, 0) ?? 0;
  const [selected, setSelected] = useState(new Set<string>());
  const offsets: Selection = Object.create(null);
  for (const [group, offset] of [...selected].map((id) => id.split("/"))) offsets[group] = [...(offsets[group] ?? []), Number(offset)];
  const selection = selected.size > 0 ? offsets : undefined;
  const [resending, setResending] = useState(false); // the dialog outlives the list, to report a broker group that fails during a resend
  const resendButton = <button type="button" class="primary" aria-haspopup="dialog" onClick={() => setResending(true)}>{t(selection ? "resendSelected" : "resendAll")}</button>;
  const extend = async ({ group, value }: Parts<DeadLetters>[number]) => {
    if (value.next === undefined) return { group, value };
    const older = await request<DeadLetters>("GET", `${path("groups", group)}${list}?limit=${batch}&before=${value.next}`);
    return { group, value: { ...older, letters: [...value.letters, ...older.letters] } };
  };
  const exportAs = (format: string) => {
    // A broker group that is down fails the export, which would otherwise look complete.
    const groups = selection ? Object.keys(selection) : [...new Set([...(newest.value ?? []), ...(newest.failed ?? [])].map((p) => p.group))];
    return download(groups.map((g) => `${path("groups", g)}${list}/export?format=${format}${selection ? "&offsets=" + selection[g] : ""}`), `dead-letters-${consumer}.${format}`);
  };
  const exportButton = (format: "csv" | "jsonl", label: string) => (
    <button type="button" disabled={action.busy} onClick={() => action.run(() => exportAs(format))}>
      <Icon name="download" />
      {label}
    </button>
  );
  const tools = (
    <div class="row push">
      <span class="muted">{selection ? t("selectedCount", { n: selected.size }) : t("actsOnAll", { n: total })}</span>
      {exportButton("csv", t("exportCSV"))}
      {exportButton("jsonl", t("exportJSON"))}
      {resendButton}
    </div>
  );
  const footer = pages.some((p) => p.value.next !== undefined) && (
    <>
      {t("newestOf", { n: letters.length, all: total })}
      <button type="button" disabled={action.busy} onClick={() => action.run(async () => setExtended(await Promise.all(pages.map(extend))))}>{t("loadOlder")}</button>
    </>
  );
  const table = () => (
    <Table<Listed>
      label={t("deadLetters")}
      main={letters.length > 0}
      rows={letters}
      id={(l) => l.brokerGroup + "/" + l.offset}
      selection={{ ids: selected, set: setSelected }}
      tools={letters.length > 0 && tools}
      empty={<Empty icon="ok" title={t("noDeadLetters")}>{t("deadLettersHelp")}</Empty>}
      footer={footer}
      columns={[{ name: t("deadLetteredAt"), value: (l) => Date.parse(l.died), show: (l) => <a href={link("messages", l.position, l.brokerGroup)}><Time of={l.died} /></a> }, ...columns]}
    />
  );
  return (
    <>
      <ErrorNotice failure={action.failure} />
      {isMissing(newest.failure) ? (
        <Notice tone="info">
          <p>{t("lettersNeedUpgrade")}</p>
          {resendButton}
        </Notice>
      ) : (
        <Loaded of={newest}>{table}</Loaded>
      )}
      {resending && <Resend group={consumer} selection={selection} close={() => setResending(false)} />}
    </>
  );
}

/** Resend resends the selected dead letters, or without a selection all that match a filter, after a preview. */
function Resend(props: { group: string; selection?: Selection; close: () => void }) {
  const t = useText();
  const f = useFormat();
  const { shown, all } = useContext(BrokerGroups);
  const only = shown.length < all.length ? shown[0] : undefined;
  const columns = useLetterColumns();
  const [input, set] = useState({ to: "group", key: "", since: "", again: false });
  const [outcome, setOutcome] = useState<Resent & { input: typeof input; applied: boolean }>();
  const current = outcome?.input === input ? outcome : undefined; // a preview is valid only for the input that it was made for
  const { selection } = props;
  const key = input.key.trim();
  const since = input.since && new Date(input.since).toISOString();
  const resend = async (dry_run: boolean) => {
    const scope = all.length > 1 ? { in: selection ?? (only && { [only]: null }) } : { offsets: selection?.[all[0]] };
    const where = path(...(all.length > 1 ? [] : ["groups", all[0]]), "consumers", props.group, "resend");
    setOutcome({ ...(await request<Resent>("POST", where, { ...input, key, since, dry_run, ...scope })), input, applied: !dry_run });
  };
  const words = ["dlq", "resend", ...(only ? ["--broker", only] : []), "--to", input.to, ...(key ? ["--key", key] : []), ...(since ? ["--since", since] : []), ...(input.again ? ["--again"] : [])];
  const result = current ? (
    <>
      <Notice tone={current.applied ? "ok" : "info"} title={current.applied ? undefined : t("previewOnly")}>
        {t(current.applied ? "resent" : "wouldResend", { n: current.sent })} {current.before > 0 && t("resentBefore", { n: current.before })}
      </Notice>
      {current.missing && <Notice tone="warning">{t("lettersLeftOut", { groups: current.missing.join(", ") })}</Notice>}
      {current.letters.length > 0 && <Table label={t("deadLetters")} rows={current.letters} id={(l) => [l.broker, l.queue, l.offset].join("/")} pageSize={5} searchable={false} columns={columns} />}
    </>
  ) : (
    <p class="note">{t("previewFirst")}</p>
  );
  return (
    <FormDialog
      title={t("resendTitle") + ": " + props.group} verb={t("resend")} submit={() => resend(false)} preview={() => resend(true)} close={props.close} wide
      disabled={!current || current.applied || current.sent === 0} result={result} command={!selection && <Command words={words} names={[props.group]} />}
    >
      <p class="muted">{t("resendHelp")}</p>
      {only && !selection && <Notice tone="info">{t("onlyIn", { group: only })}</Notice>}
      <div class="filters">
        <Field label={t("resendTo")}>
          <select value={input.to} onChange={(e) => set({ ...input, to: e.currentTarget.value })}>
            <option value="group">{t("toThisGroup")}</option>
            <option value="topic">{t("toOriginalTopic")}</option>
          </select>
        </Field>
        {!selection && (
          <>
            <Field label={t("keyOrID")}>
              <input value={input.key} onInput={(e) => set({ ...input, key: e.currentTarget.value })} />
            </Field>
            <Field label={t("deadLetteredSince", { zone: f.zone() })}>
              <input type="datetime-local" step={1} value={input.since} onInput={(e) => set({ ...input, since: e.currentTarget.value })} />
            </Field>
          </>
        )}
      </div>
      <Checkbox label={t("includeResent")} checked={input.again} set={(again) => set({ ...input, again })} />
    </FormDialog>
  );
}
