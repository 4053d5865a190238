// The dead letters of a consumer group: list, select, export and resend.
import { useContext, useState } from "preact/hooks";
import { download, isMissing, path, request, useWatch } from "../api";
import { BrokerGroups, type Parts, useLink } from "../group";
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

/** DeadLetterTab lists the dead letters of one broker group at a time, at first of one that has some. */
export function DeadLetterTab(props: { of: Parts<Consumer> }) {
  const t = useText();
  const f = useFormat();
  const [chosen, choose] = useState((props.of.find((p) => p.value.dead_letters > 0) ?? props.of[0]).group);
  return (
    <>
      {props.of.some((p) => p.group !== chosen) && (
        <fieldset class="segmented wrapping" aria-label={t("brokerGroup")}>
          {props.of.map(({ group, value }) => (
            <button type="button" aria-pressed={group === chosen} onClick={() => choose(group)}>{group} ({f.number(value.dead_letters)})</button>
          ))}
        </fieldset>
      )}
      <DeadLetterList key={chosen} broker={chosen} group={props.of[0].value.name} />
    </>
  );
}

function DeadLetterList(props: { broker: string; group: string }) {
  const t = useText();
  const link = useLink();
  const columns = useLetterColumns();
  const action = useAction();
  const where = path("groups", props.broker, "consumers", props.group, "dead-letters");
  const [newest] = useWatch<[DeadLetters]>(where + "?limit=" + batch);
  const [extended, setExtended] = useState<DeadLetters>(); // once older letters are loaded the list stops following new ones, which could leave a gap
  const [selected, setSelected] = useState(new Set<string>());
  const offsets = [...selected].map(Number);
  const [resending, setResending] = useState(false); // the dialog outlives the list, to report a broker group that fails during a resend
  const resendButton = <button type="button" class="primary" aria-haspopup="dialog" onClick={() => setResending(true)}>{t(offsets.length > 0 ? "resendSelected" : "resendAll")}</button>;
  const loadOlder = async (shown: DeadLetters) => {
    const older = await request<DeadLetters>("GET", `${where}?limit=${batch}&before=${shown.next}`);
    setExtended({ ...older, letters: [...shown.letters, ...older.letters] });
  };
  const exportButton = (format: "csv" | "jsonl", label: string) => (
    <button type="button" disabled={action.busy} onClick={() => action.run(() => download(`${where}/export?format=${format}${offsets.length ? "&offsets=" + offsets : ""}`, `dead-letters-${props.group}.${format}`))}>
      <Icon name="download" />
      {label}
    </button>
  );
  const tools = (total: number) => (
    <div class="row push">
      <span class="muted">{offsets.length > 0 ? t("selectedCount", { n: offsets.length }) : t("actsOnAll", { n: total })}</span>
      {exportButton("csv", t("exportCSV"))}
      {exportButton("jsonl", t("exportJSON"))}
      {resendButton}
    </div>
  );
  const list = isMissing(newest.failure) ? (
    <Notice tone="info">
      <p>{t("lettersNeedUpgrade")}</p>
      {resendButton}
    </Notice>
  ) : (
    <Loaded of={newest}>
      {(first) => {
        const shown = extended ?? first;
        return (
          <>
            <ErrorNotice failure={action.failure} />
            <Table
              label={t("deadLetters")}
              main={shown.letters.length > 0}
              rows={shown.letters}
              id={(l) => String(l.offset)}
              selection={{ ids: selected, set: setSelected }}
              tools={shown.letters.length > 0 && tools(first.total)}
              empty={<Empty icon="ok" title={t("noDeadLetters")}>{t("deadLettersHelp")}</Empty>}
              footer={
                shown.next !== undefined && (
                  <>
                    {t("newestOf", { n: shown.letters.length, all: shown.total })}
                    <button type="button" disabled={action.busy} onClick={() => action.run(() => loadOlder(shown))}>{t("loadOlder")}</button>
                  </>
                )
              }
              columns={[{ name: t("deadLetteredAt"), value: (l) => l.offset, show: (l) => <a href={link("messages", l.position, props.broker)}><Time of={l.died} /></a> }, ...columns]}
            />
          </>
        );
      }}
    </Loaded>
  );
  return (
    <>
      {list}
      {resending && <Resend {...props} offsets={offsets} close={() => setResending(false)} />}
    </>
  );
}

/** Resend resends the dead letters at some offsets, or all that match a filter if there are none, after a preview. */
function Resend(props: { broker: string; group: string; offsets: number[]; close: () => void }) {
  const t = useText();
  const f = useFormat();
  const { broker } = props;
  const several = useContext(BrokerGroups).all.length > 1;
  const columns = useLetterColumns();
  const [input, set] = useState({ to: "group", key: "", since: "", again: false });
  const [outcome, setOutcome] = useState<Resent & { input: typeof input; applied: boolean }>();
  const current = outcome?.input === input ? outcome : undefined; // a preview is valid only for the input that it was made for
  const selection = props.offsets.length > 0;
  const key = input.key.trim();
  const since = input.since && new Date(input.since).toISOString();
  const resend = async (dry_run: boolean) => {
    const body = { ...input, key, since, dry_run, ...(selection && { offsets: props.offsets }) };
    setOutcome({ ...(await request<Resent>("POST", path("groups", broker, "consumers", props.group, "resend"), body)), input, applied: !dry_run });
  };
  const words = ["dlq", "resend", "--broker", broker, "--to", input.to, ...(key ? ["--key", key] : []), ...(since ? ["--since", since] : []), ...(input.again ? ["--again"] : [])];
  const result = current ? (
    <>
      <Notice tone={current.applied ? "ok" : "info"} title={current.applied ? undefined : t("previewOnly")}>
        {t(current.applied ? "resent" : "wouldResend", { n: current.sent })} {current.before > 0 && t("resentBefore", { n: current.before })}
      </Notice>
      {current.letters.length > 0 && <Table label={t("deadLetters")} rows={current.letters} id={(l) => l.queue + "/" + l.offset} pageSize={5} searchable={false} columns={columns} />}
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
      {several && !selection && <Notice tone="info">{t("onlyIn", { group: broker })}</Notice>}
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
