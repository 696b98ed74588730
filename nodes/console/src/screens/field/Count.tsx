/** The count of an evacuation, which says how old it is. */

import { useEffect, useReducer, type ReactNode } from "react";
import type { Api } from "../../api/client";
import { t } from "../../i18n";
import { dateTime, number, timeWithSeconds } from "../../ui/format";
import { Tag } from "../../ui/layout";
import { MARKS } from "./words";

export const POLL_MS = 2000;
/** A read can hang for a minute without failing, so the age decides as well as an error. */
const CURRENT_MS = 3 * POLL_MS;

export interface Read {
  dataUpdatedAt: number;
  isError: boolean;
}

export function Count({ of, read }: { of: Api["Evacuation"]; read: Read }): ReactNode {
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  useEffect(() => {
    const timer = setInterval(redraw, 1000);
    document.addEventListener("visibilitychange", redraw);
    return () => {
      clearInterval(timer);
      document.removeEventListener("visibilitychange", redraw);
    };
  }, []);
  const isOld = !of.ended_us && (read.isError || Math.abs(Date.now() - read.dataUpdatedAt) > CURRENT_MS);
  const at = timeWithSeconds(read.dataUpdatedAt * 1000);
  return (
    <div className="field-work-count" data-old={isOld}>
      <div className="heading">
        <span>
          {t("已转移", "Safe")} <strong>{number(of.safe)}</strong> / {number(of.people)}
        </span>
        {of.ended_us ? (
          <Tag>
            {t("已结束", "Ended")} {dateTime(of.ended_us)}
          </Tag>
        ) : isOld ? (
          <Tag tone="danger">{t(`已过时：${at} 的人数`, `Old: as at ${at}`)}</Tag>
        ) : (
          <Tag tone="success">{t("实时", "Live")}</Tag>
        )}
      </div>
      <div className="field-work-bar" aria-hidden>
        {MARKS.toReversed().map(({ state, tone }) => (
          <span key={state} className={state === "waiting" ? "" : `bg-${tone}`} style={{ flexGrow: of[state] }} />
        ))}
      </div>
      <div className="field-work-figures">
        {MARKS.slice(0, -1).map(({ state, title }) => (
          <span key={state}>
            {title} <b>{number(of[state])}</b>
          </span>
        ))}
      </div>
    </div>
  );
}
