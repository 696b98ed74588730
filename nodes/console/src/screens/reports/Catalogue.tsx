import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { useEffect, useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link } from "wouter";
import { rpc, type Api } from "../../api/client";
import { t } from "../../i18n";
import { number } from "../../ui/format";
import { Field } from "../../ui/forms";
import { Empty } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { addressOf, reportAddress, useFilters, type Values } from "./address";
import { Section } from "./Section";
import { splitTitle } from "./words";

const TYPING_MS = 200;
const PAGE = 30;

type Entries = [Api["ReportEntry"], ...Api["ReportEntry"][]];

function groupBy(reports: Api["ReportEntry"][], key: (report: Api["ReportEntry"]) => string): Entries[] {
  const groups = new Map<string, Entries>();
  for (const report of reports) {
    if (!groups.get(key(report))?.push(report)) groups.set(key(report), [report]);
  }
  return [...groups.values()];
}

/** A family with a link to each of its reports, or a report that stands alone. */
function Card({ reports, isWhole }: { reports: Entries; isWhole: boolean }): ReactNode {
  const listed = reports.filter((report) => isWhole || !report.is_minor);
  const [first] = reports;
  const [subject, variant] = splitTitle(first);
  return (
    <li className="panel reports-card">
      <h2>
        <Link to={reportAddress(first.id)}>{subject}</Link>
      </h2>
      <p>{t(first.question_zh, first.question)}</p>
      {first.lacks_data && <p className="form-text">{t("所需的名册尚未全部导入", "A register that it needs is empty")}</p>}
      {variant && (
        <div className="reports-chips">
          {listed.map((report) => (
            <Link key={report.id} to={reportAddress(report.id)}>
              {splitTitle(report)[1] || subject}
            </Link>
          ))}
          {listed.length < reports.length && <Link to={addressOf("/reports", { family: first.family })}>{t("其他…", "Others…")}</Link>}
        </div>
      )}
    </li>
  );
}

function Results({ reports, filters }: { reports: Api["ReportEntry"][]; filters: Values }): ReactNode {
  const [shown, setShown] = useState(PAGE);
  const { q = "", domain = "", family = "" } = filters;
  const inDomain = reports.filter((report) => !domain || report.domain === domain);
  const matching = inDomain.filter((report) => !family || report.family === family);
  const named = (group: Entries): number => Number(q.split(/\s+/).every((word) => splitTitle(group[0])[0].includes(word)));
  const cards = groupBy(matching, (report) => report.family || `/${report.id}`).sort(
    (a, b) => named(b) - named(a) || Number(a[0].lacks_data) - Number(b[0].lacks_data),
  );
  const domainLink = (code: string, title: string, count: number): ReactNode => (
    <Link key={code} to={addressOf("/reports", { q, domain: code })} aria-current={code === domain || undefined}>
      {title} {count}
    </Link>
  );
  const rest = number(cards.length - shown);
  return (
    <>
      <nav aria-label={t("业务领域", "Domains")} className="reports-chips">
        {domainLink("", t("全部", "All"), reports.length)}
        {groupBy(reports, (report) => report.domain)
          .sort((a, b) => b.length - a.length)
          .map(({ 0: first, length }) => domainLink(first.domain, t(first.domain_title_zh, first.domain_title), length))}
      </nav>
      <p role="status" className="visually-hidden">
        {t(`找到 ${matching.length} 张报表`, `${matching.length} reports found`)}
      </p>
      {cards.length === 0 && (
        <Empty title={t("没有找到报表", "No report matches")}>
          <p>
            {t("请换一个更短的词，或", "Try a shorter word, or ")}
            <Link to="/reports">{t("清除全部条件", "clear the filters")}</Link>
          </p>
        </Empty>
      )}
      <ul className="reports-cards">
        {cards.slice(0, shown).map((group) => (
          <Card key={group[0].id} reports={group} isWhole={Boolean(q || family)} />
        ))}
      </ul>
      {cards.length > shown && (
        <div>
          <Button variant="secondary" onClick={() => setShown(shown + 2 * PAGE)}>
            {t(`显示更多（还有 ${rest} 个主题）`, `Show more (${rest} subjects left)`)}
          </Button>
        </div>
      )}
    </>
  );
}

/** The node searches by words. Domain and family narrow its answer here, so that each shows how many it has. */
export function Catalogue(): ReactNode {
  const filters = useFilters({ replace: true });
  const { q = "", domain = "", family = "" } = filters.values;
  const [words, setWords] = useState(q);
  useEffect(() => {
    const timer = setTimeout(() => setWords(q), TYPING_MS);
    return () => clearTimeout(timer);
  }, [q]);
  const found = useQuery({
    queryKey: ["Reports/Search", { words }],
    queryFn: () => rpc("Reports/Search", { words }),
    placeholderData: keepPreviousData,
    staleTime: 60_000,
  });
  const inDomain = found.data?.reports.filter((report) => report.family && (!domain || report.domain === domain)) ?? [];
  const families = groupBy(inDomain, (report) => report.family).map(([first]) => [first.family, splitTitle(first)[0]] as const);
  return (
    <Section>
      <div role="search" className="form form-inline reports-search">
        <Field
          draft={filters}
          name="q"
          type="search"
          label={t("搜索报表", "Search the reports")}
          maxLength={200}
          placeholder={t("名称、指标或指标代码，如：独居、助餐、低保", "A title, a figure or its code, such as: alone, meals")}
        />
        <Field draft={filters} name="family" label={t("主题", "Family")} options={[["", t("全部", "All")], ...families]} />
      </div>
      <Loaded query={found}>
        {({ reports }) => <Results key={`${words} ${domain} ${family}`} reports={reports} filters={filters.values} />}
      </Loaded>
    </Section>
  );
}
