/** Today's visits. */

import type { ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link, useLocation, useSearchParams } from "wouter";
import { nowUs } from "../../api/live";
import { useRpc } from "../../api/queries";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { useStore } from "../../store";
import { cellText, valueOf } from "../../ui/figures";
import { date, dateTime, number } from "../../ui/format";
import { Dialog, Empty, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { ownRegions } from "../../ui/places";
import { titleOf } from "../people/codes";
import { joined } from "../people/describe";
import { PersonPicker } from "../people/PersonPicker";
import { BeatButton } from "./BeatButton";
import { beat, chosenOrOnly, headline, useDay, type Day, type Stop } from "./day";
import { outbox, receipts } from "./outbox";
import { Paged } from "./Paged";
import { tierLabel, visitPath } from "./words";

const REPORT = "visits-due";

/** What has become of each resident's visit today on this device. */
function useProgress(): Map<string, ReactNode> {
  const today = date(nowUs());
  const progress = new Map<string, ReactNode>();
  for (const { kind, resident, atUs, wasAway } of useStore(receipts).toReversed()) {
    if (kind !== "visit" || date(atUs) !== today) continue;
    progress.set(
      resident,
      wasAway ? (
        <Tag tone="info">{t("不在家，需再访", "Was out; visit again")}</Tag>
      ) : (
        <Tag tone="success">{t("已上报", "Sent")}</Tag>
      ),
    );
  }
  for (const { kind, input, refusal } of useStore(outbox)) {
    if (kind !== "visit") continue;
    progress.set(
      input.resident_key ?? "",
      refusal ? (
        <Tag tone="danger">{t("被退回", "Refused")}</Tag>
      ) : (
        <Tag tone="info">{t("已记录，待发送", "Recorded, unsent")}</Tag>
      ),
    );
  }
  return progress;
}

function Row({ stop, progress }: { stop: Stop; progress: ReactNode }): ReactNode {
  const lastSeen = stop.last_seen ? t(`上次 ${stop.last_seen}`, `last ${stop.last_seen}`) : t("从未走访", "never visited");
  const late = stop.days_over > 0 && (
    <Tag tone="warning">{t(`逾期 ${number(stop.days_over)} 天`, `${number(stop.days_over)} d late`)}</Tag>
  );
  return (
    <Link to={visitPath(stop.key)} className="field-work-row">
      <span className="heading">
        <strong>{headline(stop)}</strong>
        {progress ?? late}
      </span>
      <span>{stop.address}</span>
      <span className="form-text m-0">{joined(...(stop.tasks ?? []).map(titleOf), tierLabel(stop.tier), lastSeen)}</span>
    </Link>
  );
}

/** The list takes only the most urgent of each grid. The report that it comes from counts everybody, a region at a time. */
function AllDue(): ReactNode {
  const chosen = useStore(beat());
  const region = chosenOrOnly(chosen.region);
  const enabled = can("see_figures") && !chosen.grid_id && (region !== "" || ownRegions().length === 0);
  const report = useRpc("Reports/Query", { report_id: REPORT, parameters: { region } }, { enabled, staleTime: 60_000 });
  const fact = enabled && !report.error ? report.data?.facts.find(({ heading }) => heading?.name === "owed") : undefined;
  const owed = fact && !fact.is_hidden && cellText({ value: valueOf(fact.value) }, fact.heading);
  return (
    <p className="form-text m-0">
      {owed && <strong>{t(`应访共 ${owed} 人。`, `Due in all: ${owed}. `)}</strong>}
      {t("每个网格只列最急的一批，访完一人即补入下一人。", "Each grid lists only its most urgent, and the next comes in after each visit. ")}
      {can("see_figures") && <Link to={`/reports/${REPORT}?region=${region}`}>{t("查看探访报表", "See the report")}</Link>}
    </p>
  );
}

function List({ day, readUs }: { day: Day; readUs: number }): ReactNode {
  const progress = useProgress();
  const all = number(day.stops.length + day.leftOut);
  return (
    <>
      {day.day !== date(nowUs()) && (
        <p role="status" className="alert alert-warning">
          {t(`这是 ${day.day} 的名单，不是今天的。`, `This is the list of ${day.day}, not today's.`)}
        </p>
      )}
      <div>
        <h2 className="m-0">{t(`今日名单 ${all} 人`, `On today's list: ${all}`)}</h2>
        <span className="form-text">{t(`名单更新于 ${dateTime(readUs)}`, `As of ${dateTime(readUs)}`)}</span>
      </div>
      {day.stops.length > 0 && <AllDue />}
      {day.leftOut > 0 && (
        <p className="alert alert-info py-2">
          {t(
            `还有 ${number(day.leftOut)} 人没有列出，请选择您的社区或网格。`,
            `${number(day.leftOut)} are left out. Choose your community or grid.`,
          )}
        </p>
      )}
      {day.stops.length === 0 && (
        <Empty title={t("这个片区今天没有应访的人", "Nobody is due here today")}>
          {t("可以换一个片区，或记录名单之外的走访。", "Choose another area, or record a visit to somebody who is not listed.")}
        </Empty>
      )}
      <Paged items={day.stops} keyOf={(stop) => stop.key}>
        {(stop) => <Row stop={stop} progress={progress.get(stop.key)} />}
      </Paged>
      {day.warnings.map((warning) => (
        <p key={warning} className="alert alert-warning py-2">
          {warning}
        </p>
      ))}
    </>
  );
}

export function Visits(): ReactNode {
  const chosen = useStore(beat());
  const query = useDay(chosen);
  const [, navigate] = useLocation();
  const [search, setSearch] = useSearchParams();
  return (
    <>
      <div className="heading">
        <BeatButton />
        {can("see_people") && (
          <Button variant="link" onClick={() => setSearch({ find: "1" })}>
            {t("名单之外的人", "Somebody else")}
          </Button>
        )}
      </div>
      <Loaded query={query}>{(day) => <List day={day} readUs={query.dataUpdatedAt * 1000} />}</Loaded>
      {search.has("find") && (
        <Dialog title={t("名单之外的人", "Somebody else")} onClose={() => setSearch({}, { replace: true })}>
          <PersonPicker
            label={t("查找居民（需要网络）", "Find a resident (needs the network)")}
            onPick={(it) => navigate(visitPath(it.resident_key), { replace: true })}
          />
        </Dialog>
      )}
    </>
  );
}
