// Translation and formatting for English and Chinese. The texts are in the directory words, by page.
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { now } from "./api";
import type { Sentence } from "./types";
import { admin } from "./words/admin";
import { bench } from "./words/bench";
import { common } from "./words/common";
import { groups } from "./words/groups";
import { light } from "./words/light";
import { limits } from "./words/limits";
import { messages } from "./words/messages";
import { nodes } from "./words/nodes";
import { overview } from "./words/overview";
import { serverTextInChinese } from "./words/server";
import { settings } from "./words/settings";
import { tier } from "./words/tier";
import { topics } from "./words/topics";

const texts = { ...admin, ...bench, ...common, ...groups, ...light, ...limits, ...messages, ...nodes, ...overview, ...settings, ...tier, ...topics } satisfies Record<string, readonly [english: string, chinese: string]>;

export type TextKey = keyof typeof texts;
export type Language = "en" | "zh";

/** preferredLanguage is the user's earlier choice, or else the browser's language. */
export function preferredLanguage(): Language {
  const chosen = localStorage.getItem("raftmq-language");
  if (chosen === "en" || chosen === "zh") return chosen;
  return navigator.language.startsWith("zh") ? "zh" : "en";
}

export const CurrentLanguage = createContext<Language>("en");

/** fill replaces {name} with its value, and {name|one|many} with the form that agrees with the number. */
export function fill(template: string, values: Record<string, string | number>): string {
  return template.replace(/\{(\w+)(?:\|([^|}]*)\|([^}]*))?\}/g, (_, name, one, many) => {
    const value = values[name] ?? "";
    if (one !== undefined) return value === 1 ? one : many;
    return typeof value === "number" ? number(value) : isolate(value);
  });
}

/** isolate keeps a right-to-left name from reordering the sentence around it. */
function isolate(name: string): string {
  return /[\p{Bidi_Control}\p{Script=Hebrew}\p{Script=Arabic}]/u.test(name) ? "\u2068" + name + "\u2069" : name;
}

function translator(language: Language) {
  return (key: TextKey, values: Record<string, string | number> = {}) => fill(texts[key][language === "zh" ? 1 : 0], values);
}

/** useText returns the function that looks up a text in the current language and fills in its values. */
export function useText() {
  return translator(useContext(CurrentLanguage));
}

/** useServerText returns the function that translates a message of the API into the current language. */
export function useServerText() {
  const language = useContext(CurrentLanguage);
  return (text: string, sentence?: Sentence) => (language === "zh" ? serverTextInChinese(sentence, text) : text);
}

// Creating an Intl formatter is slow, and a table formats hundreds of cells. Both languages write numbers in the same way.
const integers = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const decimals = new Intl.NumberFormat("en", { maximumFractionDigits: 1 });
const compact = new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 });

function number(n: number): string {
  return (n < 10 ? decimals : integers).format(n);
}

/** ungrouped is for sizes and durations, in which raftmq refuses a comma as ambiguous. */
const ungrouped = (n: number) => number(n).replaceAll(",", "");

const two = (n: number) => String(n).padStart(2, "0");
const monthDay = (d: Date) => two(d.getMonth() + 1) + "-" + two(d.getDate());
const hourMinute = (d: Date) => two(d.getHours()) + ":" + two(d.getMinutes());

/** zone is the browser's time zone at a time, such as UTC+8. */
function zone(d = new Date()): string {
  const minutes = Math.abs(d.getTimezoneOffset());
  if (minutes === 0) return "UTC";
  return "UTC" + (d.getTimezoneOffset() < 0 ? "+" : "-") + Math.floor(minutes / 60) + (minutes % 60 ? ":" + two(minutes % 60) : "");
}

const durationUnits = [[86400, "days", "d"], [3600, "hours", "h"], [60, "minutes", "min"], [1, "seconds", "s"]] as const;

function formats(language: Language) {
  const t = translator(language);
  const duration = (seconds: number) => {
    const [size, key] = durationUnits.find(([size]) => seconds >= 2 * size) ?? durationUnits[3];
    return t(key, { n: Math.round(seconds / size) });
  };
  return {
    number,
    zone,
    duration,
    compact: (n: number) => compact.format(n),
    shortDuration: (seconds: number) => {
      const [size, , symbol] = durationUnits.find(([size]) => seconds >= size) ?? durationUnits[3];
      return ungrouped(seconds / size) + " " + symbol;
    },
    time: (at?: string | number) => {
      const d = new Date(at || Number.NaN);
      return Number.isNaN(d.getTime()) ? "–" : `${d.getFullYear()}-${monthDay(d)} ${hourMinute(d)}:${two(d.getSeconds())} ${zone(d)}`;
    },
    /** clock labels a tick of a time axis whose ticks are step seconds apart. */
    clock: (ms: number, step: number) => {
      const d = new Date(ms);
      if (step >= 86400 || (step >= 3600 && hourMinute(d) === "00:00")) return monthDay(d);
      return hourMinute(d) + (step < 60 ? ":" + two(d.getSeconds()) : "");
    },
    relative: (at: string) => {
      const seconds = (Date.parse(at) - now()) / 1000;
      return Math.abs(seconds) < 1 ? t("now") : t(seconds < 0 ? "ago" : "inFuture", { t: duration(Math.abs(seconds)) });
    },
    micros: (n?: number) => {
      if (n === undefined) return "–";
      return n < 1000 ? number(n) + " µs" : n < 1e6 ? number(n / 1000) + " ms" : number(n / 1e6) + " s";
    },
    bytes: (n?: number) => {
      if (n === undefined) return "–";
      const units = ["B", "KiB", "MiB", "GiB", "TiB"];
      const i = Math.min(units.length - 1, Math.max(0, Math.floor(Math.log2(n || 1) / 10)));
      return ungrouped(n / 1024 ** i) + " " + units[i];
    },
  };
}

const formatters = { en: formats("en"), zh: formats("zh") };

/** useFormat returns the functions that format numbers and times in the current language. */
export function useFormat() {
  return formatters[useContext(CurrentLanguage)];
}
