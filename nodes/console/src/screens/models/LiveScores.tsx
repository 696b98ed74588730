/** The scores of a model as they are stored. The stream is open only while this is on the screen. */

import { useEffect, useRef, useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link } from "wouter";
import { ApiError, rpcStream, type Api } from "../../api/client";
import { connection } from "../../api/live";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { useStore } from "../../store";
import { HIDDEN, number, percent, timeWithSeconds } from "../../ui/format";
import { Empty, Panel, Tag } from "../../ui/layout";
import { Problem } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { precise } from "./versions";
import { bandLabel, bandTone, COVERAGE } from "./words";

const SHOWN_MAX = 50;
/** Thousands of scores can come in a second, so they are drawn in batches. */
const DRAW_MS = 500;
const RETRY_MS = 2000;
/** The stream says nothing when it opens. It counts as open once it has lasted this long. */
const OPEN_AFTER_MS = 1000;

type Score = Api["ScoreUpdate"];

function useScores(model: string, isPaused: boolean) {
  const isConnected = useStore(connection).state === "live";
  const seen = useRef({ position: { from_log_index: 0, from_seq: 0 }, scores: [] as Score[], count: 0 }).current;
  const [shown, setShown] = useState({ scores: seen.scores, count: 0 });
  const [isOpen, setOpen] = useState<boolean>();
  const [refusal, setRefusal] = useState<unknown>();
  useEffect(() => {
    if (!isConnected || isPaused) return;
    const abort = new AbortController();
    const draw = (): void => setShown((old) => (old.count === seen.count ? old : { scores: seen.scores, count: seen.count }));
    const drawing = setInterval(draw, DRAW_MS);
    // A position from the start, so that nothing is missed if the stream breaks before its first score.
    seen.position.from_log_index ||= connection.get().status?.applied_index ?? 0;
    async function follow(): Promise<void> {
      while (!abort.signal.aborted) {
        const opening = setTimeout(() => setOpen(true), OPEN_AFTER_MS);
        try {
          for await (const score of rpcStream("Scores/Watch", { model, explain: true, ...seen.position }, abort.signal)) {
            seen.position = { from_log_index: score.log_index, from_seq: score.seq + 1 };
            seen.scores = [score, ...seen.scores.slice(0, SHOWN_MAX - 1)];
            seen.count += 1;
          }
        } catch (error) {
          if (!(error instanceof ApiError && error.isTransient) && !abort.signal.aborted) return setRefusal(error);
        } finally {
          clearTimeout(opening);
          setOpen(false);
        }
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      }
    }
    void follow();
    return () => {
      abort.abort();
      clearInterval(drawing);
      draw();
    };
  }, [model, isConnected, isPaused, seen]);
  return { ...shown, isOpen, refusal };
}

function entity(score: Score): ReactNode {
  if (score.hidden.includes("entity")) return HIDDEN;
  return score.entity_kind === "resident" && can("see_people") ? (
    <Link to={`/people/${score.entity}`}>{score.entity}</Link>
  ) : (
    score.entity
  );
}

function reasons(score: Score): string {
  if (score.hidden.some((field) => field.startsWith("reasons"))) return HIDDEN;
  return score.reasons.map((reason) => t(reason.zh, reason.en) || reason.feature).join(t("；", "; ")) || "—";
}

export function LiveScores({ model }: { model: string }): ReactNode {
  const [isPaused, setPaused] = useState(false);
  const { scores, count, isOpen, refusal } = useScores(model, isPaused);
  const state = isPaused ? (
    <Tag tone="warning">{t("已暂停，继续后补齐", "Paused; it catches up afterwards")}</Tag>
  ) : isOpen === undefined ? (
    <Tag>{t("正在连接…", "Connecting…")}</Tag>
  ) : isOpen ? (
    <Tag tone="success">{t("正在接收", "Receiving")}</Tag>
  ) : (
    <Tag tone="danger">{t("已中断，恢复后补齐", "Interrupted; it catches up afterwards")}</Tag>
  );
  const actions = !refusal && (
    <>
      <span role="status">{state}</span>
      <Button size="sm" variant="secondary" onClick={() => setPaused(!isPaused)}>
        {isPaused ? t("继续", "Resume") : t("暂停", "Pause")}
      </Button>
    </>
  );
  const empty = (
    <Empty title={t("还没有新的评分", "No new score yet")}>
      {t("有新的设备数据或登记信息变化时，评分会出现在这里。", "Scores appear here when devices report or registers change.")}
    </Empty>
  );
  return (
    <Panel title={t("实时评分", "Live scores")} actions={actions}>
      {refusal ? (
        <Problem error={refusal} />
      ) : (
        <Table
          label={t("最新的评分", "The latest scores")}
          rows={scores}
          rowKey={(score) => `${score.log_index}-${score.seq}`}
          empty={empty}
          columns={[
            { title: t("时间", "Time"), cell: (score) => timeWithSeconds(score.scored_us) },
            { title: t("对象", "Entity"), cell: entity },
            { title: t("版本", "Version"), cell: (score) => score.version },
            {
              title: t("评分", "Score"),
              cell: (score) => (score.hidden.includes("score") ? HIDDEN : precise(score.score)),
              numeric: true,
            },
            { title: t("等级", "Band"), cell: ({ band }) => band && <Tag tone={bandTone(band)}>{bandLabel(band)}</Tag> },
            {
              title: COVERAGE,
              cell: (score) => (score.hidden.includes("coverage") ? HIDDEN : percent(score.coverage)),
              numeric: true,
            },
            { title: t("主要原因", "Main reasons"), cell: reasons },
          ]}
        />
      )}
      {count > 0 && !refusal && (
        <p className="form-text">
          {t(
            `已收到 ${number(count)} 条，显示最新的 ${scores.length} 条。`,
            `${number(count)} received; the latest ${scores.length} are shown.`,
          )}
        </p>
      )}
    </Panel>
  );
}
