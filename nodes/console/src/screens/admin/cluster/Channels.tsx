/** How notices reach people, and those that have not yet. */

import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link } from "wouter";
import { rpc, type Api } from "../../../api/client";
import { askFirst } from "../../../api/protection";
import { usePages, useRpc } from "../../../api/queries";
import { actor, can, staffName } from "../../../api/session";
import { labels, t } from "../../../i18n";
import { ActionButton } from "../../../ui/actions";
import { dateTime, number, timeWithSeconds } from "../../../ui/format";
import { Field, Form, useDraft } from "../../../ui/forms";
import { Dialog, Empty, Facts, Panel, Tag } from "../../../ui/layout";
import { Loaded, More } from "../../../ui/Loaded";
import { Table } from "../../../ui/Table";
import { levelLabel } from "../duty/words";
import { listed } from "../editor/spec";
import { useRegionLabel } from "../places";
import { NewChannel } from "./NewChannel";

type Channel = Api["NoticeChannel"];

const POLLING = { refetchInterval: 5000 };

const kindLabel = labels({
  webhook: t("对接系统", "Webhook"),
  robot: t("群机器人", "Chat robot"),
  sms: t("短信", "SMS"),
  email: t("邮件", "E-mail"),
  call: t("自动电话", "Automatic calls"),
  mqtt: t("设备消息", "Messages to devices"),
});
const roleLabel = labels({
  centre: t("指挥中心", "centre"),
  grid_worker: t("网格员", "grid workers"),
  volunteer: t("志愿者", "volunteers"),
  fallback: t("兜底接收人", "fallback"),
  resident: t("本人", "residents"),
  child: t("子女", "children"),
  spouse: t("配偶", "spouses"),
  neighbour: t("邻居", "neighbours"),
});
const occasionLabel = labels({
  raised: t("触发", "Raised"),
  escalated: t("升级", "Escalated"),
  reminder: t("催办", "Reminder"),
  dispatched: t("派人", "Dispatched"),
  reassigned: t("转派", "Reassigned"),
  informed: t("抄报", "For information"),
  reopened: t("重开", "Reopened"),
  closed: t("办结", "Closed"),
  repeated: t("再次报警", "New alarm"),
  check_in: t("平安确认", "Check-in"),
});

function Test({ channel: { name, kind }, onClose }: { channel: Channel; onClose: () => void }): ReactNode {
  const draft = useDraft(`channel.${name}`, { to: "" });
  async function send({ to }: { to: string }): Promise<void> {
    const { delivered, error } = await rpc("Cluster/TestChannel", { name, to });
    if (!delivered) throw new Error(`${t("没有送达：", "Not delivered: ")}${error}`);
    onClose();
  }
  return (
    <Dialog title={t(`测试 ${name}`, `Test ${name}`)} onClose={onClose}>
      <Form
        draft={draft}
        submit={t("发送测试通知", "Send a test notice")}
        done={t("对方系统已接收测试通知", "The test notice was accepted")}
        onSubmit={send}
      >
        <p className="m-0">
          {t(
            "会真的发出一条注明是测试的通知，不涉及任何居民。",
            "This really sends one notice. It says that it is a test, and concerns no resident.",
          )}
        </p>
        {kind === "mqtt" && <Field name="to" label={t("设备编号", "Device")} required />}
        {(kind === "sms" || kind === "call") && <Field name="to" type="tel" label={t("手机号", "Mobile number")} required />}
        {kind === "email" && <Field name="to" type="email" label={t("邮箱", "E-mail address")} required />}
      </Form>
    </Dialog>
  );
}

function Held(): ReactNode {
  const hold = useRpc("Cluster/GetNoticesHold", { count: true });
  const release = (only_new: boolean) => () => rpc("Cluster/ReleaseNotices", { actor: actor(), only_new });
  const done = t("通知已恢复发送", "Notices go out again");
  return (
    <div className="alert alert-danger">
      <p>
        <strong>
          {hold.data?.sends_new
            ? t("集群是从备份恢复的，恢复前的通知暂停发送。新的预警照常通知。", "The restored notices are held back. New alarms notify as usual.")
            : t("集群是从备份恢复的，通知暂停发送，没有人会收到预警。", "Since its restore, the cluster holds notices back: nobody is told of an alarm.")}
        </strong>
      </p>
      {!can("operate") ? (
        t("请系统管理员恢复发送。", "Ask the operator to release them.")
      ) : (
        <Loaded query={hold}>
          {({ sending, people }) => (
            <div className="actions">
              <ActionButton
                run={release(false)}
                done={done}
                confirm={t(
                  `将向 ${people} 人补发 ${sending} 条通知。演练时请勿恢复。`,
                  `${sending} notices go to ${people} people. Do not do this in a drill.`,
                )}
              >
                {t("恢复并补发", "Release all")}
              </ActionButton>
              <ActionButton
                variant="secondary"
                run={release(true)}
                done={done}
                confirm={t("积压的通知不再发送。演练时请勿恢复。", "What waits is never sent. Do not do this in a drill.")}
              >
                {t("只发今后的", "Release only new ones")}
              </ActionButton>
            </div>
          )}
        </Loaded>
      )}
    </div>
  );
}

