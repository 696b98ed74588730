/** All tasks that are open or closed. */

import { useSyncExternalStore, type ReactNode } from "react";
import { Link, useSearchParams } from "wouter";
import type { Api } from "../../api/client";
import { usePages, useRpc } from "../../api/queries";
import { actor, staffName } from "../../api/session";
import { t } from "../../i18n";
import { useStore } from "../../store";
import { date, number } from "../../ui/format";
import { Empty, Panel, Tag } from "../../ui/layout";
import { Loaded, More } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { BeatButton } from "../field/BeatButton";
import { beat } from "../field/day";
import { titleOf } from "../people/codes";
import { addressText } from "../people/describe";
import { DueTag } from "./Today";
import { isOverdue, outcomeLabel, ownerLabel, taskPath, whoText, whyText } from "./words";
import "../field/field.css";

const placeText = ({ person }: Api["Task"]): string => addressText(person?.home && { ...person.home, street: "" });

const narrow = matchMedia("(width < 48rem)");

function onResize(changed: () => void): () => void {
  narrow.addEventListener("change", changed);
  return () => narrow.removeEventListener("change", changed);
}

function TaskRows({ tasks }: { tasks: Api["Task"][] }): ReactNode {
  return (
    <ul className="field-work-list">
      {tasks.map((task) => (
        <li key={task.task_id}>
          <Link to={taskPath(task.task_id)} className="field-work-row">
            <span className="heading">
              <strong>{titleOf(task)}</strong>
              {task.state === "closed" ? <Tag>{outcomeLabel(task.outcome)}</Tag> : <DueTag due={task.due} />}
            </span>
            <span><b>{whoText(task)}</b> {placeText(task)}</span>
            <span className="form-text m-0">{whyText(task)}</span>
          </Link>
        </li>
      ))}
    </ul>
  );
}

export function AllTasks({ list }: { list: "open" | "closed" }): ReactNode {
  const [chosen, [search]] = [useStore(beat()), useSearchParams()];
  const { region, grid_id } = search.has("region") ? { region: search.get("region") ?? "", grid_id: "" } : chosen;
  const isNarrow = useSyncExternalStore(onResize, () => narrow.matches);
  const role = search.get("role") ?? "";
  const pages = usePages("Tasks/List", { list, region, grid_id, role, actor: actor() });
  const [isOpen, first] = [list === "open", pages.data?.[0]];
  const title = isOpen ? t("待办任务", "Open tasks") : t("已办任务", "Closed tasks");
  const actions = (
    <>
      <Link to={`/tasks/${list}${role ? "" : "?role=all"}`}>{role ? t("只看本角色的", "Only my role's") : t("查看所有角色的", "Those of all roles")}</Link>
      <BeatButton />
    </>
  );
  const due = (task: Api["Task"]): ReactNode => (
    <span className="text-nowrap">{task.due} {isOverdue(task) && <Tag tone="danger">{t("已逾期", "Overdue")}</Tag>}</span>
  );
  return (
    <Panel title={first ? `${title} · ${number(first.tasks.length + first.left_out)}` : title} actions={actions}>
      <Loaded query={pages}>
        {(all) => isNarrow && all[0]?.tasks.length ? <TaskRows tasks={all.flatMap((page) => page.tasks)} /> : (
          <Table
            label={title}
            rows={all.flatMap((page) => page.tasks)}
            rowKey={(task) => task.task_id}
            empty={<Empty title={t("这里没有任务", "No task is in this list")} />}
            columns={[
              { title: t("任务", "Task"), cell: (task) => <Link to={taskPath(task.task_id)} className="text-nowrap">{titleOf(task)}</Link> },
              { title: t("对象", "Who"), cell: (task) => <span className="text-nowrap">{whoText(task)}</span> },
              { title: t("住址", "Address"), cell: (task) => <div className="data-text">{placeText(task)}</div> },
              { title: t("原因", "Why"), cell: (task) => <div className="data-text">{whyText(task)}</div> },
              { title: t("承办", "Owner"), cell: (task) => <span className="text-nowrap">{staffName(task.closed_by || task.assignee) || ownerLabel(task.role)}</span> },
              isOpen ? { title: t("期限", "Due"), cell: due } : { title: t("办结日期", "Closed on"), cell: (task) => date(task.closed_us) },
              !isOpen && { title: t("结果", "Outcome"), cell: (task) => outcomeLabel(task.outcome) },
            ]}
          />
        )}
      </Loaded>
      <More query={pages} />
    </Panel>
  );
}

/** The open tasks about one resident, device or organisation. */
export function TasksAbout({ about }: { about: string }): ReactNode {
  const query = useRpc("Tasks/List", { list: "open", role: "all", about });
  return <Loaded query={query}>{({ tasks }) => tasks.length > 0 && <TaskRows tasks={tasks} />}</Loaded>;
}
