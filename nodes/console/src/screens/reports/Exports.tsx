import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { rpcFile, type Api } from "../../api/client";
import { save } from "../../api/files";
import { nowUs } from "../../api/live";
import { session } from "../../api/session";
import { language, t } from "../../i18n";
import { ActionButton, announce } from "../../ui/actions";
import { date } from "../../ui/format";
import type { Values } from "./address";
import { ScheduleDialog } from "./Schedules";
import { splitTitle } from "./words";

const FORMATS = [
  ["xlsx", "Excel"],
  ["pdf", "PDF"],
  ["csv", "CSV"],
] as const;

/** A file has no place for a note on rows that are left out, so its name says it. */
async function download(
  request: { report_id: string; parameters: Values; format: string; family?: boolean },
  name: string,
): Promise<void> {
  const { blob, leftOut } = await rpcFile("Access/RenderReport", { ...request, language });
  const gap = leftOut ? t(`（另有 ${leftOut} 行未列出）`, ` (${leftOut} rows left out)`) : "";
  save(blob, `${name.replace(/: /g, " - ")} ${date(nowUs())}${gap}.${request.format}`);
  announce(t("已导出", "Exported") + gap);
}

export function Exports({ report, parameters }: { report: Api["ReportEntry"]; parameters: Values }): ReactNode {
  const [isScheduling, setScheduling] = useState(false);
  const small = { size: "sm", variant: "secondary" } as const;
  const [subject, variant] = splitTitle(report);
  const title = t(report.title_zh, report.title);
  return (
    <>
      {FORMATS.map(([format, name]) => (
        <ActionButton key={format} {...small} run={() => download({ report_id: report.id, parameters, format }, title)}>
          {t(`导出 ${name}`, `Export ${name}`)}
        </ActionButton>
      ))}
      {variant && (
        <ActionButton
          {...small}
          run={() => download({ report_id: report.family, parameters, format: "xlsx", family: true }, subject)}
        >
          {t("导出整套工作簿", "Export the family")}
        </ActionButton>
      )}
      {!session.isExhibition && (
        <Button {...small} onClick={() => setScheduling(true)}>
          {t("定时生成", "Schedule")}
        </Button>
      )}
      {isScheduling && <ScheduleDialog id={report.id} parameters={parameters} onClose={() => setScheduling(false)} />}
    </>
  );
}