function state({ error, sent, failed }: Channel): ReactNode {
  if (error)
    return (
      <>
        <Tag tone="danger">{t("发送失败", "Failing")}</Tag> <span className="text-break">{error}</span>
      </>
    );
  if (sent > 0) return <Tag tone="success">{t("发送过", "Has delivered")}</Tag>;
  return failed > 0 ? <Tag tone="danger">{t("从未成功", "Never delivered")}</Tag> : <Tag>{t("尚未用过", "Not used yet")}</Tag>;
}

function ChannelList({ list }: { list: Api["ListChannelsResponse"] }): ReactNode {
  const [tested, setTested] = useState<Channel>();
  const regionLabel = useRegionLabel();
  const takes = ({ kind, roles, regions, reveals }: Channel): ReactNode => (
    <>
      {listed([...roles.map(roleLabel), ...regions.map(regionLabel)]) ||
        (kind === "call" || kind === "mqtt" ? occasionLabel("check_in") : t("全部通知", "All notices"))}{" "}
      {reveals && <Tag tone="warning">{t("含姓名和电话", "With names and numbers")}</Tag>}
    </>
  );
  const empty = (
    <p className="alert alert-danger">
      <strong>{t("没有任何通知渠道，预警只显示在值班台上。", "There is no channel, so alarms show only at the desk.")}</strong>{" "}
      {t(
        "请系统管理员在此添加短信、群机器人或邮件。",
        "The operator adds SMS, a chat robot or e-mail here.",
      )}
    </p>
  );
  return (
    <>
      {list.notices_go === "held" && <Held />}
      <Table
        label={t("通知渠道", "Notice channels")}
        rows={list.channels}
        empty={empty}
        columns={[
          {
            title: t("渠道", "Channel"),
            cell: (channel) => (
              <>
                <strong>{channel.name}</strong> {kindLabel(channel.kind)}
              </>
            ),
          },
          { title: t("发给", "Takes"), cell: takes },
          { title: t("状态", "State"), cell: state },
          { title: t("成功", "Sent"), cell: (channel) => number(channel.sent), numeric: true },
          { title: t("失败", "Failed"), cell: (channel) => number(channel.failed), numeric: true },
          { title: t("待发", "Waiting"), cell: (channel) => number(channel.waiting), numeric: true },
          can("operate") && {
            title: t("操作", "Action"),
            cell: (it) => (
              <div className="actions">
                <Button size="sm" variant="secondary" onClick={() => setTested(it)}>
                  {t("测试", "Test")}
                </Button>
                {it.is_stored && (
                  <ActionButton size="sm" variant="secondary" run={() => askFirst("Cluster/SetChannel", { name: it.name })} confirm={t("此渠道待发的通知不再发出。", "Its waiting notices are not sent.")}>
                    {t("删除", "Remove")}
                  </ActionButton>
                )}
              </div>
            ),
          },
        ]}
      />
      {list.channels.length > 0 && (
        <p className="form-text">
          {t(`成功和失败次数从节点 ${list.node_id} 启动时算起。`, `Attempts are counted since node ${list.node_id} started. `)}
          {!list.is_leader &&
            t("通知由主节点发送，本节点只计入测试。", "The leader delivers, so this node counts only its tests.")}
        </p>
      )}
      {tested && <Test channel={tested} onClose={() => setTested(undefined)} />}
    </>
  );
}

function Pending(): ReactNode {
  const query = usePages("Alerts/ListNotices", { limit: 50 }, POLLING);
  const content = (pages: Api["ListNoticesResponse"][]): ReactNode => (
    <div className="stack">
      <Facts
        facts={[
          [t("全区待发", "Waiting in the district"), number(pages[0]?.waiting)],
          [t("已送达", "Delivered"), number(pages[0]?.delivered)],
          [t("已放弃", "Given up"), number(pages[0]?.dead)],
          [t("因积压被拒", "Refused when full"), number(pages[0]?.refused)],
        ]}
      />
      <Table
        label={t("待发的通知", "Pending notices")}
        rows={pages.flatMap((page) => page.notices)}
        empty={<Empty title={t("您的区域内没有待发的通知", "No notice is waiting in your regions")} />}
        columns={[
          { title: t("产生时间", "Made"), cell: (notice) => dateTime(notice.at_us) },
          {
            title: t("事由", "Occasion"),
            cell: (notice) => <Link to={`/desk/${notice.alert_id}`}>{occasionLabel(notice.what)}</Link>,
          },
          {
            title: t("接收人", "For"),
            cell: ({ level, role, person }) =>
              level > 1 && role !== "fallback" && person ? staffName(person) : roleLabel(role),
          },
          { title: t("级别", "Level"), cell: (notice) => levelLabel(notice.level) },
          { title: t("已尝试", "Attempts"), cell: (notice) => notice.attempts, numeric: true },
          {
            title: t("下次尝试", "Next attempt"),
            cell: (notice) => timeWithSeconds(notice.attempts && notice.next_us),
            numeric: true,
          },
        ]}
      />
    </div>
  );
  return (
    <Panel title={t("待发的通知", "Pending notices")}>
      <Loaded query={query}>{content}</Loaded>
      <More query={query} />
    </Panel>
  );
}

export function Channels(): ReactNode {
  const query = useRpc("Cluster/ListChannels", {}, POLLING);
  return (
    <>
      <Panel title={t("通知渠道", "Notice channels")} actions={can("operate") && <NewChannel />}>
        <Loaded query={query}>{(list) => <ChannelList list={list} />}</Loaded>
      </Panel>
      {can("see_cases") && <Pending />}
    </>
  );
}
