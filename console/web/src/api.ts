// The client of the HTTP API under /v1: requests, credentials and live updates.
import { useEffect, useState } from "preact/hooks";
import type { Sentence, Session } from "./types";

/** Failure is the error of a request. status is 0 without a response. sentence is the message in a form that can be translated. */
export class Failure extends Error {
  /** groups are the broker groups to name as failed, if a page combines several. */
  groups?: GroupFailure[];

  constructor(readonly status: number, message: string, readonly sentence?: Sentence, readonly offline = false) {
    super(message);
  }
}

export interface GroupFailure {
  group: string;
  failure: Failure;
}

/** isMissing reports whether what was asked for does not exist. A node also answers 404 if it cannot reach any member of a broker group. */
export function isMissing(f?: Failure): boolean {
  return f?.status === 404 && f.sentence?.kind !== "not_here";
}

/** toFailure converts anything that was thrown. fetch throws a TypeError if it cannot reach the node. */
export function toFailure(e: unknown): Failure {
  return e instanceof Failure ? e : new Failure(0, e instanceof Error ? e.message : String(e), undefined, e instanceof TypeError);
}

/** needsLogin reports whether the node wants credentials, or no longer accepts those of this tab. */
export function needsLogin(f: Failure): boolean {
  return ["needs_login", "wrong_login", "wrong_token"].includes(f.sentence?.kind ?? "");
}

/** failure converts an error response. */
function failure(status: number, answer: { error?: string; sentence?: Sentence } | null, otherwise: string): Failure {
  return new Failure(status, answer?.error ?? otherwise, answer?.sentence);
}

/** Login is the admin token or a user with a password. It is kept until the tab is closed. */
export interface Login {
  token: string;
  user: string;
  password: string;
}

export const nobody: Login = { token: "", user: "", password: "" };
const key = "raftmq-login";

export function login(): Login {
  return { ...nobody, ...JSON.parse(sessionStorage.getItem(key) ?? "{}") };
}

export function setLogin(who: Login) {
  sessionStorage.setItem(key, JSON.stringify(who));
  dispatchEvent(new Event(signedIn));
}

/** signedIn is the event after which a page asks again, since more may be answered. */
const signedIn = "signed-in";

/** refused is the event after which the console checks whether the credentials of this tab are still valid. */
const refused = "refused";

/** noted announces a failure that may mean that the tab must sign in again. */
function noted(f: Failure): Failure {
  if (needsLogin(f)) dispatchEvent(new Event(refused));
  return f;
}

/** changed is the event after which what a page keeps up to date is asked for at once. */
const changed = "changed";

/** headers returns the request headers with the credentials. */
function headers(who: Login): Record<string, string> {
  const all: Record<string, string> = { "X-Any-Node": "1" }; // pages may be about broker groups that are elsewhere
  if (who.token) all.Authorization = "Bearer " + utf8(who.token);
  if (who.user) {
    all["X-Access-Key"] = utf8(who.user);
    all["X-Secret-Key"] = utf8(who.password);
  }
  return all;
}

/** utf8 returns the UTF-8 bytes of a text as characters, because fetch sends one byte for each character of a header. */
function utf8(text: string): string {
  return String.fromCharCode(...new TextEncoder().encode(text));
}

/** path builds an API path and escapes its segments. */
export function path(...parts: (string | number)[]): string {
  return "/v1/" + parts.map((p) => encodeURIComponent(p)).join("/");
}

/** ahead is by how many ms the clock of the node that serves the page is ahead of the browser's, which may be wrong. */
let ahead = 0;

/** now is the time at that node, in ms. */
export function now(): number {
  return Date.now() + ahead;
}

/** syncClock takes the node's time from the Date header, which has whole seconds. */
function syncClock(response: Response): Response {
  const date = Date.parse(response.headers.get("Date") ?? "");
  if (date) ahead = date + 500 - Date.now();
  return response;
}

let action = "";

/** beginAction gives the changes from now on a new id, by which the audit log shows the requests of one click as one row. */
export function beginAction() {
  action = [...crypto.getRandomValues(new Uint32Array(3))].map((n) => n.toString(36)).join("");
}

