// What pages are made of.
import type { ComponentChildren } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { Failure, type State } from "./api";
import { useFormat, useSaid, useText } from "./text";

export interface Column<T> {
  name: string;
  show: (row: T) => ComponentChildren;
  value?: (row: T) => number | string; // to sort by; none: the column does not sort
  number?: boolean;
}

const shownMax = 200;

/** Table shows rows that can be sorted, and the first of very many. */
export function Table<T>(props: { columns: Column<T>[]; rows: T[]; id: (row: T) => string; label: string; sort?: number; down?: boolean }) {
  const t = useText();
  const f = useFormat();
  const [by, setBy] = useState({ column: props.sort ?? -1, down: props.down ?? false });
  const [all, setAll] = useState(false);
  const value = props.columns[by.column]?.value;
  const rows = useMemo(() => {
    if (!value) return props.rows;
    const order = (a: T, b: T) => (value(a) < value(b) ? -1 : value(a) > value(b) ? 1 : 0);
    return [...props.rows].sort((a, b) => (by.down ? order(b, a) : order(a, b)));
  }, [props.rows, by]);
  if (rows.length === 0) return <p class="quiet">{t("nothing")}</p>;
  const shown = all ? rows : rows.slice(0, shownMax);
  return (
    <section class="wide" aria-label={props.label} tabIndex={0}>
      <table>
        <thead>
          <tr>
            {props.columns.map((c, i) => (
              <th scope="col" class={c.number ? "number" : ""} aria-sort={by.column !== i ? undefined : by.down ? "descending" : "ascending"}>
                {c.value ? (
                  <button type="button" class="plain" title={t("sort", { column: c.name })} onClick={() => setBy({ column: i, down: by.column === i ? !by.down : !!c.number })}>
                    {c.name}
                  </button>
                ) : (
                  c.name
                )}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map((row) => (
            <tr key={props.id(row)}>
              {props.columns.map((c) => (
                <td class={c.number ? "number" : ""}>{c.show(row)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {shown.length < rows.length && (
        <p>
          {t("more", { shown: f.number(shown.length), all: f.number(rows.length) })} <button type="button" onClick={() => setAll(true)}>{t("showAll")}</button>
        </p>
      )}
    </section>
  );
}

/** Answer shows what was answered, and above it that it is old or why there is none. */
export function Answer<T>(props: { of: State<T>; children: (value: T) => ComponentChildren }) {
  const t = useText();
  const { value, failure } = props.of;
  return (
    <>
      {failure && <Wrong failure={failure} stale={value !== undefined} />}
      {value !== undefined ? props.children(value) : !failure && <p class="quiet">{t("loading")}</p>}
    </>
  );
}

export function Wrong(props: { failure: Failure; stale?: boolean }) {
  const t = useText();
  const why = useSaid()(props.failure.message, props.failure.sentence);
  return (
    <p class="wrong" role="alert">
      {props.stale ? t("stale", { why }) : why}
    </p>
  );
}

/** useFilter is a field that narrows lists down, and what it asks for. The key / goes there. */
export function useFilter(): [ComponentChildren, (text: string) => boolean] {
  const t = useText();
  const [text, set] = useState("");
  const field = useRef<HTMLInputElement>(null);
  useEffect(() => {
    const focus = (e: KeyboardEvent) => {
      if (e.key !== "/" || e.target instanceof HTMLInputElement || e.target instanceof HTMLTextAreaElement) return;
      e.preventDefault();
      field.current?.focus();
    };
    addEventListener("keydown", focus);
    return () => removeEventListener("keydown", focus);
  }, []);
  const wanted = text.toLowerCase();
  return [
    <input ref={field} type="search" value={text} placeholder={t("search")} aria-label={t("search")} onInput={(e) => set(e.currentTarget.value)} />,
    (name) => name.toLowerCase().includes(wanted),
  ];
}

/** useTools are the field that narrows a list down and the choice to see what the system has made, with what they let through. */
export function useTools(more?: ComponentChildren): [ComponentChildren, (row: { name: string; system?: boolean }) => boolean] {
  const t = useText();
  const [field, passes] = useFilter();
  const [system, setSystem] = useState(false);
  return [
    <div class="tools">
      {field}
      <label>
        <input type="checkbox" checked={system} onChange={(e) => setSystem(e.currentTarget.checked)} /> {t("system")}
      </label>
      {more}
    </div>,
    (row) => passes(row.name) && (system || !row.system),
  ];
}

/** word makes any text one word of a shell. What a terminal would not show as it is, such as control characters, is written by its number. */
export function word(text: string): string {
  if (/^[\w@%+=:,./-]+$/.test(text)) return text;
  const hidden = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;
  if (!hidden.test(text)) return "'" + text.replaceAll("'", "'\\''") + "'";
  const number = (c: string) => (c === "\n" ? "\\n" : "\\U" + (c.codePointAt(0) ?? 0).toString(16).padStart(8, "0"));
  return "$'" + text.replace(/['\\]/g, "\\$&").replace(hidden, number) + "'";
}

/** listed makes any text one value of a flag that takes several, separated by commas. */
export function listed(text: string): string {
  return /[",\n\r]/.test(text) ? '"' + text.replaceAll('"', '""') + '"' : text;
}

/** Command shows what does the same on the command line. names come last, so that one that begins with - is taken for no flag. */
export function Command(props: { words: (string | number)[]; names?: string[] }) {
  const t = useText();
  const [copied, set] = useState(false);
  const names = props.names ?? [];
  const line = ["raftmq", ...props.words, ...(names.some((n) => n.startsWith("-")) ? ["--"] : []), ...names].map((w) => word(String(w))).join(" ");
  return (
    <p class="command">
      <span class="quiet">{t("same")}</span> <code>{line}</code>{" "}
      <button type="button" class="plain" onClick={() => navigator.clipboard?.writeText(line).then(() => set(true))}>
        {t(copied ? "copied" : "copy")}
      </button>
    </p>
  );
}

/** Dialog is a question that has to be answered before anything else. */
export function Dialog(props: { title: string; close: () => void; children: ComponentChildren }) {
  const t = useText();
  const ref = useRef<HTMLDialogElement>(null);
  useEffect(() => ref.current?.showModal(), []);
  return (
    <dialog ref={ref} onClose={props.close} aria-label={props.title}>
      <header>
        <h2>{props.title}</h2>
        <button type="button" class="plain" onClick={props.close} aria-label={t("close")}>
          ✕
        </button>
      </header>
      {props.children}
    </dialog>
  );
}

/** useDoing runs what a button does, and knows whether it is under way and why it failed. */
export function useDoing(): [(what: () => Promise<void>) => void, { busy: boolean; failure?: Failure }] {
  const [state, set] = useState<{ busy: boolean; failure?: Failure }>({ busy: false });
  return [
    (what) => {
      set({ busy: true });
      what().then(
        () => set({ busy: false }),
        (e) => set({ busy: false, failure: e instanceof Failure ? e : new Failure(0, e instanceof Error ? e.message : String(e)) }),
      );
    },
    state,
  ];
}

export function Field(props: { label: string; children: ComponentChildren }) {
  return (
    // biome-ignore lint/a11y/noLabelWithoutControl: the control is the child that the caller passes
    <label class="field">
      <span>{props.label}</span>
      {props.children}
    </label>
  );
}

/** Facts are names with values. */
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
