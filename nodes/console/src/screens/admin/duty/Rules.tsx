/** The alert rules: the form, a trial on recorded events, and earlier versions. */

import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { rpc, type Api } from "../../../api/client";
import { askFirst } from "../../../api/protection";
import { useRpc } from "../../../api/queries";
import { actor, staffName } from "../../../api/session";
import { t } from "../../../i18n";
import { ActionButton } from "../../../ui/actions";
import { dateTime, number } from "../../../ui/format";
import { Field } from "../../../ui/forms";
import { Dialog, Empty, Panel, Tag } from "../../../ui/layout";
import { Loaded } from "../../../ui/Loaded";
import { Table } from "../../../ui/Table";
import { kindLabel } from "../../desk/words";
import { FalseCasesLink } from "../../reports/FalseCasesLink";
import { changes, type JsonObject, type Spec } from "../editor/spec";
import { Changes, useEdit, Versioned, type Edit } from "../editor/Versioned";
import { ruleSpec } from "./ruleSpec";

function Trial({ trial, onClose }: { trial: Api["RulesTrial"]; onClose: () => void }): ReactNode {
  const [from, until] = [trial.from_us, trial.until_us].map(dateTime);
  const difference = ({ in_force, tried }: Api["TrialCount"]): string =>
    `${tried > in_force ? "+" : ""}${number(tried - in_force)}`;
  return (
    <Dialog title={t("试算结果", "Result of the trial")} onClose={onClose}>
      <p>
        {t(
          `用 ${from} 至 ${until} 的设备数据试算。没有产生真的预警。`,
          `On the events from ${from} to ${until}. No real alert was raised.`,
        )}
      </p>
      <Table
        label={t("各类预警的数量", "Alerts by kind")}
        rows={trial.kinds}
        empty={<Empty title={t("两套规则都不会产生预警", "Neither set raises an alert")} />}
        columns={[
          { title: t("预警类型", "Kind"), cell: (count) => kindLabel(count.kind) },
          { title: t("现行规则", "In force"), cell: (count) => number(count.in_force), numeric: true },
          { title: t("修改后", "Changed"), cell: (count) => number(count.tried), numeric: true },
          { title: t("增减", "Difference"), cell: (count) => <strong>{difference(count)}</strong>, numeric: true },
        ]}
      />
    </Dialog>
  );
}

function History({ edit, spec }: { edit: Edit; spec: Spec }): ReactNode {
  const query = useRpc("Rules/History", {});
  const [open, setOpen] = useState<number>();
  const parse = (set: Api["RuleSet"]): JsonObject => JSON.parse(set.text) as JsonObject;
  function detail(set: Api["RuleSet"], before?: Api["RuleSet"]): ReactNode {
    function restore(): void {
      edit.set({ ...parse(set), version: edit.saved.version });
      setOpen(undefined);
    }
    return (
      <Dialog title={t(`版本 ${set.version}`, `Version ${set.version}`)} onClose={() => setOpen(undefined)}>
        <p>
          {dateTime(set.at_us)} {staffName(set.actor)} {set.note}
        </p>
        <h3>{t("与上一版本相比", "Compared with the version before it")}</h3>
        {before ? (
          <Changes lines={changes(spec, parse(before), parse(set))} />
        ) : (
          <p>{t("没有保留更早的版本。", "No earlier version is kept.")}</p>
        )}
        <Button variant="secondary" className="mt-3" onClick={restore}>
          {t("把表单换成此版本", "Replace the form with this version")}
        </Button>
      </Dialog>
    );
  }
  return (
    <Panel title={t("最近 50 个版本", "The last 50 versions")}>
      <Loaded query={query}>
        {({ sets }) =>
          sets.length === 0 ? (
            <Empty title={t("正在使用系统自带的规则", "The built-in rules are in force")} />
          ) : (
            <ul className="list-unstyled m-0 stack gap-2">
              {sets.map((set, at) => (
                <li key={set.version} className="text-break">
                  <Button size="sm" variant="link" className="ps-0" onClick={() => setOpen(set.version)}>
                    {t("版本", "Version")} {set.version}
                  </Button>
                  {at === 0 && <Tag tone="success">{t("现行", "In force")}</Tag>} {set.note}
                  <div className="form-text m-0">
                    {dateTime(set.at_us)} {staffName(set.actor)}
                  </div>
                  {open === set.version && detail(set, sets[at + 1])}
                </li>
              ))}
            </ul>
          )
        }
      </Loaded>
    </Panel>
  );
}

function RulesForm({ set, kinds }: { set: Api["RuleSet"]; kinds: Api["EventKind"][] }): ReactNode {
  const edit = useEdit("rules", set.text);
  const [trial, setTrial] = useState<Api["RulesTrial"]>();
  const devices = useRpc("Feeds/ListCodes", { columns: ["device.kind"] }, { staleTime: Infinity }).data?.columns[0]?.codes ?? [];
  const spec = ruleSpec(
    new Map(kinds.map((kind) => [kind.name, kind.unit])),
    devices.map((it) => [it.code, t(it.title_zh, it.title)]),
  );
  return (
    <>
      <Versioned
        edit={edit}
        spec={spec}
        title={t(`预警规则（版本 ${set.version}）`, `Alert rules (version ${set.version})`)}
        save={(text, note) => askFirst("Rules/Push", { text, note, actor: actor() })}
        aside={<History edit={edit} spec={spec} />}
      >
        <div>
          <ActionButton
            size="sm"
            variant="secondary"
            run={async () => setTrial(await rpc("Rules/Try", { text: edit.next, hours: 24 }))}
          >
            {t("用最近 24 小时的数据试算", "Try on the last 24 hours")}
          </ActionButton>
          <FalseCasesLink />
        </div>
        <Field name="note" label={t("修改说明", "Why it changes")} required maxLength={500} />
      </Versioned>
      {trial && <Trial trial={trial} onClose={() => setTrial(undefined)} />}
    </>
  );
}

export function Rules(): ReactNode {
  const [set, kinds] = [useRpc("Rules/Get", {}), useRpc("Kinds/List", {})];
  return (
    <Loaded query={set}>
      {(read) => <Loaded query={kinds}>{(list) => <RulesForm set={read} kinds={list.kinds} />}</Loaded>}
    </Loaded>
  );
}
