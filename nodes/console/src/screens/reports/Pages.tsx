/** An account's pages of pinned charts. They hold the questions, so their figures are always current. */

import { useMemo, type ReactNode } from "react";
import { Link, useSearchParams } from "wouter";
import { rpc, type Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { Field, Form, useDraft } from "../../ui/forms";
import { Dialog, Empty, Panel } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { addressOf, type Values } from "./address";
import { OwnChart } from "./OwnChart";
import { Section } from "./Section";

const CHARTS_MAX = 12;

interface Pinned {
  id: string;
  title: string;
  chart: Values;
}

/** Another client may have saved other JSON. Such a page has no charts, and is not pinned to. */
function chartsOf(page: Api["ChartPage"] | undefined): Pinned[] | undefined {
  const charts: unknown = page ? JSON.parse(page.content)?.charts : [];
  const isPinned = (each: Partial<Pinned> | null): boolean =>
    typeof each?.title === "string" && typeof each.chart?.measures === "string";
  return Array.isArray(charts) && charts.every(isPinned) ? charts : undefined;
}

/** Changes the page as it is now, so that a change made in another window is kept. A page without charts is removed. */
async function changePage(name: string, change: (charts: Pinned[]) => Pinned[]): Promise<void> {
  const page = (await rpc("Reports/ListPages", {})).pages.find((each) => each.name === name);
  const before = chartsOf(page);
  if (!before)
    throw new Error(t("这个看板不是在这里创建的，请换一个名称。", "This page was not made here. Choose another name."));
  const charts = change(before);
  if (charts.length > CHARTS_MAX) {
    throw new Error(
      t(`一个看板最多 ${CHARTS_MAX} 张图表，请新建一个。`, `A page has at most ${CHARTS_MAX} charts. Start another.`),
    );
  }
  if (page || charts.length) {
    await rpc("Reports/SavePage", { name, content: charts.length ? JSON.stringify({ charts }) : "", version: page?.version });
  }
}

export function PinDialog({ chart, title, onClose }: { chart: Values; title: string; onClose: () => void }): ReactNode {
  const names = useRpc("Reports/ListPages", {}).data?.pages.map((page) => page.name) ?? [];
  const draft = useDraft(`pin.${new URLSearchParams(chart)}`, { title, page: names[0] ?? t("我的看板", "My page") });
  async function submit(typed: typeof draft.values, id: string): Promise<void> {
    await changePage(typed.page.trim(), (charts) => [
      ...charts.filter((each) => each.id !== id),
      { id, title: typed.title, chart },
    ]);
    onClose();
  }
  return (
    <Dialog title={t("固定到看板", "Pin to a page")} onClose={onClose}>
      <Form draft={draft} submit={t("固定", "Pin")} onSubmit={submit} done={t("已固定，见“我的看板”", "Pinned. See My pages.")}>
        <Field name="title" required maxLength={100} label={t("图表标题", "Title of the chart")} />
        <Field
          name="page"
          required
          maxLength={64}
          list="reports-pages"
          label={t("看板名称", "Page")}
          help={t("选择已有的看板，或输入新名称。", "Choose one of your pages, or type a new name.")}
        />
        <datalist id="reports-pages">
          {names.map((name) => (
            <option key={name} value={name} />
          ))}
        </datalist>
      </Form>
    </Dialog>
  );
}

function Charts({ page }: { page: Api["ChartPage"] }): ReactNode {
  const charts = useMemo(() => chartsOf(page), [page]);
  if (!charts?.length) return <Empty title={t("这个看板没有可显示的图表", "This page has no chart that can be shown")} />;
  const small = { size: "sm", variant: "link" } as const;
  return (
    <div className="reports-pinned">
      {charts.map((pinned, at) => {
        const without = (all: Pinned[]): Pinned[] => all.filter((each) => each.id !== pinned.id);
        const actions = (
          <>
            <Link className="btn btn-link btn-sm" to={addressOf("/reports/tools/chart", pinned.chart)}>
              {t("打开", "Open")}
            </Link>
            {at > 0 && (
              <ActionButton {...small} run={() => changePage(page.name, (all) => without(all).toSpliced(at - 1, 0, pinned))}>
                {t("前移", "Move up")}
              </ActionButton>
            )}
            <ActionButton
              {...small}
              run={() => changePage(page.name, without)}
              done={t("已移除", "Removed")}
              confirm={t(`从看板中移除“${pinned.title}”？`, `Remove "${pinned.title}" from the page?`)}
            >
              {t("移除", "Remove")}
            </ActionButton>
          </>
        );
        return (
          <Panel key={pinned.id} title={pinned.title} actions={actions}>
            <OwnChart chart={pinned.chart} height={260} />
          </Panel>
        );
      })}
    </div>
  );
}

function Opened({ pages }: { pages: Api["ChartPage"][] }): ReactNode {
  const wanted = useSearchParams()[0].get("page");
  const open = pages.find((page) => page.name === wanted) ?? pages[0];
  if (!open) {
    return (
      <div className="panel">
        <Empty title={t("还没有看板", "You have no page yet")}>
          <p>{t("做一张图表，点“固定到看板”。看板只有您自己可见。", "Make a chart and pin it. Only you see your pages.")}</p>
          <Link to="/reports/tools/chart" className="btn btn-primary">
            {t("自建图表", "Make a chart")}
          </Link>
        </Empty>
      </div>
    );
  }
  return (
    <>
      <div className="heading">
        <nav aria-label={t("看板", "Pages")} className="reports-chips">
          {pages.map(({ name }) => (
            <Link key={name} to={addressOf("/reports/my/pages", { page: name })} aria-current={name === open.name || undefined}>
              {name}
            </Link>
          ))}
        </nav>
        <ActionButton
          size="sm"
          variant="secondary"
          run={() => rpc("Reports/SavePage", { name: open.name, version: open.version })}
          confirm={t(`删除“${open.name}”及其中的全部图表？`, `Delete "${open.name}" with all its charts?`)}
          done={t("已删除", "Deleted")}
        >
          {t("删除看板", "Delete the page")}
        </ActionButton>
      </div>
      <Charts page={open} />
    </>
  );
}

export function Pages(): ReactNode {
  return (
    <Section>
      <Loaded query={useRpc("Reports/ListPages", {})}>{({ pages }) => <Opened pages={pages} />}</Loaded>
    </Section>
  );
}
