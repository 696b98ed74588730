/** The open cases with their filters. The order stays while somebody is on the list. */

import { useEffect, useRef, useState, type ReactNode } from "react";
import { Link, useLocation, useSearchParams } from "wouter";
import { t } from "../../i18n";
import { number } from "../../ui/format";
import { Empty, Tag } from "../../ui/layout";
import { casePath, isAlarm, isOpen, useNow, type Case } from "./facts";
import { countOf, FILTERS, findFloods, floodPath, listOf, select, toggled } from "./order";
import { CaseLines, FloodLines } from "./QueueRow";
import { RowWindow, type RowProps } from "./RowWindow";
import { gradeTone } from "./words";

/** The queue at one moment. Cases and floods are by their address. */
interface Layout {
  query: string;
  cases: Map<string, Case>;
  floods: Map<string, Case[]>;
}

function lay(query: string, sorted: Case[], isFolded: boolean): Layout {
  const cases = new Map(sorted.map((alert) => [casePath(alert.alert_id), alert]));
  return { query, cases, floods: isFolded ? findFloods(sorted) : new Map() };
}

/** A flood stands where its most urgent case would. */
function rowsOf({ cases, floods }: Layout, unfolded: string[]): string[] {
  return [...cases].flatMap(([path, alert]) => {
    const flood = floods.get(floodPath(alert));
    if (!flood) return [path];
    if (flood[0] !== alert) return [];
    return [floodPath(alert), ...(unfolded.includes(floodPath(alert)) ? flood.map((each) => casePath(each.alert_id)) : [])];
  });
}

export function Queue({ cases }: { cases: ReadonlyMap<string, Case> }): ReactNode {
  const now = useNow();
  const [path] = useLocation();
  const [parameters, setParameters] = useSearchParams();
  const [isHeld, setHeld] = useState(false);
  const [unfolded, setUnfolded] = useState<string[]>([]);
  const search = parameters.get("q") ?? "";
  const only = (parameters.get("only") ?? "").split(",").filter((name) => Object.hasOwn(FILTERS, name));
  const showsClosed = only.includes("closed");
  const query = parameters.size ? `?${parameters}` : "";
  const all = [...cases.values()];
  const wanted = select(all, only, search, now);
  const kept = useRef<Layout>(undefined);
  if (!isHeld || kept.current?.query !== query) kept.current = lay(query, wanted, !search && !showsClosed);
  const layout = kept.current;
  const rows = rowsOf(layout, unfolded);

  const selected = layout.cases.get(path);
  const selectedFlood = selected && layout.floods.has(floodPath(selected)) ? floodPath(selected) : "";
  useEffect(() => {
    if (selectedFlood) setUnfolded((before) => [...before, selectedFlood]);
  }, [selectedFlood, path]);

  function filter(names: string[], q = search): void {
    setParameters({ ...(names.length && { only: names.join() }), ...(q && { q }) }, { replace: q !== search });
  }
  const current = (alert: Case): Case => cases.get(alert.alert_id) ?? alert;
  function row(key: string, props: RowProps): ReactNode {
    const flood = layout.floods.get(key)?.map(current);
    const first = flood?.[0] ?? layout.cases.get(key);
    if (!first) return null;
    const alert = current(first);
    const shared = { ...props, to: key + query, "data-tone": isOpen(alert) ? gradeTone(alert) : "closed" };
    if (!flood) {
      const className = layout.floods.has(floodPath(first)) ? "desk-row desk-folded" : "desk-row";
      return (
        <Link {...shared} className={className} data-alert={alert.alert_id}>
          <CaseLines alert={alert} now={now} />
        </Link>
      );
    }
    const isUnfolded = unfolded.includes(key);
    const flip = (): void => setUnfolded(isUnfolded ? unfolded.filter((each) => each !== key) : [...unfolded, key]);
    return (
      <Link {...shared} className="desk-row desk-flood" aria-expanded={isUnfolded} onClick={flip}>
        <FloodLines first={alert} all={flood} now={now} isUnfolded={isUnfolded} />
      </Link>
    );
  }

  const open = all.filter(isAlarm).length;
  const [shown, hidden] = [number(wanted.length), number(listOf(all, only).length - wanted.length)];
  const fresh = wanted.filter((alert) => !layout.cases.has(casePath(alert.alert_id))).length;
  let summary = query ? t(`显示 ${shown} 条，筛选隐藏 ${hidden} 条`, `${shown} shown, ${hidden} hidden by the filter`) : "";
  if (query === "?only=upkeep") summary = t("设备维护不响铃，夜间不通知", "Upkeep never rings, and notifies nobody at night");
  if (showsClosed) summary = t(`最近办结的 ${shown} 条，更早的见居民画像`, `The ${shown} closed last; portraits have older ones`);
  return (
    <section className="panel desk-queue" aria-label={t("预警队列", "Queue")}>
      <div className="desk-counts">
        <button aria-pressed={only.length === 0} onClick={() => filter([])}>
          <b>{number(open)}</b> {t("未办结", "Open")}
        </button>
        {Object.entries(FILTERS).map(([name, [title]]) => (
          <button key={name} aria-pressed={only.includes(name)} onClick={() => filter(toggled(only, name))}>
            <b>{number(countOf(all, only, name, now))}</b> {title}
          </button>
        ))}
      </div>
      <div className="desk-search">
        <label htmlFor="desk-search" className="text-nowrap">
          {t("筛选", "Filter")}
        </label>
        <input
          id="desk-search"
          type="search"
          className="form-control form-control-sm"
          autoComplete="off"
          maxLength={128}
          placeholder={t("类型、地址、姓名或编号", "Kind, address, name or id")}
          value={search}
          onChange={(event) => filter(only, event.currentTarget.value)}
        />
      </div>
      <div className="desk-summary">
        <span className="desk-rest">{summary || t("险情在前，同级中待确认、等得久的在前", "Danger first, then the untaken and the oldest")}</span>
        <span role="status">
          {fresh > 0 && (
            <Tag tone="danger">
              {t(`${number(fresh)} 条新预警，移开后显示`, `${number(fresh)} new: leave the list to see them`)}
            </Tag>
          )}
        </span>
      </div>
      {rows.length === 0 && (
        <Empty title={query ? t("没有符合条件的预警", "No case matches") : t("没有未办结的预警", "No case is open")}>
          {query ? (
            <Link to="/desk">{t("清除筛选", "Clear the filter")}</Link>
          ) : (
            t("新的预警会立即显示在这里。", "A new one appears here at once.")
          )}
        </Empty>
      )}
      {rows.length > 0 && (
        <RowWindow key={query} label={t("预警", "Cases")} keys={rows} selected={path} row={row} onHold={setHeld} />
      )}
    </section>
  );
}
