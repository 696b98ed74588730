import { useState, type ReactNode } from "react";
import { Link } from "wouter";
import type { Api } from "../../api/client";
import { usePages } from "../../api/queries";
import { can, staffName } from "../../api/session";
import { t } from "../../i18n";
import { date, HIDDEN } from "../../ui/format";
import { Panel, Tag } from "../../ui/layout";
import { Loaded, More } from "../../ui/Loaded";
import { inLanguage } from "../../ui/places";
import { casePath } from "../desk/facts";
import { kindLabel } from "../desk/words";
import { useWord } from "./codes";
import { joined } from "./describe";
import type { Portrait } from "./Part";

const PAGE = 10;
const KINDS = ["alert", "visit", "assessment", "service", "subsidy", "meal"];

export function Timeline({ portrait }: { portrait: Portrait }): ReactNode {
  const word = useWord();
  const [kind, setKind] = useState("");
  const happenings = usePages("People/ListHappenings", { resident_key: portrait.person?.resident_key, kind, limit: PAGE });
  // A role that sees no health record is refused the list of payments too.
  const kinds = KINDS.filter((each) => each !== "subsidy" || !portrait.hidden.includes("health"));
  function what(each: Api["Happening"], isHidden: boolean): ReactNode {
    if (each.kind === "alert")
      return can("see_cases") ? <Link to={casePath(each.id)}>{kindLabel(each.what) || HIDDEN}</Link> : kindLabel(each.what);
    if (isHidden && each.kind !== "meal") return joined(inLanguage(staffName(each.by)), t(`内容${HIDDEN}`, "details hidden"));
    const policy = portrait.benefits.find((benefit) => benefit.policy_id === each.what)?.name;
    return joined(
      inLanguage(policy ?? "") || word(each.kind === "service" ? "service_record.kind" : "visit.finding", each.what),
      inLanguage(staffName(each.by)),
    );
  }
  function list(pages: Api["ListHappeningsResponse"][]): ReactNode {
    const all = pages.flatMap((page) => page.happenings);
    if (all.length === 0)
      return (
        <p className="text-body-secondary">
          {t("没有记录。探访、服务和预警会记在这里。", "Nothing yet. Visits, services and cases appear here.")}
        </p>
      );
    return (
      <ol className="people-list">
        {all.map((each) => (
          <li key={`${each.kind} ${each.id}`}>
            <span>
              <time className="people-day">{date(each.at_us)}</time>
              <Tag tone={each.kind === "alert" || each.kind === "death" ? "danger" : "secondary"}>
                {word("v_timeline.kind", each.kind)}
              </Tag>{" "}
              {each.at_us > portrait.known_at_us && each.kind === "visit" && `${t("计划", "planned")} · `}
              {what(each, pages[0]?.hidden.includes("happenings.what") ?? false)}
            </span>
          </li>
        ))}
      </ol>
    );
  }
  const filter = (
    <label className="actions flex-nowrap text-nowrap">
      {t("类别", "Kind")}
      <select className="form-select form-select-sm" value={kind} onChange={(event) => setKind(event.currentTarget.value)}>
        <option value="">{t("全部（不含用餐）", "All but meals")}</option>
        {kinds.map((each) => (
          <option key={each} value={each}>
            {word("v_timeline.kind", each)}
          </option>
        ))}
      </select>
    </label>
  );
  return (
    <Panel title={t("经历", "Timeline")} actions={filter}>
      <Loaded query={happenings}>{list}</Loaded>
      <More query={happenings} />
    </Panel>
  );
}
