// The quick jump (Ctrl+K) to a topic, a consumer group, a message or a page.
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { useFetchFrom, useLink, useShown } from "./group";
import { go } from "./route";
import { type TextKey, useText } from "./text";
import type { Matches } from "./types";
import { Dialog } from "./ui/forms";
import { Icon, type IconName } from "./ui/icons";
import { Empty, ErrorNotice } from "./ui/layout";

type Pages = { path: string; label: TextKey & IconName }[];

/** messageID matches a physical offset, an offset message id or a unique id. */
const messageID = /^(\d+|[0-9a-f]{20,})$/i;

/** rank orders the results: the exact name, names that start with the query, other names, and last the retry and dead-letter topics. */
function rank(name: string, query: string): number {
  if (name === query) return 0;
  if (name.toLowerCase().startsWith(query.toLowerCase())) return 1;
  return name.startsWith("%") ? 3 : 2;
}

export function QuickJump(props: { pages: Pages }) {
  const t = useText();
  const [open, setOpen] = useState(false);
  useLayoutEffect(() => {
    const shortcut = (e: KeyboardEvent) => {
      if (e.key !== "k" || !(e.ctrlKey || e.metaKey) || document.querySelector("dialog")) return;
      e.preventDefault();
      setOpen(true);
    };
    addEventListener("keydown", shortcut);
    return () => removeEventListener("keydown", shortcut);
  }, []);
  return (
    <>
      <button type="button" class="jump" aria-label={t("jump")} aria-haspopup="dialog" onClick={() => setOpen(true)}>
        <Icon name="search" />
        <span>{t("jump")}</span>
        <kbd>{navigator.userAgent.includes("Mac") ? "⌘ K" : "Ctrl K"}</kbd>
      </button>
      {open && <Palette pages={props.pages} close={() => setOpen(false)} />}
    </>
  );
}

function Palette(props: { pages: Pages; close: () => void }) {
  const t = useText();
  const link = useLink();
  const [typed, setTyped] = useState("");
  const [cursor, setCursor] = useState(0);
  const query = typed.trim();
  const { value: found, failure } = useFetchFrom<Matches>(useShown(), "/search?q=" + encodeURIComponent(query));
  // While a request is in progress, the previous response is narrowed down, so that Enter never opens a name that does not match.
  const matches = (name: string) => name.toLowerCase().includes(query.toLowerCase());
  const names = (kind: keyof Matches) => (query ? [...new Set(found?.flatMap((part) => part.value[kind]))].filter(matches) : []);
  const option = (icon: IconName, kind: TextKey, name: string, href: string) => ({ icon, kind, name, href });
  const options = [
    ...names("topics").map((name) => option("topics", "topic", name, link("topics", name))),
    ...names("consumers").map((name) => option("groups", "group", name, link("groups", name))),
    ...(messageID.test(query) ? [option("messages", "message", query, link("messages", query))] : []),
    ...props.pages.filter((page) => matches(t(page.label))).map((page) => option(page.label, "page", t(page.label), link(page.path))),
  ].sort((a, b) => rank(a.name, query) - rank(b.name, query));
  const current = Math.min(cursor, options.length - 1);
  useEffect(() => {
    document.getElementById("jump-" + current)?.scrollIntoView({ block: "nearest" });
  }, [current]);
  const onKeyDown = (e: KeyboardEvent) => {
    if (e.isComposing || options.length === 0 || !["Enter", "ArrowDown", "ArrowUp"].includes(e.key)) return;
    e.preventDefault();
    if (e.key !== "Enter") return setCursor((current + (e.key === "ArrowDown" ? 1 : options.length - 1)) % options.length);
    go(options[current].href);
    scrollTo(0, 0);
    props.close();
  };
  const onInput = (text: string) => {
    setTyped(text);
    setCursor(0);
  };
  return (
    <Dialog title={t("jumpTitle")} class="palette" close={props.close}>
      <input
        role="combobox" aria-expanded="true" aria-controls="jump-options" aria-activedescendant={current < 0 ? undefined : "jump-" + current} aria-label={t("jump")}
        placeholder={t("jump")} autocomplete="off" value={typed} onInput={(e) => onInput(e.currentTarget.value)} onKeyDown={onKeyDown}
      />
      {query && <ErrorNotice failure={failure} />}
      <div id="jump-options" role="listbox" aria-label={t("jumpTitle")}>
        {options.map((o, i) => (
          <a id={"jump-" + i} role="option" aria-selected={i === current} tabIndex={-1} href={o.href} onClick={props.close}>
            <Icon name={o.icon} />
            <span class="clip">{o.name}</span>
            <span class="note">{t(o.kind)}</span>
          </a>
        ))}
      </div>
      {options.length === 0 && <Empty icon="search" title={t("noMatch", { query })} />}
    </Dialog>
  );
}
