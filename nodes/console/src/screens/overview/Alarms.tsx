import { useMemo, type ReactNode } from "react";
import { Link } from "wouter";
import type { Api } from "../../api/client";
import { cases, connection, nowUs } from "../../api/live";
import { t } from "../../i18n";
import { useStore } from "../../store";
import { duration, number } from "../../ui/format";
import { Empty, Panel, Tag } from "../../ui/layout";
import { Waiting } from "../../ui/Loaded";
import { contains, hasSeveralRegions, inLanguage, isRegion, placeName } from "../../ui/places";
import { casePath, isOpen, placeText } from "../desk/facts";
import { kindLabel, severityLabel, severityTone, workLabel } from "../desk/words";
import { addressText } from "../people/describe";
import type { View } from "./view";

const SHOWN_MAX = 20;
const SEVERITIES = ["critical", "major", "minor"];

/** Without the street, for which there is no room. */
function addressOf(alert: Api["Alert"]): string {
  const home = alert.home && { ...alert.home, street: "", community: inLanguage(alert.home.community) };
  return addressText(home, alert.address) || placeText(alert);
}

/** The open cases of the place, the most severe and then the newest first. The wall shows no addresses. */
export function Alarms({ view, isWall }: { view: View; isWall: boolean }): ReactNode {
  const all = useStore(cases);
  const { state } = useStore(connection);
  const { open, here, regions } = useMemo(() => {
    const parts = view.parts.places.filter(isRegion);
    const regions = parts.length ? parts : view.parts.path.filter(isRegion).slice(-1);
    const open = [...(all?.values() ?? [])].filter(isOpen);
    const isAll = !view.region && !hasSeveralRegions();
    const here = open.filter((alert) => isAll || regions.some((place) => contains(place, alert.region)));
    here.sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity) || b.raised_us - a.raised_us);
    return { open, here, regions };
  }, [all, view]);
  function row(alert: Api["Alert"]): ReactNode {
    const place = regions.find((each) => contains(each, alert.region));
    const where = !isWall ? addressOf(alert) : place ? placeName(place) : t("地点不详", "Place unknown");
    const ago = duration(nowUs() - alert.raised_us);
    const content = (
      <>
        <span className="overview-name">
          <Tag tone={severityTone(alert.severity)}>{severityLabel(alert.severity)}</Tag> {kindLabel(alert.kind)}
        </span>
        <small>{t(`${ago}前`, `${ago} ago`)}</small>
        <small className="overview-name" title={where}>
          {where}
        </small>
        <small>{workLabel(alert.work)}</small>
      </>
    );
    return <li key={alert.alert_id}>{isWall ? <div>{content}</div> : <Link to={casePath(alert.alert_id)}>{content}</Link>}</li>;
  }
  const counts = SEVERITIES.map((severity) => {
    const count = here.filter((alert) => alert.severity === severity).length;
    return (
      count > 0 && (
        <Tag key={severity} tone={severityTone(severity)}>
          {severityLabel(severity)} {number(count)}
        </Tag>
      )
    );
  });
  const [unlisted, elsewhere] = [here.length - SHOWN_MAX, open.length - here.length];
  const isCurrent = all !== undefined && state === "live";
  return (
    <Panel
      title={view.grid ? t("本社区实时预警", "Live alarms of the community") : t("实时预警", "Live alarms")}
      className="overview-alarms"
      actions={counts}
    >
      {here.length > 0 ? (
        <ul className="overview-scroll" tabIndex={isWall ? 0 : undefined}>
          {here.slice(0, SHOWN_MAX).map(row)}
        </ul>
      ) : isCurrent ? (
        <Empty title={t("没有未结预警", "No open alarms")} />
      ) : state === "connecting" || state === "live" ? (
        <Waiting />
      ) : (
        <Empty title={t("预警情况不详", "Alarms are unknown")}>{t("现在收不到实时更新。", "No live updates arrive now.")}</Empty>
      )}
      {(unlisted > 0 || elsewhere > 0) && (
        <p className="overview-legend">
          {unlisted > 0 && <span>{t(`另有 ${number(unlisted)} 件未列出`, `${number(unlisted)} more not listed`)}</span>}
          {elsewhere > 0 && <span>{t(`其他地区 ${number(elsewhere)} 件`, `${number(elsewhere)} in other places`)}</span>}
          {!isWall && <Link to="/desk">{t("到值班台查看", "Open the alarm desk")}</Link>}
        </p>
      )}
    </Panel>
  );
}
