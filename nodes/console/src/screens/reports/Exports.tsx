import { useQuery } from "@tanstack/react-query";
import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { rpcFile, type Api } from "../../api/client";
import { save } from "../../api/files";
import { nowUs } from "../../api/live";
import { session } from "../../api/session";
import { language, t } from "../../i18n";
import { ActionButton, announce } from "../../ui/actions";
import { date } from "../../ui/format";
import { partsQuery, placeName } from "../../ui/places";
import type { Values } from "./address";
import { ScheduleDialog } from "./Schedules";
import { splitTitle } from "./words";

const FORMATS = [
  ["xlsx", "Excel"],
  ["pdf", "PDF"],
  ["csv", "CSV"],
] as const;
/** Of a parameter in a file's name. */
const VALUE_CHARS_MAX = 20;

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
  const { region = "", ...others } = parameters;
  const place = useQuery({ ...partsQuery(region), enabled: /^\d+$/.test(region) }).data?.path.at(-1);
  const values = Object.values(others).map((value) => value.slice(0, VALUE_CHARS_MAX).replace(/[^\p{L}\p{N}.-]/gu, "_"));
  const scope = [region && (place ? placeName(place) : region), ...values].filter(Boolean).join(" ");
  const scoped = (name: string): string => (scope ? `${name} (${scope})` : name);
  const title = scoped(t(report.title_zh, report.title));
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
          run={() => download({ report_id: report.family, parameters, format: "xlsx", family: true }, scoped(subject))}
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
