import type { ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link, useSearchParams } from "wouter";
import { useRpc } from "../../api/queries";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { dateTime } from "../../ui/format";
import { Empty, Page, Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { Upload } from "./Upload";
import { activeOf, newestFirst, pathOf, REFRESH_MS, StateTag, type Version } from "./versions";
import { entityLabel, modelLabel } from "./words";

const UNDER_WAY = ["pushed", "validated", "shadow", "canary"];

interface Row {
  newest: Version;
  active?: Version;
  versions: Version[];
  underWay: Version[];
}

/** Models that somebody has to look after come first. */
function rowsOf(all: Version[]): Row[] {
  const rows = newestFirst(all)
    .filter((version, at, sorted) => sorted.findIndex(({ name }) => name === version.name) === at)
    .map((newest) => {
      const versions = all.filter(({ name }) => name === newest.name);
      return {
        newest,
        versions,
        active: activeOf(versions),
        underWay: versions.filter(({ state }) => UNDER_WAY.includes(state)),
      };
    });
  const rank = (row: Row): number => (row.newest.killed ? 0 : row.underWay.length > 0 ? 1 : 2);
  return rows.sort((a, b) => rank(a) - rank(b) || a.newest.name.localeCompare(b.newest.name));
}

function Serving({ row: { newest, active } }: { row: Row }): ReactNode {
  if (newest.killed) return <Tag tone="danger">{t("已紧急停用", "Switched off")}</Tag>;
  if (!active) return <Tag>{t("未启用", "None is active")}</Tag>;
  const version = t(`版本 ${active.version}`, `Version ${active.version}`);
  return active.ready ? (
    <Tag tone="success">{version}</Tag>
  ) : (
    <Tag tone="warning">
      {version} · {t("未就绪", "not ready")}
    </Tag>
  );
}

function Name({ name }: { name: string }): ReactNode {
  return (
    <>
      <Link to={`/models/${name}`} className="fw-semibold">
        {modelLabel(name)}
      </Link>
      {modelLabel(name) !== name && <span className="text-body-secondary small ms-2">{name}</span>}
    </>
  );
}

export function ModelList(): ReactNode {
  const query = useRpc("Models/List", {}, { refetchInterval: REFRESH_MS });
  const [search, setSearch] = useSearchParams();
  const upload = can("push_models") && (
    <Button onClick={() => setSearch({ upload: "1" })}>{t("上传模型", "Upload a model")}</Button>
  );
  const empty = (
    <Empty title={t("还没有模型", "There are no models yet")}>
      {t(
        "请先由建模人员上传模型包，再由模型管理员批准并启用。要使用系统自带的模型，两人先后运行：",
        "A data scientist uploads a package, and a model officer approves it. For the shipped models, each of them runs:",
      )}
      <pre className="mt-2">hearth cluster take-shipped --all</pre>
    </Empty>
  );
  const underWay = (row: Row): ReactNode => (
    <div className="actions">
      {row.underWay.map((each) => (
        <span key={each.version}>
          <Link to={pathOf(each)}>
            {t("版本", "Version")} {each.version}
          </Link>{" "}
          <StateTag of={each} />
        </span>
      ))}
    </div>
  );
  return (
    <Page title={t("模型", "Models")} actions={upload}>
      <Panel title={t("全部模型", "All models")}>
        <Loaded query={query}>
          {({ models }) => (
            <Table
              label={t("模型列表", "List of models")}
              rows={rowsOf(models)}
              rowKey={(row) => row.newest.name}
              empty={empty}
              columns={[
                { title: t("模型", "Model"), cell: (row) => <Name name={row.newest.name} />, text: (row) => modelLabel(row.newest.name) },
                { title: t("评分对象", "Scores"), cell: (row) => entityLabel(row.newest.entity) },
                { title: t("在用", "In service"), cell: (row) => <Serving row={row} />, text: (row) => row.active?.version ?? "" },
                { title: t("正在上线", "Being rolled out"), cell: underWay },
                { title: t("版本数", "Versions"), cell: (row) => row.versions.length },
                {
                  title: t("最近变更", "Last change"),
                  cell: (row) => dateTime(Math.max(...row.versions.map((it) => it.changed_us))),
                },
              ]}
            />
          )}
        </Loaded>
      </Panel>
      {upload && search.has("upload") && <Upload onClose={() => setSearch({})} />}
    </Page>
  );
}
