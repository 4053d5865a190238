import type { State } from "../api";
import { Answer, Command, Table } from "../parts";
import { useText } from "../text";
import type { Rule, TopicAccess, TopicUser } from "../types";
import { RuleText } from "./users";

/** TopicUsers answers who may read a topic and send to it, and by which rule. */
export function TopicUsers(props: { access: State<TopicAccess> }) {
  const t = useText();
  const may = (user: TopicUser, rules: Rule[]) => {
    if (user.disabled) return <span class="quiet">{t("disabledUser")}</span>;
    if (user.super) return t("yes");
    if (rules.length === 0) return t("no");
    return rules.map((r) => (
      <div>
        {!r.from && t(r.deny ? "no" : "yes") + " · "}
        <RuleText of={r} />
      </div>
    ));
  };
  return (
    <Answer of={props.access}>
      {(all) => (
        <>
          {!all.on && <p class="quiet">{t(all.users.length ? "unchecked" : "noUsers")}</p>}
          {all.users.length > 0 && (
            <>
              <Table
                label={t("whoMay")}
                rows={all.users}
                id={(u) => u.name}
                columns={[
                  { name: t("user"), show: (u) => u.name, value: (u) => u.name },
                  { name: t("mayRead"), show: (u) => may(u, u.read) },
                  { name: t("mayWrite"), show: (u) => may(u, u.write) },
                ]}
              />
              <p class="quiet">{t("consumersToo")}</p>
            </>
          )}
          <Command words={["acl", "list"]} />
        </>
      )}
    </Answer>
  );
}
