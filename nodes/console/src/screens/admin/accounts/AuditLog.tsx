import type { ReactNode } from "react";
import { Link, useSearchParams } from "wouter";
import type { Api } from "../../../api/client";
import { usePages } from "../../../api/queries";
import { can } from "../../../api/session";
import { labels, t } from "../../../i18n";
import { date, number, timeWithSeconds } from "../../../ui/format";
import { Field, Form, useDraft } from "../../../ui/forms";
import { Empty, Panel, Tag } from "../../../ui/layout";
import { Loaded, More } from "../../../ui/Loaded";
import { Table } from "../../../ui/Table";
import { PersonPicker } from "../../people/PersonPicker";
import { listed } from "../editor/spec";
import { areaFor, useRegionLabel } from "../places";
import { addDays, fromInput } from "../time";
import { useAuditDetails } from "./AuditDetails";
import { useRoles } from "./Waiting";
import { actionLabel, roleLabel } from "./words";

type Entry = Api["AccessEntry"];

const NO_FILTER = { resident: "", name: "", from: "", until: "", exact: "" };
const GRAVE = ["refused", "fail", "break_glass", "reset"];
const originLabel = labels({ "data folder": t("服务器数据目录", "data folder") });

function Entries({ filter }: { filter: typeof NO_FILTER }): ReactNode {
  const request = {
    resident_key: filter.resident,
    name: filter.name,
    since_us: fromInput(filter.from),
    until_us: fromInput(filter.until) && fromInput(addDays(filter.until, 1)),
    exact: filter.exact !== "",
  };
  const query = usePages("Access/ReadAccessLog", request);
  const [directory, regionLabel] = [useRoles().data, useRegionLabel()];
  const entries = query.data?.flatMap((page) => page.entries) ?? [];
  const details = useAuditDetails(entries, directory);
  const who = ({ name, role }: Entry): ReactNode => (
    <>
      {name && <Link to={`/admin/audit?${new URLSearchParams({ ...filter, name })}`}>{name}</Link>}{" "}
      <span className="text-body-secondary">
        {role === "exhibition mode"
          ? t("展示模式", role)
          : directory && listed(role.split(/[, ]+/).map((each) => roleLabel(directory, each)))}
      </span>
    </>
  );
  const seen = ({ people, region, possibly }: Entry): ReactNode => (
    <>
      {listed(
        [
          people > 0 && t(`${number(people)} 人`, `people: ${number(people)}`),
          ...(region ? region.split(",").map(regionLabel) : []),
        ].filter(Boolean),
      )}{" "}
      {possibly && <Tag>{t("可能涉及", "Possibly")}</Tag>}
    </>
  );
  const action = (entry: Entry): ReactNode =>
    GRAVE.includes(entry.action) ? <Tag tone="danger">{actionLabel(entry.action)}</Tag> : actionLabel(entry.action);
  const cutoff = query.data?.[0]?.deleted_before_us ?? 0;
  const empty = (
    <Empty title={t("没有符合条件的记录", "No entry matches")}>
      {t("请核对编号和账号，或放宽日期。", "Check the key and the account, or widen the period.")}
    </Empty>
  );
  return (
    <Panel
      title={
        filter.resident ? t(`谁看过 ${filter.resident}`, `Who saw ${filter.resident}`) : t("最新的记录", "The latest entries")
      }
    >
      {cutoff > 0 && (
        <Tag tone="warning">
          {t(`${date(cutoff)} 之前的记录已按保存期限删除`, `Retention has deleted entries from before ${date(cutoff)}`)}
        </Tag>
      )}
      <Loaded query={query}>
        {() => (
          <Table
            label={t("访问记录", "Audit log")}
            rows={entries}
            rowKey={(entry) => entry.seq}
            empty={empty}
            columns={[
              {
                title: t("时间", "Time"),
                cell: ({ at_us }) => (
                  <span className="text-nowrap">
                    {date(at_us)} {timeWithSeconds(at_us)}
                  </span>
                ),
              },
              { title: t("操作人", "Who"), cell: who },
              { title: t("操作", "What"), cell: action },
              { title: t("涉及", "Concerned"), cell: seen },
              { title: t("详情", "Details"), cell: details },
              { title: t("来源", "From"), cell: (entry) => originLabel(entry.came_from) },
            ]}
          />
        )}
      </Loaded>
      <More query={query} />
    </Panel>
  );
}

export function AuditLog(): ReactNode {
  const [search, setSearch] = useSearchParams();
  const filter = { ...NO_FILTER, ...Object.fromEntries(search) };
  const draft = useDraft(`audit?${search}`, filter);
  function find(values: typeof filter): void {
    // The node answers for any key, so a name would seem to have been seen by nobody.
    if (/\p{Script=Han}|^\s*\d{17}[\dX]\s*$/iu.test(values.resident)) {
      throw new Error(
        t(
          "请填写居民编号，不能用姓名或身份证号。编号见居民画像，可向社区工作者索取。",
          "Give the resident's key, not a name or citizen number. A caseworker finds it in the portrait.",
        ),
      );
    }
    setSearch(
      Object.entries(values)
        .map(([key, value]) => [key, value.trim()])
        .filter(([, value]) => value),
    );
  }
  const needsResident = areaFor("audit") !== "all" && !filter.resident;
  return (
    <>
      <div className="panel stack">
        {can("see_people") && (
          <PersonPicker
            label={t("查找居民", "Find a resident")}
            onPick={(person) => find({ ...draft.values, resident: person.resident_key })}
          />
        )}
        <Form inline draft={draft} submit={t("查询", "Search")} onSubmit={find}>
          <Field name="resident" label={t("居民编号（谁看过此人）", "Resident's key (who saw them)")} />
          <Field name="name" label={t("账号（此人做过什么）", "Account (what it did)")} />
          <Field name="from" label={t("开始日期", "First day")} type="date" />
          <Field name="until" label={t("结束日期", "Last day")} type="date" />
          {draft.values.resident && (
            <Field name="exact" type="checkbox" className="mb-2" label={t("只看确定涉及的", "Only certain ones")} />
          )}
        </Form>
      </div>
      {needsResident ? (
        <Empty title={t("请先填写居民编号", "Give a resident's key first")}>
          {t("您可以查询本辖区居民的访问记录。", "You audit the residents of your regions.")}
        </Empty>
      ) : (
        <Entries filter={filter} />
      )}
    </>
  );
}
