import type { ReactNode } from "react";
import { rpc, type Api } from "../../../api/client";
import { useRpc } from "../../../api/queries";
import { labels, t } from "../../../i18n";
import { ActionButton } from "../../../ui/actions";
import { dateTime, number, UNKNOWN } from "../../../ui/format";
import { Facts, Panel, Tag, type Tone } from "../../../ui/layout";
import { Loaded } from "../../../ui/Loaded";
import { ofCluster } from "./findings";

type Status = Api["StatusResponse"];

const stateLabel = labels({ up: t("正常", "Up"), catching_up: t("追赶中", "Catching up"), down: t("失联", "Down") });
const STATE_TONES: Record<string, Tone> = { up: "success", catching_up: "warning", down: "danger" };

export function size(bytes?: number): string {
  if (bytes === undefined) return UNKNOWN;
  return bytes >= 2 ** 30 ? `${number(bytes / 2 ** 30)} GiB` : `${number(bytes / 2 ** 20)} MiB`;
}

function Node({ member, status }: { member: Api["Member"]; status: Status }): ReactNode {
  const { id, state } = member;
  const [isLeader, isLearner] = [id === status.leader_id, member.role === "learner"];
  const isDiverged = status.diverged.some((each) => each.id === id);
  const tags = (
    <>
      {isLeader && <Tag tone="info">{t("主节点", "Leader")}</Tag>}
      {isLearner && <Tag>{t("不参与表决", "Learner")}</Tag>}
      {isDiverged ? (
        <Tag tone="danger">{t("已停止服务", "Out of service")}</Tag>
      ) : (
        <Tag tone={STATE_TONES[state]}>{stateLabel(state)}</Tag>
      )}
    </>
  );
  return (
    <Panel title={t(`节点 ${id}`, `Node ${id}`)} actions={tags}>
      <Facts
        facts={[
          [t("地址", "Address"), member.http || member.grpc],
          [t("磁盘剩余", "Free disk space"), size(member.disk_free_bytes)],
          [t("落后的日志条数", "Log entries behind"), number(member.behind)],
          [t("最近联系", "Last heard"), member.last_heard_us ? dateTime(member.last_heard_us) : UNKNOWN],
        ]}
      />
      {!isLeader && !isLearner && !isDiverged && state === "up" && (
        <ActionButton
          size="sm"
          variant="secondary"
          className="mt-3"
          run={() => rpc("Cluster/TransferLeadership", { to: id })}
          done={t(`节点 ${id} 已成为主节点`, `Node ${id} is the leader`)}
          confirm={t(
            "用于维护现任主节点之前。写入会短暂等待，不会丢失。",
            "Do this before maintenance on the leader. Writes wait for a moment, and none is lost.",
          )}
        >
          {t("设为主节点", "Make it the leader")}
        </ActionButton>
      )}
    </Panel>
  );
}

function Cluster({ status, isOld }: { status: Status; isOld: boolean }): ReactNode {
  const findings = ofCluster(status);
  const [up, all] = [status.members.filter(({ state }) => state === "up").length, status.members.length];
  const delay = status.visible.find(({ from, events }) => from === "door" && events > 0);
  const actions = (
    <>
      {status.can_finish_upgrade && (
        <ActionButton
          run={() => rpc("Cluster/FinishUpgrade", {})}
          done={t("升级已完成", "The upgrade is finished")}
          confirm={t(
            "所有节点都已是新版本。完成之后不能再退回旧版本。",
            "Every node runs the new program. After this, none can go back to the old one.",
          )}
        >
          {t("完成升级", "Finish the upgrade")}
        </ActionButton>
      )}
      <ActionButton
        variant="secondary"
        run={() => rpc("Cluster/Snapshot", {})}
        done={t("快照已写入", "The snapshot is written")}
        confirm={t(
          `在节点 ${status.node_id} 上写入快照，使它重启更快。快照不是备份。`,
          `Node ${status.node_id} writes a snapshot, so that it restarts faster. This is no backup.`,
        )}
      >
        {t("写入快照", "Write a snapshot")}
      </ActionButton>
    </>
  );
  return (
    <>
      <Panel title={t(`集群 ${status.cluster_id}`, `Cluster ${status.cluster_id}`)} actions={actions}>
        <p className="admin-headline">
          {isOld
            ? t("现在的状态不详", "Its present state is unknown")
            : t(`${all} 个节点中 ${up} 个正常`, `${up} of ${all} nodes up`)}
        </p>
        {findings.map(({ tone, what, advice }) => (
          <p key={what} className={`alert alert-${tone} py-2 text-break`}>
            <strong>{what}</strong> {advice}
          </p>
        ))}
        {all === 1 && (
          <p>
            {t(
              "只有一个节点：它停机时整个系统停止。正式使用请部署三个。",
              "With one node, everything stops when it does. Use three in production.",
            )}
          </p>
        )}
        <Facts
          facts={[
            [t("回答的节点", "Answering node"), status.node_id],
            [t("程序版本", "Version"), status.version],
            [t("已提交的日志", "Committed index"), number(status.committed_index)],
            [t("最近快照于日志", "Snapshot at index"), status.snapshot_index ? number(status.snapshot_index) : t("尚无", "none")],
            [t("报表落后的条数", "Warehouse behind by"), number(Math.max(status.applied_index - status.recorded_index, 0))],
            [
              t("事件可读延迟（99%）", "Events readable in (p99)"),
              delay ? `${number(delay.p99_us / 1000)} ms` : t("近一分钟无事件", "no recent event"),
            ],
          ]}
        />
      </Panel>
      <div className="admin-cards">
        {status.members.map((member) => (
          <Node key={member.id} member={member} status={status} />
        ))}
      </div>
    </>
  );
}

export function Nodes(): ReactNode {
  const query = useRpc("Cluster/Status", {}, { refetchInterval: 2000 });
  return <Loaded query={query}>{(status) => <Cluster status={status} isOld={query.isError} />}</Loaded>;
}
