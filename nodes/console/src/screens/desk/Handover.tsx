/** Passing a note and the open cases to the next shift. */

import { useState, type ReactNode } from "react";
import { Link } from "wouter";
import { rpc, type Api } from "../../api/client";
import { nowUs } from "../../api/live";
import { usePages } from "../../api/queries";
import { actor, can, staffName } from "../../api/session";
import { t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { dateTime, HIDDEN, number } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { useId } from "../../ui/id";
import { Empty, Panel, Tag } from "../../ui/layout";
import { Loaded, More } from "../../ui/Loaded";
import { joined } from "../people/describe";
import { useActOnMany } from "./act";
import { casePath, isOpen, peopleText, placeText, type Case } from "./facts";
import { byUrgency, isAssignedToMe, isMine } from "./order";
import { ResultTable } from "./ResultTable";
import { Outsider } from "./StepForm";
import { kindLabel, workLabel } from "./words";

type Cases = ReadonlyMap<string, Case>;

export const useHandovers = () => usePages("Alerts/ListHandovers", {}, { refetchInterval: 30_000 });

export function awaitsMe({ accepted_us, from, to }: Api["Handover"]): boolean {
  return can("work_on_cases") && !accepted_us && from !== actor() && (to === "" || to === actor());
}

function HandOverForm({ cases }: { cases: Cases }): ReactNode {
  const draft = useDraft("handover", { to: "", which: "mine", note: "" });
  const open = [...cases.values()].filter(isOpen).sort(byUrgency(nowUs()));
  const mine = open.filter(isMine);
  const list = useId();
  const earlier = useHandovers().data?.flatMap((page) => page.handovers) ?? [];
  const colleagues = new Set(earlier.flatMap(({ from, accepted_by }) => [from, accepted_by]).filter((it) => it && it !== actor()));
  function send({ to, which, note }: typeof draft.values, id: string): Promise<unknown> {
    const alert_ids = (which === "mine" ? mine : open).map((alert) => alert.alert_id);
    return rpc("Alerts/HandOver", { handover_id: id, to: to.trim(), note, alert_ids, actor: actor() });
  }
  return (
    <Form
      draft={draft}
      submit={t("提交交班", "Hand over")}
      done={t("已交班，等待对方接班", "Handed over, to be accepted")}
      onSubmit={send}
    >
      <Field
        name="to"
        list={list}
        label={t("接班人账号或姓名", "Next person's account or name")}
        help={t("留空则任何同事都可接班。", "If empty, any colleague may accept.")}
      />
      <datalist id={list}>
        {[...colleagues].map((name) => (
          <option key={name} value={name}>{staffName(name)}</option>
        ))}
      </datalist>
      <Field
        name="which"
        label={t("交接的预警", "Cases")}
        help={t("对方接班后，由我承办的预警转给对方。最多 1,000 条。", "Once accepted, your cases pass to them. At most 1,000.")}
        options={[
          ["mine", t(`由我承办或派人的（${number(mine.length)} 条）`, `Assigned to me, or sent by me (${number(mine.length)})`)],
          ["all", t(`全部未办结的（${number(open.length)} 条）`, `All open ones (${number(open.length)})`)],
        ]}
      />
      <Field name="note" label={t("交班说明", "Handover note")} rows={4} required maxLength={1300} />
    </Form>
  );
}

/** For somebody without an account, such as a grid worker, who cannot accept a handover. */
function ReassignMine({ cases }: { cases: Cases }): ReactNode {
  const draft = useDraft("reassign-mine", { assignee: "", outsider: "" });
  const [results, run] = useActOnMany();
  const [sent, setSent] = useState<Case[]>([]);
  const mine = [...cases.values()].filter(isAssignedToMe).sort(byUrgency(nowUs()));
  async function reassign({ assignee, outsider }: typeof draft.values): Promise<void> {
    if (mine.length === 0) throw new Error(t("没有由您承办的预警。", "No case is assigned to you."));
    setSent([...sent.filter((alert) => !mine.some((each) => each.alert_id === alert.alert_id)), ...mine]);
    await run(mine, { action: "reassign", assignee: assignee.trim(), only_known: !outsider, note: t("交接班", "shift handover") });
  }
  return (
    <div className="stack">
      <Form
        inline
        keep
        variant="secondary"
        draft={draft}
        submit={t(`全部转派（${number(mine.length)} 条）`, `Reassign all (${number(mine.length)})`)}
        onSubmit={reassign}
      >
        <Field
          name="assignee"
          label={t("转给谁（立即生效，对方会收到通知）", "To whom (at once; they are notified)")}
          required
          maxLength={128}
        />
        <Outsider />
      </Form>
      {sent.length > 0 && <ResultTable cases={sent.map((alert) => cases.get(alert.alert_id) ?? alert)} results={results} />}
    </div>
  );
}

function Entry({ handover, cases }: { handover: Api["Handover"]; cases: Cases }): ReactNode {
  const { handover_id, from, to, accepted_by, accepted_us, alert_ids } = handover;
  const [isUnfolded, setUnfolded] = useState(false);
  const open = alert_ids.flatMap((id) => cases.get(id) ?? []).filter(isOpen).sort(byUrgency(nowUs()));
  const [all, still] = [number(alert_ids.length), number(handover.still_open)];
  return (
    <li className="list-group-item px-0">
      <div className="heading">
        <span>
          <strong>
            {staffName(from)} → {staffName(accepted_by || to) || t("下一班", "next shift")}
          </strong>{" "}
          {dateTime(handover.at_us)}
        </span>
        {awaitsMe(handover) ? (
          <ActionButton
            size="sm"
            done={t("已接班", "Accepted")}
            run={() => rpc("Alerts/AcceptHandover", { handover_id, actor: actor() })}
          >
            {t("确认接班", "Accept")}
          </ActionButton>
        ) : (
          <Tag tone={accepted_us ? "success" : "warning"}>
            {accepted_us ? `${t("已接班", "Accepted")} ${dateTime(accepted_us)}` : t("待接班", "Not yet accepted")}
          </Tag>
        )}
      </div>
      <p className="desk-written">{handover.hidden.includes("note") ? HIDDEN : handover.note}</p>
      {!accepted_us && from === actor() && (
        <p className="form-text my-1">
          {t(
            "对方接班前，预警仍由您承办。交班不能撤回；交错了人，请重新交班。",
            "The cases stay yours until it is accepted. It cannot be withdrawn: if it names the wrong person, hand over again.",
          )}
        </p>
      )}
      <details onToggle={(event) => setUnfolded(event.currentTarget.open)}>
        <summary className="py-1">{t(`${all} 条预警，其中 ${still} 条未办结`, `${all} cases, ${still} still open`)}</summary>
        {isUnfolded &&
          open.map((alert) => (
            <Link key={alert.alert_id} className="d-block py-1" to={casePath(alert.alert_id)}>
              {joined(kindLabel(alert.kind), peopleText(alert), placeText(alert), workLabel(alert.work))}
            </Link>
          ))}
      </details>
    </li>
  );
}

export function Handover({ cases }: { cases: Cases }): ReactNode {
  const handovers = useHandovers();
  function list(all: Api["Handover"][]): ReactNode {
    if (all.length === 0)
      return (
        <Empty title={t("还没有交接记录", "No handover yet")}>
          {t("下班前填写交班说明。", "Write one before your shift ends.")}
        </Empty>
      );
    return (
      <ul className="list-group list-group-flush">
        {all.map((each) => (
          <Entry key={each.handover_id} handover={each} cases={cases} />
        ))}
      </ul>
    );
  }
  return (
    <div className="columns">
      <Panel title={t("交接记录", "Handovers")}>
        <Loaded query={handovers}>{(pages) => list(pages.flatMap((page) => page.handovers))}</Loaded>
        <More query={handovers} />
      </Panel>
      {can("work_on_cases") && (
        <div className="stack">
          <Panel title={t("我要交班", "End my shift")}>
            <HandOverForm cases={cases} />
          </Panel>
          <Panel title={t("转派我的全部预警", "Reassign all my cases")}>
            <ReassignMine cases={cases} />
          </Panel>
        </div>
      )}
    </div>
  );
}
