import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link, Route, Switch, useSearchParams } from "wouter";
import { useRpc } from "../../../api/queries";
import { t } from "../../../i18n";
import { dateTime, number } from "../../../ui/format";
import { Dialog, Empty, Panel } from "../../../ui/layout";
import { Loaded } from "../../../ui/Loaded";
import { Table } from "../../../ui/Table";
import { Control } from "../editor/inputs";
import { listed } from "../editor/spec";
import { Account, StateTags } from "./Account";
import { AccountForm, Grants } from "./Grants";
import { Proposals } from "./Waiting";
import { accountPath, classLabel, rightLabel, roleLabel, type Directory } from "./words";

const PAGE = 50;

function Roles({ directory }: { directory: Directory }): ReactNode {
  return (
    <Table
      label={t("角色", "Roles")}
      rows={directory.roles}
      columns={[
        { title: t("角色", "Role"), cell: (role) => <span className="text-nowrap">{roleLabel(directory, role.name)}</span> },
        {
          title: t("可见数据", "Sees data up to"),
          cell: (role) => <span className="text-nowrap">{classLabel(role.class)}</span>,
        },
        { title: t("可以", "May"), cell: (role) => role.rights.map((right) => rightLabel(directory, right)).join(t("、", "; ")) },
      ]}
    />
  );
}

function AccountList({ directory }: { directory: Directory }): ReactNode {
  const [search, setSearch] = useSearchParams();
  const [shown, setShown] = useState(PAGE);
  const [words, open] = [search.get("q") ?? "", search.get("open")];
  const found = directory.accounts.filter(({ name, title, roles }) =>
    listed([name, title, ...roles.map(({ role }) => roleLabel(directory, role))])
      .toLowerCase()
      .includes(words.trim().toLowerCase()),
  );
  const left = number(found.length - shown);
  const actions = (
    <>
      <Button variant="secondary" onClick={() => setSearch({ open: "roles" })}>
        {t("各角色的权限", "What each role may do")}
      </Button>
      <Button onClick={() => setSearch({ open: "new" })}>{t("新建账号", "New account")}</Button>
    </>
  );
  return (
    <Panel
      title={t(`${number(directory.accounts.length)} 个账号`, `Accounts (${number(directory.accounts.length)})`)}
      actions={actions}
    >
      <div className="admin-fields mb-2">
        <Control
          type="search"
          className="admin-double"
          label={t("按账号名、姓名或角色查找", "Find by account, name or role")}
          text={words}
          onText={(q) => setSearch({ q }, { replace: true })}
        />
      </div>
      <Table
        label={t("账号", "Accounts")}
        rows={found.slice(0, shown)}
        rowKey={(account) => account.name}
        empty={
          <Empty title={t("没有符合的账号", "No account matches")}>
            {t("请少写几个字，或新建账号。", "Try fewer letters, or make a new account.")}
          </Empty>
        }
        columns={[
          { title: t("账号", "Account"), cell: ({ name }) => <Link to={accountPath(name)}>{name}</Link> },
          { title: t("姓名或名称", "Name"), cell: (account) => account.title },
          {
            title: t("角色和区域", "Roles and regions"),
            cell: (account) => <Grants grants={account.roles} directory={directory} />,
          },
          { title: t("状态", "State"), cell: (account) => <StateTags account={account} /> },
          {
            title: t("最近使用", "Last used"),
            cell: (account) => (account.used_us ? dateTime(account.used_us) : t("从未", "never")),
          },
        ]}
      />
      {found.length > shown && (
        <Button variant="secondary" className="mt-3" onClick={() => setShown(shown + PAGE)}>
          {t(`显示更多（还有 ${left} 个）`, `Show more (${left} left)`)}
        </Button>
      )}
      {open === "new" && (
        <Dialog title={t("新建账号", "New account")} onClose={() => setSearch({})}>
          <AccountForm directory={directory} />
        </Dialog>
      )}
      {open === "roles" && (
        <Dialog wide title={t("各角色的权限", "What each role may do")} onClose={() => setSearch({})}>
          <Roles directory={directory} />
        </Dialog>
      )}
    </Panel>
  );
}

export function Accounts(): ReactNode {
  const query = useRpc("Access/ListAccounts", { roles: true });
  return (
    <Loaded query={query}>
      {(directory) => (
        <Switch>
          <Route path="/admin/accounts/:name">
            {({ name }) => <Account key={name} name={decodeURIComponent(name)} directory={directory} />}
          </Route>
          <Route>
            <Proposals directory={directory} />
            <AccountList directory={directory} />
          </Route>
        </Switch>
      )}
    </Loaded>
  );
}
