import { useText } from "../text";
import type { Contradiction } from "../types";

/** Contradictions says which clients of a group want what, where that differs, and what to do. */
export function Contradictions(props: { of: Contradiction[] }) {
  const t = useText();
  return (
    <section class="alarms" role="alert">
      <h2>{t("contradicts")}</h2>
      <p>{t("contradictsWhy")}</p>
      {props.of.map((c) => (
        <dl>
          <dt>
            {t("topic")} <strong>{c.topic}</strong>
          </dt>
          {c.wishes.map((w) => (
            <dd>
              {w.filter ? <code>{w.filter}</code> : <em>{t("wantsNothing")}</em>}: {w.clients.join(", ")}
            </dd>
          ))}
        </dl>
      ))}
      <p>{t("contradictsDo")}</p>
    </section>
  );
}