/** request sends a request and returns the response body. */
export async function request<T>(method: string, where: string, body?: unknown): Promise<T> {
  const response = syncClock(
    await fetch(where, {
      method,
      headers: { ...headers(login()), "X-Raftmq-Action": action, ...(body === undefined ? {} : { "Content-Type": "application/json" }) },
      body: body === undefined ? undefined : JSON.stringify(body),
    }),
  );
  const answer = await response.json().catch(() => null);
  if (!response.ok) throw noted(failure(response.status, answer, response.statusText));
  if (answer === null && method === "GET") throw failure(502, null, "HTTP 502"); // a node of an older release could not encode its response
  if (method !== "GET") dispatchEvent(new Event(changed));
  return answer as T;
}

/** download saves some responses as one file, with the header line of CSV once. A plain link would not send the credentials. */
export async function download(paths: string[], name: string) {
  const parts: Blob[] = [];
  for (const where of paths) {
    const response = await fetch(where, { headers: headers(login()) });
    if (!response.ok) throw noted(failure(response.status, await response.json().catch(() => ({})), response.statusText));
    const part = await response.blob();
    const firstLine = new Uint8Array(await part.slice(0, 1024).arrayBuffer()).indexOf(10) + 1;
    parts.push(parts.length > 0 && name.endsWith(".csv") ? part.slice(firstLine) : part);
  }
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(parts, { type: parts[0]?.type }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** verify asks the node whether it accepts the credentials. */
export async function verify(who: Login): Promise<Session> {
  const response = syncClock(await fetch("/v1/session", { headers: headers(who) }));
  const answer = await response.json().catch(() => ({}));
  if (!response.ok) throw failure(response.status, answer, response.statusText);
  return answer as Session;
}

/** useSession verifies the credentials of this tab: at first, after a sign-in, and after another request was refused for them. */
export function useSession(): State<Session> {
  const [state, set] = useState<State<Session>>({ at: 0 });
  useEffect(() => {
    let latest = 0;
    const check = async () => {
      const mine = ++latest;
      const next: State<Session> = { at: Date.now() };
      try {
        next.value = await verify(login());
      } catch (e) {
        next.failure = toFailure(e);
        // Without authentication, pages work whatever has become of the tab's user.
        const anonymous = await verify(nobody).catch(() => undefined);
        if (anonymous && mine === latest) {
          if (needsLogin(next.failure)) return setLogin(nobody);
          [next.value, next.failure] = [anonymous, undefined];
        }
      }
      if (mine === latest) set(next);
    };
    check();
    addEventListener(signedIn, check);
    addEventListener(refused, check);
    return () => {
      removeEventListener(signedIn, check);
      removeEventListener(refused, check);
    };
  }, []);
  return state;
}

/** useFetch sends GET requests once, and again after a sign-in. The previous responses stay until all new ones have arrived. */
export function useFetch<T>(...paths: string[]): State<T>[] {
  const [states, set] = useState<State<T>[]>([]);
  useEffect(() => {
    let current = true;
    const get = (where: string) =>
      request<T>("GET", where).then(
        (value) => ({ value, at: Date.now() }),
        (e) => ({ failure: toFailure(e), at: Date.now() }),
      );
    const find = () => Promise.all(paths.map(get)).then((all) => current && set(all));
    find();
    addEventListener(signedIn, find);
    return () => {
      current = false;
      removeEventListener(signedIn, find);
    };
  }, [paths.join("\n")]);
  return paths.map((_, i) => states[i] ?? { at: 0 });
}

/** State is what a page knows of an answer: nothing yet, the last one, or why there is none. */
export interface State<T> {
  value?: T;
  failure?: Failure;
  /** failed lists the broker groups whose part of a combined value is missing or stale. */
  failed?: GroupFailure[];
  at: number; // ms, when it came
}

/**
 * useWatch keeps the answers of some requests up to date, over one stream, while the page is on the screen: browsers open only six connections to a server, for all
 * tabs together.
 */
export function useWatch<T extends unknown[]>(...paths: string[]): { [K in keyof T]: State<T[K]> } {
  const [states, set] = useState<Record<string, State<unknown>>>({});
  const all = paths.join("\n");
  useEffect(() => {
    let stream = new AbortController();
    const end = () => stream.abort();
    const begin = () => {
      end();
      if (document.hidden) return;
      stream = new AbortController();
      follow(paths, stream.signal, (i, state) => set((old) => ({ ...old, [paths[i]]: { ...old[paths[i]], ...state } })));
    };
    const restored = (e: PageTransitionEvent) => e.persisted && begin(); // the event also follows the first load
    set((old) => Object.fromEntries(Object.entries(old).filter(([where]) => paths.includes(where)))); // paths that stay keep their responses
    begin();
    const aging = setInterval(() => set((old) => ({ ...old })), agesEvery);
    document.addEventListener("visibilitychange", begin);
    addEventListener("pageshow", restored);
    addEventListener(signedIn, begin);
    addEventListener(changed, begin);
    addEventListener("pagehide", end);
    return () => {
      end();
      clearInterval(aging);
      document.removeEventListener("visibilitychange", begin);
      removeEventListener("pageshow", restored);
      removeEventListener(signedIn, begin);
      removeEventListener(changed, begin);
      removeEventListener("pagehide", end);
    };
  }, [all]);
  return paths.map((where) => states[where] ?? { at: 0 }) as { [K in keyof T]: State<T[K]> };
}

/** failed is the state after a failure. The last answer stays on the page as stale, unless it is gone or the user may no longer see it. */
function failed(f: Failure): State<unknown> {
  return f.status === 403 || isMissing(f) ? { value: undefined, failure: f, at: Date.now() } : { failure: f, at: Date.now() };
}

const retryAfter = 2000; // ms

/** agesEvery is how often a page says anew how long ago something was, also while nothing else changes. */
const agesEvery = 10_000; // ms

/** silenceMax is how long a stream may be silent before its node counts as unreachable. A node sends a keep-alive every 2 s. */
const silenceMax = 15_000; // ms

async function follow(paths: string[], signal: AbortSignal, take: (i: number, s: State<unknown>) => void) {
  const where = "/v1/watch?" + paths.map((p) => "path=" + encodeURIComponent(p)).join("&");
  while (!signal.aborted) {
    const attempt = new AbortController();
    const abort = () => attempt.abort();
    signal.addEventListener("abort", abort);
    let timer = 0;
    const heard = () => {
      clearTimeout(timer);
      timer = setTimeout(abort, silenceMax);
    };
    heard();
    try {
      const response = syncClock(await fetch(where, { headers: headers(login()), signal: attempt.signal }));
      if (!response.ok || !response.body) throw noted(failure(response.status, await response.json(), response.statusText));
      for await (const [event, data] of events(response.body, heard)) {
        const { status, body } = JSON.parse(data);
        take(Number(event), status === 200 ? { value: body, failure: undefined, at: Date.now() } : failed(failure(status, body, "HTTP " + status)));
      }
    } catch (e) {
      if (signal.aborted) return;
      const why = attempt.signal.aborted ? new Failure(0, "timeout", undefined, true) : toFailure(e);
      for (const i of paths.keys()) take(i, failed(why));
    } finally {
      signal.removeEventListener("abort", abort);
      clearTimeout(timer);
    }
    await new Promise((done) => setTimeout(done, retryAfter));
  }
}

/** events reads a stream of server-sent events: name and data of each. It calls heard whenever bytes arrive. */
async function* events(stream: ReadableStream<Uint8Array>, heard: () => void): AsyncGenerator<[string, string]> {
  const reader = stream.pipeThrough(new TextDecoderStream() as ReadableWritablePair<string, Uint8Array>).getReader();
  let rest = "";
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    heard();
    const parts = (rest + value).split("\n\n");
    rest = parts.pop() ?? "";
    for (const part of parts) {
      const found = /^event: (.*)\ndata: (.*)$/s.exec(part);
      if (found) yield [found[1], found[2]];
    }
  }
}
