// Says things in English and Chinese. The words lie in words, by page.
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { now } from "./api";
import * as admin from "./words/admin";
import * as bench from "./words/bench";
import * as common from "./words/common";
import * as groups from "./words/groups";
import * as messages from "./words/messages";
import * as nodes from "./words/nodes";
import * as topics from "./words/topics";
import { saidInChinese, type Sentence } from "./words/said";

const en = { ...admin.en, ...bench.en, ...common.en, ...groups.en, ...messages.en, ...nodes.en, ...topics.en };
export type Words = typeof en;
const zh: Words = { ...admin.zh, ...bench.zh, ...common.zh, ...groups.zh, ...messages.zh, ...nodes.zh, ...topics.zh };

export type Language = "en" | "zh";
const languages: Record<Language, Words> = { en, zh };

/** preferred is what was chosen before, else what the browser asks for. */
export function preferred(): Language {
  const chosen = localStorage.getItem("raftmq-language");
  if (chosen === "en" || chosen === "zh") return chosen;
  return navigator.language.startsWith("zh") ? "zh" : "en";
}

export const Chosen = createContext<Language>("en");

/** useText returns what says things in the chosen language; values take the place of {names}. */
export function useText() {
  const language = useContext(Chosen);
  const words = languages[language];
  return (name: keyof Words, values: Record<string, string | number> = {}) => words[name].replace(/\{(\w+)\}/g, (_, v) => apart(String(values[v] ?? "")));
}

/** apart keeps a name that is written from right to left from turning the sentence around it. */
function apart(name: string): string {
  return /[\p{Bidi_Control}\p{Script=Hebrew}\p{Script=Arabic}]/u.test(name) ? "\u2068" + name + "\u2069" : name;
}

/** useSaid returns what tells people in the chosen language what a node has said. */
export function useSaid() {
  const language = useContext(Chosen);
  return (text: string, sentence?: Sentence) => (language === "zh" ? saidInChinese(sentence, text) : text);
}

/** useFormat writes numbers and times as the chosen language does. */
export function useFormat() {
  const language = useContext(Chosen);
  const t = useText();
  const locale = language === "zh" ? "zh-CN" : "en-GB";
  const number = (n: number) => n.toLocaleString(locale, { maximumFractionDigits: n < 10 ? 1 : 0 });
  const span = (seconds: number) => {
    const units: [number, string][] = [[86400, "day"], [3600, "hour"], [60, "minute"]];
    const [size, unit] = units.find(([size]) => seconds >= 2 * size) ?? [1, "second"];
    return new Intl.NumberFormat(locale, { style: "unit", unit, unitDisplay: "long", maximumFractionDigits: 0 }).format(seconds / size);
  };
  return {
    number,
    span,
    time: (text?: string) => (text ? new Date(text).toLocaleString(locale, { dateStyle: "medium", timeStyle: "medium" }) : "–"),
    away: (text: string) => {
      const seconds = (Date.parse(text) - now()) / 1000;
      if (Math.abs(seconds) < 1) return t("now");
      return t(seconds < 0 ? "ago" : "soon", { t: span(Math.abs(seconds)) });
    },
    micros: (n?: number) => {
      if (n === undefined) return "–";
      return n < 1000 ? number(n) + " µs" : n < 1e6 ? number(n / 1000) + " ms" : number(n / 1e6) + " s";
    },
    bytes: (n: number) => {
      const units = ["B", "KiB", "MiB", "GiB", "TiB"];
      let i = 0;
      for (; n >= 1024 && i < units.length - 1; i++) n /= 1024;
      return number(n) + " " + units[i];
    },
  };
}
