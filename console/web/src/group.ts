// The broker groups that the pages show: all of the cluster together, or one that the user has chosen.
import { createContext } from "preact";
import { useContext, useState } from "preact/hooks";
import { Failure, isMissing, path, request, type State, toFailure, useFetch, useWatch } from "./api";
import { at } from "./route";
import { useServerText, useText } from "./text";
import type { Outcomes } from "./types";

export const BrokerGroups = createContext<{ shown: string[]; all: string[] }>({ shown: [], all: [] });

/** shownMax is the most broker groups that pages show together: a stream has at most 80 requests, and a page needs up to four for each. */
export const shownMax = 16;

export function useShown(): string[] {
  return useContext(BrokerGroups).shown;
}

/**
 * useLink builds the addresses of pages. They keep the choice of a broker group, or change it to the given one. While all are shown, only the address of a message
 * names its broker group, because its position is not unique in the cluster.
 */
export function useLink(): (page: string, name?: string | number, group?: string) => string {
  const { shown, all } = useContext(BrokerGroups);
  return (page, name, group) => {
    const address = name === undefined ? at(page) : at(page, name);
    if (shown.length > 1) return address + (page === "messages" && group ? "?in=" + encodeURIComponent(group) : "");
    return address + (all.length > 1 ? "?group=" + encodeURIComponent(group ?? shown[0]) : "");
  };
}

/** Parts has the responses of the broker groups to the same request. It is never empty. */
export type Parts<T> = { group: string; value: T }[];

/** gather joins the responses of some broker groups, once each has answered or failed. A broker group that lacks what was asked for is left out. */
function gather<T>(groups: string[], states: State<T>[]): State<Parts<T>> {
  if (states.some((s) => s.at === 0)) return { at: 0 };
  const parts = states.flatMap(({ value }, i) => (value === undefined ? [] : [{ group: groups[i], value }]));
  const failed = states.flatMap(({ failure }, i) => (failure && !isMissing(failure) ? [{ group: groups[i], failure }] : []));
  const value = parts.length > 0 ? parts : undefined;
  const at = Math.max(0, ...states.map((s) => s.at));
  if (failed.length === 0) return { value, failure: value ? undefined : states[0]?.failure, at };
  const first = failed[0].failure;
  const allAlike = states.every((s) => s.failure?.status === first.status && !isMissing(s.failure) && (s.value === undefined) === (value === undefined));
  const failure = allAlike || first.offline ? first : Object.assign(new Failure(first.status, first.message, first.sentence), { groups: failed });
  return { value, failure, failed, at };
}

/** useWatchShown is useWatch, but sends a path that does not begin with /v1/ to each broker group that is shown. The responses to such a path are Parts. */
export function useWatchShown<T extends unknown[]>(...paths: string[]): { [K in keyof T]: State<T[K]> } {
  const groups = useShown();
  const whole = (where: string) => where.startsWith("/v1/");
  const states = useWatch<unknown[]>(...paths.flatMap((where) => (whole(where) ? where : groups.map((group) => path("groups", group) + where))));
  return paths.map((where) => (whole(where) ? states.shift() : gather(groups, states.splice(0, groups.length)))) as { [K in keyof T]: State<T[K]> };
}

/** useFetchFrom sends a request to each of some broker groups. */
export function useFetchFrom<T>(groups: string[], where: string): State<Parts<T>> {
  return gather(groups, useFetch<T>(...groups.map((group) => path("groups", group) + where)));
}

/** merged converts the value of a response. */
export function merged<T, R>(state: State<T>, merge: (value: T) => R): State<R> {
  return { ...state, value: state.value === undefined ? undefined : merge(state.value) };
}

/** useChangeEach returns a function that makes a change in some broker groups, and returns their responses. It throws unless all of them made the change. */
export function useChangeEach() {
  const t = useText();
  const translate = useServerText();
  return async <T>(groups: string[], change: (group: string) => Promise<T>, preview = false): Promise<T[]> => {
    const results = await Promise.allSettled(groups.map(change));
    const done = results.flatMap((r) => (r.status === "fulfilled" ? [r.value] : []));
    const left = results.flatMap((r, i) => (r.status === "rejected" ? [{ group: groups[i], failure: toFailure(r.reason) }] : []));
    if (left.length === 0) return done;
    if (done.length === 0 && left.every((l) => l.failure.message === left[0].failure.message)) throw left[0].failure;
    const why = left.map(({ group, failure }) => group + ": " + translate(failure.message, failure.sentence)).join("; ");
    throw new Error(preview ? why : t("partlyApplied", { done: done.length, all: groups.length, why }));
  };
}

/** useChangeEverywhere returns a function that changes a topic or a consumer group in all broker groups. It throws unless all of them made the change. */
export function useChangeEverywhere() {
  const changeCluster = useChangeCluster();
  const { all } = useContext(BrokerGroups);
  return async (method: "PUT" | "DELETE", kind: "topics" | "consumers", name: string, body?: unknown, query = "") => {
    if (all.length <= 1) return void (await request(method, path("groups", all[0], kind, name) + query, body));
    await changeCluster(method, path(kind, name) + query, body);
  };
}

/** useChangeCluster returns a function that sends a change for all broker groups, and throws unless all have made it. */
export function useChangeCluster() {
  const t = useText();
  const translate = useServerText();
  return async (method: "PUT" | "DELETE", where: string, body?: unknown) => {
    const { results } = await request<Outcomes>(method, where, body);
    const left = results.filter((r) => r.status !== "done");
    if (left.length === 0) return;
    const why = left.map((r) => r.group + ": " + translate(r.failure?.error ?? r.status, r.failure?.sentence)).join("; ");
    throw new Error(t("partlyApplied", { done: results.length - left.length, all: results.length, why }));
  };
}

/**
 * useNameCheck returns a function that throws if a topic or a consumer group exists in one of some broker groups, because PUT would overwrite it. A name that was
 * free is not checked again, so that a partly applied creation can be repeated. It also throws if a broker group does not answer.
 */
export function useNameCheck(kind: "topics" | "consumers") {
  const t = useText();
  const [free] = useState(new Set<string>());
  return async (name: string, groups: string[]) => {
    const exists = async (group: string) => {
      const where = path("groups", group, kind, name);
      if (free.has(where)) return false;
      try {
        await request("GET", where);
        return true;
      } catch (e) {
        const failure = toFailure(e);
        if (!isMissing(failure) && failure.status !== 403) throw e; // a user may have the right to create, but not to read
        free.add(where);
        return false;
      }
    };
    const found = await Promise.all(groups.map(exists));
    if (found.includes(true)) throw new Error(t("existsIn", { name, groups: groups.filter((_, i) => found[i]).join(", ") }));
  };
}
