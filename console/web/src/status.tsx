// The cluster's health, as every page shows it.
import { createContext } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import { request, type State, toFailure } from "./api";
import { useLink } from "./group";
import { HealthBadge, useProblemText } from "./health";
import { useText } from "./text";
import type { Health } from "./types";
import { Notice } from "./ui/layout";

const askEvery = 5000; // ms

/** usePolledHealth asks again and again while the page is on the screen, because a page has only one stream. It stops for a user who may not see the cluster. */
export function usePolledHealth(enabled: boolean): State<Health> {
  const [state, set] = useState<State<Health>>({ at: 0 });
  useEffect(() => {
    let current = true;
    let timer = 0;
    const ask = async () => {
      try {
        const value = document.hidden ? undefined : await request<Health>("GET", "/v1/health?merge=true");
        if (current && value) set({ value, at: Date.now() });
      } catch (e) {
        const failure = toFailure(e);
        if (failure.status === 401 || failure.status === 403) return;
        if (current) set({ failure, at: Date.now() });
      }
      if (current) timer = setTimeout(ask, askEvery);
    };
    set({ at: 0 });
    if (enabled) ask();
    return () => {
      current = false;
      clearTimeout(timer);
    };
  }, [enabled]);
  return state;
}

export const ClusterHealth = createContext<State<Health>>({ at: 0 });

/** useLeaderless returns the broker groups whose figures are stale, because no leader updates them. */
export function useLeaderless(): string[] {
  const findings = useContext(ClusterHealth).value?.findings ?? [];
  return findings.flatMap((x) => (x.id === "no_leader" || x.id === "group_down" ? [x.params?.group ?? ""] : []));
}

/** HealthLink is the badge in the top bar, which leads to the findings. */
export function HealthLink() {
  const link = useLink();
  const health = useContext(ClusterHealth);
  if (health.at === 0) return null;
  return (
    <a class="health" href={link("")}>
      <HealthBadge of={health} groupsOnly={false} />
    </a>
  );
}

/** OutageNotice names the first problem of a cluster in a critical state. */
export function OutageNotice() {
  const t = useText();
  const link = useLink();
  const text = useProblemText();
  const health = useContext(ClusterHealth).value;
  const stale = useLeaderless();
  if (health?.status !== "critical") return null;
  const cause = health.causes?.find((c) => health.findings[c.explains[0]].severity === "critical");
  const [summary] = text(cause ?? health.findings[0]);
  return (
    <Notice tone="critical" title={summary}>
      {stale.length > 0 && t("figuresStale", { groups: stale.join(", ") })} <a href={link("")}>{t("whatToDo")}</a>
    </Notice>
  );
}
