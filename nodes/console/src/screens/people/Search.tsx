import type { ReactNode } from "react";
import { Link, Redirect, useSearchParams } from "wouter";
import type { Api } from "../../api/client";
import { usePages } from "../../api/queries";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { Field, Form, useDraft } from "../../ui/forms";
import { Empty, Page } from "../../ui/layout";
import { Loaded, More } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { useWord } from "./codes";
import { addressText, ageText, nameText, personPath } from "./describe";
import { SEARCH_HINT } from "./PersonPicker";
import { StatusTag } from "./StatusTag";

/** A search never finds the restricted or those of other regions, but their key leads to them. */
function Nobody({ words }: { words: string }): ReactNode {
  const mayBeKey = /^[\w.:-]+$/.test(words);
  return (
    <Empty title={t("没有找到", "Nobody found")}>
      <p>
        {t(
          "请少写几个字再试。辖区外的居民和已限制处理的居民搜索不到。",
          "Try fewer words. Residents of other regions and restricted ones are not found.",
        )}
      </p>
      {mayBeKey && can("person_rights", "break_glass") && (
        <Link to={personPath(words) + (can("person_rights") ? "/privacy" : "")}>
          {t(`按编号 ${words} 打开`, `Open the key ${words}`)}
        </Link>
      )}
    </Empty>
  );
}

function Results({ words }: { words: string }): ReactNode {
  const word = useWord();
  const found = usePages("People/Find", { words });
  // Names are shown masked, so whoever is found by one may be somebody else.
  const isName = /^\p{Script=Han}{1,4}$/u.test(words);
  function list(people: Api["Person"][]): ReactNode {
    const [only] = people;
    if (only && people.length === 1 && !isName) return <Redirect to={personPath(only.resident_key)} replace />;
    return (
      <Table
        label={t("找到的居民", "Residents found")}
        rows={people}
        rowKey={(person) => person.resident_key}
        empty={<Nobody words={words} />}
        columns={[
          {
            title: t("姓名", "Name"),
            cell: (person) => (
              <span className="text-nowrap">
                <Link className="fw-semibold" to={personPath(person.resident_key)}>
                  {nameText(person)}
                </Link>{" "}
                <StatusTag status={person.status} />
              </span>
            ),
          },
          { title: t("性别", "Sex"), cell: (person) => word("resident.sex", person.sex) },
          { title: t("年龄", "Age"), cell: (person) => ageText(person.age), numeric: true },
          { title: t("居住情况", "Lives"), cell: (person) => word("resident.living", person.living) },
          { title: t("住址", "Address"), cell: (person) => addressText(person.home) || t("未登记", "Not registered") },
        ]}
      />
    );
  }
  return (
    <>
      <Loaded query={found}>{(pages) => list(pages.flatMap((page) => page.people))}</Loaded>
      <More query={found} />
      {isName && Boolean(found.data?.[0]?.people.length) && (
        <p className="form-text mb-0">
          {t("按姓名找到的不一定是您要找的人，请核对年龄和住址。", "A name may find somebody else. Check the age and the address.")}
        </p>
      )}
    </>
  );
}

export function Search(): ReactNode {
  const [parameters, setParameters] = useSearchParams();
  const words = parameters.get("q")?.trim() ?? "";
  const draft = useDraft(`people.search.${words}`, { words });
  return (
    <Page title={t("居民画像", "Portrait")}>
      <div className="panel" role="search">
        <Form inline draft={draft} submit={t("查找", "Search")} onSubmit={(values) => setParameters({ q: values.words.trim() })}>
          <Field name="words" type="search" label={SEARCH_HINT} required maxLength={80} />
        </Form>
      </div>
      <div className="panel">
        {words ? (
          <Results words={words} />
        ) : (
          <Empty title={t("先查找一位居民", "Find a resident first")}>
            {t(
              "可写姓氏加门牌，如“朱 3幢 502”，也可写本人或家属的电话、设备编号。每次查看都记入审计日志。",
              "Try a surname with a door, as in “朱 3幢 502”, their own or a relative's telephone, or a device. Each look is audited.",
            )}
          </Empty>
        )}
      </div>
    </Page>
  );
}
