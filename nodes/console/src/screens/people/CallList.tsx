/** People to telephone. Full names and numbers are read only at a press, which is audited, and are soon hidden again. */

import "./people.css";

import { useEffect, useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link } from "wouter";
import { rpc, type Api } from "../../api/client";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { BusyButton } from "../../ui/actions";
import { number } from "../../ui/format";
import { Tag } from "../../ui/layout";
import { Problem } from "../../ui/Loaded";
import { roleLabel } from "../desk/phrases";
import { useSummary } from "../desk/summary";
import { ageText, joined, nameText, personPath } from "./describe";
import { StatusTag } from "./StatusTag";

const SHOWN_MS = 120_000;

export interface Callee {
  key: string;
  relation: string;
  /** Masked, as the telephone is. */
  name?: string;
  telephone?: string;
  detail?: string;
  status?: string;
  isResident?: boolean;
  lacksConsent?: boolean;
}

/** The resident, who lives with them, and their contacts. */
export function callees({ person, contacts }: Api["PersonPortrait"]): Callee[] {
  if (!person) return [];
  const housemates = person.home?.housemates ?? [];
  const resident = (each: Pick<Api["Occupant"], "resident_key" | "name" | "age">, relation: string): Callee => ({
    key: each.resident_key,
    relation,
    name: nameText(each),
    detail: ageText(each.age),
    isResident: true,
  });
  const own = resident(person, t("本人", "resident"));
  const related = contacts.map(({ key, kind, telephone, consent, distance_km: km }): Callee => {
    const housemate = housemates.find((each) => each.resident_key === key);
    const detail = km === undefined ? "" : t(`相距 ${number(km)} 公里`, `${number(km)} km away`);
    return { detail, ...(housemate && resident(housemate, "")), key, relation: roleLabel(kind), telephone, lacksConsent: !consent };
  });
  const others = housemates.filter((each) => !contacts.some(({ key }) => key === each.resident_key));
  return [
    { ...own, status: person.status, detail: joined(own.detail, person.living === "alone" && t("独居", "lives alone")) },
    ...related,
    ...others.map((each) => resident(each, t("同住", "housemate"))),
  ];
}

export interface Identities {
  /** Null for somebody who was asked for and has no entry. */
  shown: ReadonlyMap<string, Api["PersonIdentity"] | null>;
  leftOut: number;
  error?: unknown;
  isBusy: boolean;
  reveal: (...keys: string[]) => void;
  conceal: () => void;
}

const NONE: Omit<Identities, "reveal" | "conceal"> = { shown: new Map(), leftOut: 0, isBusy: false };

export function useReveal(): Identities {
  const [state, setState] = useState(NONE);
  useEffect(() => {
    const timer = setTimeout(() => setState(NONE), SHOWN_MS);
    return () => clearTimeout(timer);
  }, [state.shown]);
  // A refusal of one person does not hide the others.
  async function reveal(keys: string[]): Promise<void> {
    setState({ ...state, error: undefined, isBusy: true });
    const answers = await Promise.allSettled(keys.map(async (key) => ({ key, ...(await rpc("People/Reveal", { key })) })));
    const shown = new Map(state.shown);
    let [leftOut, error]: [number, unknown] = [0, undefined];
    for (const answer of answers) {
      if (answer.status === "rejected") {
        error = answer.reason;
        continue;
      }
      const { key, people, left_out } = answer.value;
      shown.set(key, null);
      // A contact's entry has fewer fields than their own.
      for (const each of people) if (!shown.get(each.key)) shown.set(each.key, each);
      leftOut += left_out;
    }
    setState({ shown, leftOut, error, isBusy: false });
  }
  return { ...state, reveal: (...keys) => void reveal(keys), conceal: () => setState(NONE) };
}

