/** What is wrong with the cluster, and what to do about it. It follows docs/how-to/troubleshoot.md. */

import type { Api } from "../../../api/client";
import { t } from "../../../i18n";
import { dateTime } from "../../../ui/format";

type Status = Api["StatusResponse"];

export interface Finding {
  tone: "danger" | "warning";
  what: string;
  advice: string;
}

const grave = (what: string, advice: string): Finding => ({ tone: "danger", what, advice });
const notable = (what: string, advice: string): Finding => ({ tone: "warning", what, advice });

const REBUILD = t(
  "用 hearth serve --rebuild 启动它，它会从其他节点复制数据。",
  "Start it with hearth serve --rebuild, and it copies the data from the others.",
);
const FREE_SPACE = t("请清理或扩充磁盘，之后会自动恢复。", "Free or add disk space. It resumes by itself.");

export function ofMember({ id, state, disk }: Api["Member"], status: Status): Finding[] {
  const node = t(`节点 ${id} `, `Node ${id} `);
  return [
    state === "down" &&
      grave(
        node + t("没有响应。", "does not answer."),
        t(
          "请检查这台机器和网络并启动服务，它会自动追上。若它的数据已丢失，启动时加 --rebuild。",
          "Check its machine and network, and start it; it catches up. If it lost its data, add --rebuild.",
        ),
      ),
    state === "catching_up" &&
      notable(
        node + t("正在追赶。", "is catching up."),
        t("请等待，期间不要重启其他节点。", "Wait, and restart no other node meanwhile."),
      ),
    status.diverged.some((each) => each.id === id) &&
      grave(node + t("的数据与多数节点不一致，已停止服务。", "differs from the majority and is out of service."), REBUILD),
    disk === "low" &&
      notable(node + t("的磁盘快满了。", "is low on disk space."), t("请尽快清理或扩充磁盘。", "Free or add disk space soon.")),
    (disk === "reserve" || disk === "full") && grave(node + t("的磁盘已满。", "has a full disk."), FREE_SPACE),
  ].filter((finding) => finding !== false);
}

export function ofCluster(status: Status): Finding[] {
  const since = dateTime(status.majority_lost_us);
  const strangers = status.foreign_node_ids.join(", ");
  return [
    status.majority_lost_us > 0 &&
      grave(
        t(`自 ${since} 起多数节点失联，无法接收任何预警。`, `No majority since ${since}: no alarm can come in.`),
        t(
          "请立即启动失联的节点。若其磁盘已损坏，按手册“从单个节点恢复”处理。",
          "Start the missing nodes now. If their disks are lost, recover from one node as the manual says.",
        ),
      ),
    status.majority_lost_us === 0 &&
      status.leader_id === 0 &&
      notable(
        t("暂时没有主节点。", "There is no leader."),
        t(
          "通常两秒内会选出。若持续如此，请检查节点之间的网络。",
          "One is usually elected within two seconds. If not, check the network between the nodes.",
        ),
      ),
    status.quarantined !== "" &&
      grave(`${t("本节点已停止服务：", "This node is out of service: ")}${status.quarantined}`, REBUILD),
    status.writes_refused !== "" &&
      grave(
        `${status.writes === "hazards" ? t("只接收险情：", "Only hazards are accepted: ") : t("不接收写入：", "No writes are accepted: ")}${status.writes_refused}`,
        status.majority_lost_us > 0 ? "" : FREE_SPACE,
      ),
    strangers !== "" &&
      grave(
        t(`节点 ${strangers} 属于另一个同名集群。`, `Node ${strangers} belongs to another cluster of the same name.`),
        t(
          "请停止它，按手册“故障排查”备份并重建。",
          "Stop it, then back it up and rebuild it as the manual's troubleshooting page says.",
        ),
      ),
    ...status.members.flatMap((member) => ofMember(member, status)),
    ...status.sources.map(
      (source) =>
        source.state === "failing" &&
        notable(
          `${t(`数据源 ${source.name} 读取失败：`, `The source ${source.name} fails: `)}${source.error}`,
          t("请检查对方系统和节点配置。", "Check the other system and the node's configuration."),
        ),
    ),
  ].filter((finding) => finding !== false);
}
