/** Reports that get an edition every day, week or month. */

import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link, useSearchParams } from "wouter";
import { rpc, type Api } from "../../api/client";
import { usePages, useRpc } from "../../api/queries";
import { labels, t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { dateTime } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { Dialog, Empty, Panel } from "../../ui/layout";
import { Loaded, More } from "../../ui/Loaded";
import { partsQuery, placeName } from "../../ui/places";
import { Table } from "../../ui/Table";
import { addressOf, reportAddress, type Values } from "./address";
import { Section } from "./Section";
import { describe, type Choices } from "./words";

type Schedule = Api["ReportSchedule"];

const RHYTHMS: Choices = [
  ["monthly", t("每月", "Every month")],
  ["daily", t("每天", "Every day")],
  ["mon", t("每周一", "Every Monday")],
  ["tue", t("每周二", "Every Tuesday")],
  ["wed", t("每周三", "Every Wednesday")],
  ["thu", t("每周四", "Every Thursday")],
  ["fri", t("每周五", "Every Friday")],
  ["sat", t("每周六", "Every Saturday")],
  ["sun", t("每周日", "Every Sunday")],
];
const rhythmLabel = labels(Object.fromEntries(RHYTHMS));

function inWords(schedule: string): string {
  const [rhythm = "", day, time] = schedule.split(" ");
  return `${rhythmLabel(rhythm)} ${time ? t(`${day} 日 ${time}`, `on day ${day}, ${time}`) : day}`;
}

const titleOf = (schedule: Schedule): string =>
  t(schedule.title_zh, schedule.title) || t("（报表已不存在）", "(the report no longer exists)");

export function ScheduleDialog({ id, parameters, onClose }: { id: string; parameters: Values; onClose: () => void }): ReactNode {
  const draft = useDraft(`schedule.${id}`, { rhythm: "monthly", day: "1", time: "07:00" });
  const kept = Object.entries(parameters).filter(([name]) => name !== "known_at" && name !== "offset");
  async function submit({ rhythm, day, time }: typeof draft.values, schedule_id: string): Promise<void> {
    const schedule = rhythm === "monthly" ? `monthly ${Number(day)} ${time}` : `${rhythm} ${time}`;
    await rpc("Reports/SetSchedule", { schedule_id, report_id: id, parameters: Object.fromEntries(kept), schedule });
    onClose();
  }
  return (
    <Dialog title={t("定时生成", "Schedule this report")} onClose={onClose}>
      <Form
        draft={draft}
        submit={t("保存", "Save")}
        onSubmit={submit}
        done={t("已保存，各期见“定时报表”", "Saved. Its editions are under Schedules.")}
      >
        <p className="m-0">
          {t(
            "按当前条件定期留存一期，以后随时可以查看和导出。",
            "An edition with the present parameters is kept each time, to read and export later.",
          )}
        </p>
        {kept.some(([, value]) => /^\d{4}-\d\d/.test(value)) && (
          <p className="alert alert-warning">
            {t(
              "当前条件含有固定日期，每期都会统计这个日期。清空日期，各期才会随时间更新。",
              "A date is fixed, so every edition covers it. Clear it to have editions move on.",
            )}
          </p>
        )}
        <Field name="rhythm" label={t("频率", "How often")} options={RHYTHMS} />
        {draft.values.rhythm === "monthly" && (
          <Field name="day" type="number" min={1} max={28} required label={t("日期（1 至 28 日）", "Day, 1 to 28")} />
        )}
        <Field name="time" type="time" required label={t("时间", "Time")} />
      </Form>
    </Dialog>
  );
}

function Editions({ schedule }: { schedule: Schedule }): ReactNode {
  const pages = usePages("Reports/ListEditions", { schedule_id: schedule.schedule_id }, { refetchInterval: 10_000 });
  const first = dateTime(schedule.next_us);
  return (
    <Panel title={t(`${titleOf(schedule)}的各期`, `Editions of ${titleOf(schedule)}`)}>
      <Loaded query={pages}>
        {(read) =>
          read[0]?.editions.length ? (
            <div className="reports-chips">
              {read
                .flatMap((page) => page.editions)
                .map(({ at_us, report_id, parameters }) => (
                  <Link key={at_us} to={reportAddress(report_id, parameters)}>
                    {dateTime(at_us)}
                  </Link>
                ))}
            </div>
          ) : (
            <Empty title={t("还没有生成", "No edition yet")}>
              {t(`第一期将在 ${first} 生成。`, `The first is due at ${first}.`)}
            </Empty>
          )
        }
      </Loaded>
      <More query={pages} />
    </Panel>
  );
}

function Region({ code }: { code: string }): ReactNode {
  const place = useQuery({ ...partsQuery(code), enabled: /^\d+$/.test(code) }).data?.path.at(-1);
  return code ? (place ? placeName(place) : code) : t("全部", "All");
}

/** The parameters besides the place, by their labels. */
function Settings({ schedule: { report_id, parameters, title } }: { schedule: Schedule }): ReactNode {
  const given = Object.entries(parameters).filter(([name]) => name !== "region");
  const form = useRpc("Reports/Describe", { report_id }, { enabled: given.length > 0 && title !== "", staleTime: 300_000 }).data;
  const settings = given.map(([name, value]) => {
    const parameter = form?.parameters.find((it) => it.name === name);
    const { label, choices } = parameter ? describe(report_id, parameter) : { label: name, choices: [] };
    return `${label}${t("：", ": ")}${choices.find(([code]) => code === value)?.[1] ?? value}`;
  });
  return settings.join(t("；", "; ")) || t("默认", "Default");
}

function column(title: string, cell: (schedule: Schedule) => ReactNode) {
  return { title, cell };
}

const COLUMNS = [
  column(t("报表", "Report"), (it) =>
    it.title ? <Link to={reportAddress(it.report_id, it.parameters)}>{titleOf(it)}</Link> : titleOf(it),
  ),
  column(t("地区", "Place"), (it) => <Region code={it.parameters.region ?? ""} />),
  column(t("条件", "Parameters"), (it) => <Settings schedule={it} />),
  column(t("频率", "When"), (it) => inWords(it.schedule)),
  column(t("下一期", "Next edition"), (it) => dateTime(it.next_us)),
  column(t("操作", "Actions"), ({ schedule_id, title }) => (
    <div className="actions">
      {title && (
        <Link className="btn btn-secondary btn-sm" to={addressOf("/reports/my/schedules", { editions: schedule_id })}>
          {t("查看各期", "Editions")}
        </Link>
      )}
      <ActionButton
        size="sm"
        variant="secondary"
        run={() => rpc("Reports/RemoveSchedule", { schedule_id })}
        done={t("已删除", "Removed")}
        confirm={t(
          "删除后不再生成，已有各期也不再列出。",
          "No more editions are made, and the earlier ones are no longer listed.",
        )}
      >
        {t("删除", "Remove")}
      </ActionButton>
    </div>
  )),
];

export function Schedules(): ReactNode {
  const list = useRpc("Reports/ListSchedules", {}, { refetchInterval: 60_000 });
  const wanted = useSearchParams()[0].get("editions");
  const open = list.data?.schedules.find((schedule) => schedule.schedule_id === wanted);
  const empty = (
    <Empty title={t("还没有定时报表", "Nothing is scheduled")}>
      <p>{t("打开一张报表，点“定时生成”。每个账号最多 20 个。", "Open a report and choose Schedule. An account may have 20.")}</p>
      <Link to="/reports" className="btn btn-primary">
        {t("查找报表", "Find a report")}
      </Link>
    </Empty>
  );
  return (
    <Section>
      <div className="panel">
        <Loaded query={list}>
          {({ schedules }) => (
            <Table
              label={t("定时报表", "Schedules")}
              columns={COLUMNS}
              rows={schedules}
              rowKey={(it) => it.schedule_id}
              empty={empty}
            />
          )}
        </Loaded>
      </div>
      {open && <Editions schedule={open} />}
    </Section>
  );
}
