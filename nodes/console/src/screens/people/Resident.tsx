/** The page of one resident: who they are, and the parts that the account may use. */

import type { ReactNode } from "react";
import { Link } from "wouter";
import { ApiError } from "../../api/client";
import { useRpc } from "../../api/queries";
import { can, doesCasework } from "../../api/session";
import { t } from "../../i18n";
import { Page, Tabs, Tag } from "../../ui/layout";
import { Loaded, Problem } from "../../ui/Loaded";
import { Absences } from "./Absence";
import { BreakGlass } from "./BreakGlass";
import { useWord } from "./codes";
import { Correct } from "./Correct";
import { addressText, ageText, floorText, joined, nameText, personPath } from "./describe";
import { changesOf, LifeChange } from "./LifeChange";
import { Overview } from "./Overview";
import type { Portrait } from "./Part";
import { Privacy } from "./Privacy";
import { Sheet } from "./Sheet";
import { isGone, StatusTag } from "./StatusTag";

function Lead({ portrait }: { portrait: Portrait }): ReactNode {
  const word = useWord();
  const { person, died } = portrait;
  if (!person) return null;
  const address = addressText(person.home) || t("住址未登记", "No home is registered");
  return (
    <>
      <p className="people-lead">
        {joined(word("resident.sex", person.sex), ageText(person.age), address, floorText(person.home))}
      </p>
      {isGone(person.status) && (
        <p className="alert alert-danger py-2">
          <StatusTag status={person.status} /> {died}{" "}
          {t("以下是留存的记录，请勿再安排探访或服务。", "This is the record that is kept. Plan no visits or services.")}
        </p>
      )}
      <Absences absences={portrait.absences} />
      {portrait.restricted && (
        <p className="alert alert-warning py-2">
          <Tag tone="warning">{t("已限制处理", "Restricted")}</Tag>{" "}
          {t(
            "不参与评分、搜索和报表，不在探访名单中，但仍在转移名单中。",
            "Not scored, searched or reported, and missing from lists for visits, but still on evacuation lists.",
          )}
        </p>
      )}
    </>
  );
}

export function Resident({ residentKey, part = "" }: { residentKey: string; part?: string }): ReactNode {
  const query = useRpc("People/GetPortrait", { resident_key: residentKey });
  const refusal = query.error instanceof ApiError && !query.error.isTransient ? query.error.status : 0;
  const portrait = refusal ? undefined : query.data;
  // The node answers "failed precondition" to those who could break the glass.
  const isOutside = can("break_glass") && [403, 409].includes(refusal);
  const path = personPath(residentKey);
  const mayCorrect = doesCasework() || can("person_rights");
  const isPrivacy = part === "privacy" && can("person_rights");
  const actions = (
    <>
      {doesCasework() && <LifeChange people={portrait?.person ? [portrait.person] : []} changes={portrait ? changesOf(portrait) : []} />}
      {can("break_glass") && (isOutside || Boolean(portrait?.hidden.length)) && <BreakGlass residentKey={residentKey} />}
      <Link className="btn btn-secondary btn-sm" to="/people">
        {t("查找其他居民", "Find another")}
      </Link>
    </>
  );
  function content(data: Portrait): ReactNode {
    if (part === "sheet") return <Sheet residentKey={residentKey} />;
    const Part = part === "correct" && mayCorrect ? Correct : Overview;
    return <Part portrait={data} residentKey={residentKey} />;
  }
  function failure(): ReactNode {
    const outside = t(
      "此编号的居民不在您的辖区，或不存在。紧急情况下可点“紧急查看”并说明事由。",
      "Nobody in your regions has this key. In an emergency, press “Emergency access” and say why.",
    );
    const unknown = t("没有此编号的居民。", "No resident has this key.");
    return <Problem error={new ApiError(refusal, refusal === 404 ? unknown : outside)} />;
  }
  const isExplained = refusal === 404 || isOutside;
  return (
    <Page title={portrait?.person ? nameText(portrait.person) : residentKey} actions={actions}>
      {portrait && <Lead portrait={portrait} />}
      <Tabs
        tabs={[
          { to: path, title: t("画像", "Portrait") },
          mayCorrect && { to: `${path}/correct`, title: t("更正信息", "Correct") },
          { to: `${path}/sheet`, title: t("打印单页", "Sheet to print") },
          can("person_rights") && { to: `${path}/privacy`, title: t("个人信息权利", "Privacy requests") },
        ]}
      />
      {/* A relative has no portrait, and the receipt of an erasure outlasts the portrait. */}
      {isPrivacy ? <Privacy personKey={residentKey} /> : isExplained ? failure() : <Loaded query={query}>{content}</Loaded>}
    </Page>
  );
}