/** Shows these residents and their contacts. */
export function RevealButton({ identities, keys }: { identities: Identities; keys: string[] }): ReactNode {
  const isShown = keys.every((key) => identities.shown.has(key));
  return (
    <>
      <span className="small text-body-secondary">{t("每次查看都记入审计日志", "Each look is audited")}</span>
      <BusyButton
        size="sm"
        variant={isShown ? "secondary" : "primary"}
        isBusy={identities.isBusy}
        onClick={() => (isShown ? identities.conceal() : identities.reveal(...keys))}
      >
        {isShown ? t("隐藏姓名电话", "Hide names and numbers") : t("显示姓名电话", "Show names and numbers")}
      </BusyButton>
    </>
  );
}

function Telephone({ phone }: { phone: string }): ReactNode {
  return /^\+?[\d -]{5,}$/.test(phone) ? (
    <a className="people-phone" href={`tel:${phone.replace(/[ -]/g, "")}`}>
      {phone}
    </a>
  ) : (
    <span>{phone}</span>
  );
}

function Numbers({ callee, identities }: { callee: Callee; identities: Identities }): ReactNode {
  const directory = useSummary().data?.directory;
  const identity = identities.shown.get(callee.key);
  const phones = identity?.phones.length ? identity.phones : callee.telephone ? [callee.telephone] : [];
  return (
    <>
      {phones.map((phone) => (
        <Telephone key={phone} phone={phone} />
      ))}
      {identity !== undefined && phones.length === 0 && (
        <span className="text-body-secondary">{t("未登记电话", "No number is stored")}</span>
      )}
      {identity === undefined && can("see_people") && (identities.shown.size > 0 || !callee.telephone) && (
        <Button size="sm" variant="link" className="px-0" onClick={() => identities.reveal(callee.key)}>
          {t("查号码", "Look up")}
        </Button>
      )}
      {directory && (
        <a href={directory.replaceAll("{key}", encodeURIComponent(callee.key))} target="_blank" rel="noopener noreferrer">
          {t("通讯录", "Directory")}
        </a>
      )}
    </>
  );
}

interface Props {
  people: Callee[];
  identities: Identities;
  actions?: (callee: Callee) => ReactNode;
}

export function CallList({ people, identities, actions }: Props): ReactNode {
  const listed = new Set(people.map((each) => each.key));
  const further = [...identities.shown.values()].flatMap((each): Callee[] =>
    each && !listed.has(each.key) ? [{ key: each.key, relation: roleLabel(each.relation), lacksConsent: !each.consent }] : [],
  );
  function row(callee: Callee): ReactNode {
    const identity = identities.shown.get(callee.key);
    const name = identity?.name || callee.name;
    const papers = joined(
      identity?.email,
      identity?.document && `${t("证件号", "Document")} ${identity.document}`,
      identity?.bank_account && `${t("银行账号", "Account")} ${identity.bank_account} ${identity.bank} ${identity.account_holder}`,
    );
    return (
      <li key={`${callee.key} ${callee.relation}`}>
        <div>
          <Tag>{callee.relation}</Tag>{" "}
          {callee.isResident ? (
            <Link to={personPath(callee.key)} className="fw-semibold">
              {name}
            </Link>
          ) : (
            <strong>{name}</strong>
          )}{" "}
          <StatusTag status={callee.status ?? ""} />{" "}
          {callee.lacksConsent && <Tag tone="warning">{t("未同意告知", "May not be told")}</Tag>}{" "}
          <span className="small text-body-secondary">{callee.detail}</span>
          {papers && <div className="small">{papers}</div>}
        </div>
        <div className="actions">
          <Numbers callee={callee} identities={identities} />
        </div>
        {actions && <div className="actions">{actions(callee)}</div>}
      </li>
    );
  }
  return (
    <div>
      {identities.error !== undefined && <Problem error={identities.error} />}
      <ul className="people-list">{[...people, ...further].map(row)}</ul>
      {identities.leftOut > 0 && (
        <p className="form-text">
          {t(`另有 ${identities.leftOut} 位联系人未显示。`, `${identities.leftOut} more contacts are not shown.`)}
        </p>
      )}
    </div>
  );
}
