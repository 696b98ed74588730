/** A worker's one list for the day: tasks and due visits. It opens without a network. */

import { useEffect, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link, useLocation, useSearchParams } from "wouter";
import { connection, nowUs } from "../../api/live";
import { can, doesCasework } from "../../api/session";
import { t } from "../../i18n";
import { useStore } from "../../store";
import { date, dateTime, number } from "../../ui/format";
import { Dialog, Empty, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { useScales } from "../field/Assessment";
import { BeatButton } from "../field/BeatButton";
import { beat, useDay, type Day, type Stop } from "../field/day";
import { prepareOffline } from "../field/offline";
import { outbox, receipts } from "../field/outbox";
import { visitPath } from "../field/words";
import { titleOf } from "../people/codes";
import { PersonPicker } from "../people/PersonPicker";
import { taskPath } from "./words";
import "../field/field.css";

/** What has become of each resident's visit today on this device. */
function useProgress(): Map<string, ReactNode> {
  const today = date(nowUs());
  const progress = new Map<string, ReactNode>();
  for (const { kind, resident, atUs, wasAway } of useStore(receipts).toReversed()) {
    if (kind !== "visit" || date(atUs) !== today) continue;
    progress.set(resident, wasAway ? <Tag tone="info">{t("不在家，需再访", "Was out; visit again")}</Tag> : <Tag tone="success">{t("已上报", "Sent")}</Tag>);
  }
  for (const { kind, input, refusal } of useStore(outbox)) {
    if (kind !== "visit") continue;
    const unsent = <Tag tone="info">{t("已记录，待发送", "Recorded, unsent")}</Tag>;
    progress.set(input.resident_key ?? "", refusal ? <Tag tone="danger">{t("被退回", "Refused")}</Tag> : unsent);
  }
  return progress;
}

export function DueTag({ due }: { due: string }): ReactNode {
  return due < date(nowUs()) ? <Tag tone="danger">{t("已逾期", "Overdue")}</Tag> : <Tag>{t(`${due} 前`, `by ${due}`)}</Tag>;
}

/** Without a network, every visit leads to its form, which needs none. */
function Row({ stop, progress, isOffline }: { stop: Stop; progress: ReactNode; isOffline: boolean }): ReactNode {
  const { resident, is_due_visit, action } = stop;
  const isVisit = resident && (is_due_visit || (isOffline && action === "visit"));
  return (
    <Link to={isVisit ? visitPath(resident.key) : taskPath(stop.task_id)} className="field-work-row">
      <span className="heading">
        <strong>{titleOf(stop)}</strong>
        {(isVisit && progress) || <DueTag due={stop.due} />}
      </span>
      <span><b>{stop.who}</b> {resident?.address}</span>
      <span className="form-text m-0">{stop.why}</span>
    </Link>
  );
}

function List({ day, readUs, isOffline }: { day: Day; readUs: number; isOffline: boolean }): ReactNode {
  const progress = useProgress();
  const { stops, open, overdue, closed_today: closed } = day;
  return (
    <>
      {day.day !== date(nowUs()) && (
        <p role="status" className="alert alert-warning">{t(`这是 ${day.day} 的名单，不是今天的。`, `This is the list of ${day.day}, not today's.`)}</p>
      )}
      <div>
        <h2 className="m-0">{t(`今天还有 ${stops.length} 项，已办 ${closed} 项`, `${stops.length} left today, ${closed} done`)}</h2>
        <Link to="/tasks/open" className="d-inline-block py-1 me-2">
          {t(`待办共 ${number(open)} 项，逾期 ${number(overdue)} 项`, `${number(open)} open in all, ${number(overdue)} overdue`)}
        </Link>
        <span className="form-text">{t(`更新于 ${dateTime(readUs)}`, `As of ${dateTime(readUs)}`)}</span>
      </div>
      {stops.length > 0 ? (
        <ul className="field-work-list">
          {stops.map((stop) => <li key={stop.task_id}><Row stop={stop} progress={progress.get(stop.resident?.key ?? "")} isOffline={isOffline} /></li>)}
        </ul>
      ) : (
        <Empty title={t("今天没有要办的任务", "Nothing is left for today")}>
          {t("任务来自应访名单、模型评分、预警和走访中的求助。", "Tasks come from due visits, scores, cases and requests for help.")}
        </Empty>
      )}
      {day.warnings.map((warning) => <p key={warning} className="form-text m-0">{warning}</p>)}
    </>
  );
}

/** Reads the forms and their questions now, so that they are there when the network is not. */
function SomebodyElse(): ReactNode {
  const [, navigate] = useLocation();
  const [search, setSearch] = useSearchParams();
  useScales();
  useEffect(() => void Promise.all([prepareOffline(), import("../field")]).catch(() => undefined), []);
  const title = t("走访名单之外的人", "Visit somebody else");
  return (
    <>
      {can("see_people") && <Button variant="link" onClick={() => setSearch({ find: "1" })}>{title}</Button>}
      {search.has("find") && (
        <Dialog title={title} onClose={() => setSearch({}, { replace: true })}>
          <PersonPicker
            label={t("查找居民（需要网络）", "Find a resident (needs the network)")}
            onPick={(it) => navigate(visitPath(it.resident_key), { replace: true })}
          />
        </Dialog>
      )}
    </>
  );
}

export function Today(): ReactNode {
  const query = useDay(useStore(beat()));
  const isLost = useStore(connection).state === "lost";
  return (
    <div className="field-work stack">
      <div className="heading">
        <BeatButton />
        {doesCasework() && <SomebodyElse />}
      </div>
      <Loaded query={query}>{(day) => <List day={day} readUs={query.dataUpdatedAt * 1000} isOffline={isLost || query.isError} />}</Loaded>
    </div>
  );
}
