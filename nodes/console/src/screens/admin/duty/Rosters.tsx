/** Who is notified at each level, by region and shift. */

import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link, Route, Switch, useLocation } from "wouter";
import { rpc, type Api } from "../../../api/client";
import { useRpc } from "../../../api/queries";
import { actor } from "../../../api/session";
import { t } from "../../../i18n";
import { announce } from "../../../ui/actions";
import { Field, Form, useDraft } from "../../../ui/forms";
import { Dialog, Empty, Panel, Tag } from "../../../ui/layout";
import { Loaded } from "../../../ui/Loaded";
import { PlacePicker } from "../../../ui/PlacePicker";
import { Table } from "../../../ui/Table";
import { asArray, asObject, describe, listed, type JsonObject, type Options, type Spec } from "../editor/spec";
import { useEdit, Versioned } from "../editor/Versioned";
import { areaFor, toScope, useRegionLabel } from "../places";
import { Week } from "./Week";
import { bandOptions, bandsOf, DAYS, levelLabel, LEVELS, useLinkage } from "./words";

type Roster = Api["Roster"];

const pathOf = (level: number | string, region: string): string =>
  `/admin/rosters/${level}/${encodeURIComponent(region || "all")}`;

function rosterSpec(bands: Options, people: string[]): Spec {
  const days: Spec = { type: "choices", label: t("星期", "Days"), options: DAYS, none: t("每天", "every day") };
  const when: Spec = {
    type: "choices",
    label: t("时段", "Times of day"),
    options: bands,
    none: t("全天", "all day"),
    help: t(
      "时段由全区的值班主管在“时限与联动”中设定。夜班算在开始的那一天。",
      "They are defined under Deadlines. A night belongs to the day on which it begins.",
    ),
  };
  const from: Spec = { type: "moment", label: t("请假开始", "Absent from") };
  const until: Spec = { type: "moment", label: t("请假结束", "Absent until") };
  const shift: Record<string, Spec> = {
    name: { type: "text", label: t("班次名称", "Name of the shift") },
    people: {
      type: "names",
      label: t("值班人", "People"),
      help: t("账号或姓名，用逗号分开，最多 16 人", "Up to 16 accounts or names, with commas"),
    },
    substitutes: {
      type: "names",
      label: t("替班人", "Substitutes"),
      help: t("有人请假时依次顶上", "They stand in for the absent, in this order"),
    },
    days,
    bands: when,
  };
  const person: Spec = { type: "choice", label: t("请假人", "Who is absent"), options: people.map((name) => [name, name]) };
  return {
    type: "group",
    label: "",
    fields: {
      shifts: {
        type: "list",
        label: t("班次", "Shifts"),
        add: t("添加班次", "Add a shift"),
        blank: { name: "", bands: [], days: [], people: [], substitutes: [] },
        summary: (it) =>
          [it.name, describe(days, it.days), describe(when, it.bands), listed(asArray(it.people))].filter(Boolean).join(" · "),
        item: { type: "group", label: "", fields: shift },
      },
      absences: {
        type: "list",
        label: t("请假", "Absences"),
        add: t("添加请假", "Add an absence"),
        blank: { person: "", from: null, until: null },
        summary: (it) => `${it.person} ${describe(from, it.from)} – ${describe(until, it.until)}`,
        item: { type: "group", label: "", fields: { person, from, until } },
      },
    },
  };
}

function Contact({ people }: { people: string[] }): ReactNode {
  const draft = useDraft("roster-contact", { key: "", phone: "", email: "" });
  async function save({ key, phone, email }: typeof draft.values): Promise<void> {
    const { warnings } = await rpc("People/SetIdentity", { key, phones: [phone], email: email || undefined });
    announce([t("已保存联系方式", "Saved"), ...warnings].join(" "));
  }
  return (
    <Panel title={t("短信和邮件发到哪里", "Where SMS and e-mail go")}>
      <Form draft={draft} variant="secondary" submit={t("保存联系方式", "Save the contact")} onSubmit={save}>
        <Field name="key" label={t("人员", "Person")} required options={people.map((name) => [name, name])} />
        <Field name="phone" label={t("手机号", "Mobile number")} type="tel" required />
        <Field name="email" label={t("邮箱", "E-mail")} type="email" help={t("留空则不变", "Empty keeps the present one")} />
      </Form>
    </Panel>
  );
}

function peopleOf(roster: JsonObject): string[] {
  const shifts = asArray(roster.shifts).map(asObject);
  return [...new Set(shifts.flatMap((shift) => [...asArray(shift.people), ...asArray(shift.substitutes)].map(String)))];
}

