import type { ReactNode } from "react";
import { nowUs } from "../../../api/live";
import { useRpc } from "../../../api/queries";
import { staffName } from "../../../api/session";
import { t } from "../../../i18n";
import { date, dateTime, duration, HIDDEN } from "../../../ui/format";
import { Empty, Panel, Tag } from "../../../ui/layout";
import { Loaded } from "../../../ui/Loaded";
import { Table } from "../../../ui/Table";
import { size } from "./Nodes";

export function Backups(): ReactNode {
  const query = useRpc("Cluster/ListBackups", {}, { refetchInterval: 10_000 });
  const folder = `/backups/${date(nowUs())}`;
  const age = (us: number): string =>
    t(`最近一次备份在 ${duration(nowUs() - us)}前`, `The last backup was ${duration(nowUs() - us)} ago`);
  const empty = (
    <Empty title={t("还没有备份过", "No backup has been taken")}>
      {t("请按下面的方法做第一次备份。", "Take the first one as described below.")}
    </Empty>
  );
  return (
    <>
      <Panel title={t("最近 50 次备份", "The last 50 backups")}>
        <Loaded query={query}>
          {({ backups }) => (
            <>
              {backups[0] && <p className="admin-headline">{age(backups[0].at_us)}</p>}
              <Table
                label={t("备份", "Backups")}
                rows={backups}
                empty={empty}
                columns={[
                  { title: t("时间", "Time"), cell: (backup) => dateTime(backup.at_us) },
                  { title: t("操作人", "By"), cell: (backup) => staffName(backup.actor) || HIDDEN },
                  { title: t("节点", "Node"), cell: (backup) => backup.node_id },
                  {
                    title: t("多数节点核对", "Checked by a majority"),
                    cell: ({ agreed }) => (
                      <Tag tone={agreed ? "success" : "warning"}>
                        {agreed ? t("一致", "Agreed") : t("未确认", "Not confirmed")}
                      </Tag>
                    ),
                  },
                  {
                    title: t("大小（不含历史数据）", "Size without the history"),
                    cell: (backup) => size(backup.bytes),
                    numeric: true,
                  },
                ]}
              />
            </>
          )}
        </Loaded>
      </Panel>
      <Panel title={t("如何备份", "How to take one")}>
        {t(
          "备份包含全部居民的数据，所以不经过浏览器下载。请在存放备份的机器上，用“备份程序”角色每天运行：",
          "A backup holds everything about everybody, so it does not go through a browser. Run this daily, with the role backup, where backups are kept:",
        )}
        <pre className="admin-command">{`hearth cluster backup --out ${folder} --keys cluster.pem\nhearth cluster verify ${folder} --keys cluster.pem`}</pre>
        <p>
          {t(
            "上表只说明节点已把数据发完；备份是否完好，以第二条命令为准。请把 cluster.pem 另存一份，没有它就打不开加密的备份。",
            "The list only says that a node sent its data; the second command says that the backup is whole. Keep a copy of cluster.pem elsewhere, since an encrypted backup cannot be opened without it.",
          )}
        </p>
      </Panel>
    </>
  );
}
