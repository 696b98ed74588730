import type { ReactNode } from "react";
import { nowUs } from "../../api/live";
import { t } from "../../i18n";
import { dateTime, duration } from "../../ui/format";
import { Panel, Tag } from "../../ui/layout";
import { districtName, districtsOf, MISSING } from "./city";
import type { View } from "./view";

/** When each district published what the figures show: the missing first, then the oldest. */
export function Publications({ view }: { view: View }): ReactNode {
  const districts = districtsOf(view.answers).toSorted((a, b) => (a.published_us ?? 0) - (b.published_us ?? 0));
  return (
    <Panel title={t("各区数据时效", "Freshness by district")} className="overview-publications">
      <ul className="overview-scroll" tabIndex={0}>
        {districts.map((each) => {
          const age = each.published_us && duration(nowUs() - each.published_us);
          return (
            <li key={each.district}>
              <div>
                <span className="overview-name">{districtName(view.parts, each)}</span>
                {each.state === "missing" && <Tag tone="danger">{MISSING}</Tag>}
                {each.state === "stale" && <Tag tone="warning">{t("已过期", "stale")}</Tag>}
                {each.state === "fresh" && <Tag tone="success">{t("正常", "fresh")}</Tag>}
                <small className="overview-name">
                  {age ? t(`${dateTime(each.published_us)} 发布`, `Published ${dateTime(each.published_us)}`) : t("数字未知，并非为零", "Its figures are unknown, not zero")}
                </small>
                <small>{age && t(`${age}前`, `${age} ago`)}</small>
              </div>
            </li>
          );
        })}
      </ul>
    </Panel>
  );
}