function RosterForm({
  level,
  region,
  roster,
  bands,
}: {
  level: number;
  region: string;
  roster?: Roster;
  bands: JsonObject[];
}): ReactNode {
  const regionLabel = useRegionLabel();
  const edit = useEdit(
    `roster.${level}.${region}`,
    roster?.json || JSON.stringify({ level, region, version: 0, shifts: [], absences: [] }),
  );
  if (roster && !roster.json)
    return <Empty title={t("您的账号不能查看这张值班表的人员", "Your account may not see who is on this roster")} />;
  return (
    <>
      <Week title={`${regionLabel(region)} · ${levelLabel(level)}`} roster={edit.edited} bands={bands} />
      <Versioned
        edit={edit}
        spec={rosterSpec(bandOptions(bands), peopleOf(edit.edited))}
        title={t("班次与请假", "Shifts and absences")}
        save={(json) => rpc("Alerts/SetRoster", { toml: json, actor: actor() })}
        aside={peopleOf(edit.saved).length > 0 && <Contact people={peopleOf(edit.saved)} />}
      />
    </>
  );
}

function NewRoster({ onClose }: { onClose: () => void }): ReactNode {
  const [, navigate] = useLocation();
  const draft = useDraft("new-roster", { level: "2", region: "" });
  function open({ level, region }: typeof draft.values): void {
    const scope = toScope(region) || areaFor("set_duty");
    if (scope.includes(",")) throw new Error(t("请选择一个街道或社区。", "Choose a street or a community."));
    navigate(pathOf(level, scope));
  }
  return (
    <Dialog title={t("新建值班表", "New roster")} onClose={onClose}>
      <Form draft={draft} submit={t("开始排班", "Go on to the shifts")} onSubmit={open}>
        <Field name="level" label={t("级别", "Level")} options={LEVELS.map(([level, title]) => [String(level), title])} />
        <PlacePicker label={t("负责区域", "Region")} value={draft.values.region} onChange={(code) => draft.set("region", code)} />
      </Form>
    </Dialog>
  );
}

function RosterList({ rosters }: { rosters: Roster[] }): ReactNode {
  const regionLabel = useRegionLabel();
  const [isAdding, setAdding] = useState(false);
  const onDuty = ({ on_duty, removed }: Roster): ReactNode => (
    <>
      {listed(on_duty.filter((name) => !removed.includes(name))) || <Tag tone="warning">{t("无人", "Nobody")}</Tag>}{" "}
      {removed.length > 0 && <Tag tone="danger">{t(`账号已删除：${listed(removed)}`, `Account removed: ${listed(removed)}`)}</Tag>}
    </>
  );
  const empty = (
    <Empty title={t("还没有值班表", "There are no rosters yet")}>
      {t("请先为指挥中心新建一张全区的三级值班表。", "Begin with one for the centre: level 3, whole district.")}
    </Empty>
  );
  return (
    <Panel
      title={t("值班表", "Rosters")}
      actions={<Button onClick={() => setAdding(true)}>{t("新建值班表", "New roster")}</Button>}
    >
      <p className="text-body-secondary">
        {t(
          "预警先找所在社区的值班表；无人值班时，依次找街道和全区的。",
          "An alert goes to its community's roster, or else to the street's, or else to the district's.",
        )}
      </p>
      <Table
        label={t("全部值班表", "All rosters")}
        rows={rosters.toSorted((a, b) => b.level - a.level)}
        empty={empty}
        columns={[
          {
            title: t("区域", "Region"),
            cell: (roster) => <Link to={pathOf(roster.level, roster.region)}>{regionLabel(roster.region)}</Link>,
          },
          { title: t("级别", "Level"), cell: (roster) => levelLabel(roster.level) },
          { title: t("现在值班", "On duty now"), cell: onDuty },
          { title: t("版本", "Version"), cell: (roster) => roster.version, numeric: true },
        ]}
      />
      {isAdding && <NewRoster onClose={() => setAdding(false)} />}
    </Panel>
  );
}

export function Rosters(): ReactNode {
  const [query, linkage] = [useRpc("Alerts/ListRosters", {}, { refetchInterval: 30_000 }), useLinkage()];
  function form(rosters: Roster[], level: number, region: string): ReactNode {
    const roster = rosters.find((each) => each.level === level && toScope(each.region) === toScope(region));
    return (
      <Loaded query={linkage}>
        {({ json }) => <RosterForm key={`${level}.${region}`} {...{ level, region, roster }} bands={bandsOf(JSON.parse(json))} />}
      </Loaded>
    );
  }
  return (
    <Loaded query={query}>
      {({ rosters }) => (
        <Switch>
          <Route path="/admin/rosters/:level/:region">
            {({ level, region }) => form(rosters, Number(level), region === "all" ? "" : region)}
          </Route>
          <Route>
            <RosterList rosters={rosters} />
          </Route>
        </Switch>
      )}
    </Loaded>
  );
}
