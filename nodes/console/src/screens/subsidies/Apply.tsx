/** Entering an application. */

import { useRef, useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link, useSearchParams } from "wouter";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { t } from "../../i18n";
import { navigate } from "../../shell/location";
import { FileDrop } from "../../ui/FileDrop";
import { UNKNOWN } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { Empty, Facts, Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { addressText, personPath } from "../people/describe";
import { PersonPicker } from "../people/PersonPicker";
import { claimPath, stepClaim, today, usePerson, useTerms } from "./api";
import { attach, checkSizes, DOCUMENTS_HELP } from "./Documents";
import { Entitlement } from "./Entitlement";
import { declared, FactFields } from "./FactFields";
import { CHANNELS, matchLabel, POLICY, stateLabel, stateTone } from "./words";

type Match = Api["PolicyMatch"];

const ORDER = ["full", "partial", "none"];
const LIVE = ["waiting", "granted", "held"];

function Declarations({ match, person }: { match: Match; person?: Api["Person"] | null }): ReactNode {
  return (
    <>
      <Entitlement match={match} />
      <Loaded query={useTerms(match.policy_id)}>
        {(terms) => <FactFields facts={terms?.facts ?? []} missing={match.missing} person={person} />}
      </Loaded>
    </>
  );
}

function Application({
  resident,
  matches,
  claims,
}: {
  resident: string;
  matches: [Match, ...Match[]];
  claims: Api["SubsidyClaim"][];
}): ReactNode {
  const liveOf = (match: Match) => claims.find((claim) => claim.policy_id === match.policy_id && LIVE.includes(claim.state));
  const first = matches.find((match) => !liveOf(match)) ?? matches[0];
  const draft = useDraft(`apply.${resident}`, { policy: first.policy_id, channel: "counter", day: today() });
  const match = matches.find((each) => each.policy_id === draft.values.policy) ?? first;
  const [person, terms, live] = [usePerson(resident).data, useTerms(match.policy_id).data, liveOf(match)];
  const [files, setFiles] = useState<File[]>([]);
  // If a document fails, the next attempt continues the application that was opened.
  const opened = useRef(new Map<string, string>()).current;
  async function submit(values: typeof draft.values, id: string): Promise<void> {
    checkSizes(files);
    const { policy_id } = match;
    const claim_id = opened.get(policy_id) ?? `${today().replaceAll("-", "")}-${id.slice(0, 10)}`;
    const day = values.day === today() ? "" : values.day;
    await stepClaim({
      claim_id,
      action: "open",
      resident,
      policy_id,
      channel: values.channel,
      day,
      facts: declared(values, terms?.facts),
    });
    opened.set(policy_id, claim_id);
    await attach(claim_id, files);
    navigate(claimPath(claim_id));
  }
  const add = (added: File[]): void =>
    setFiles([...files.filter((file) => !added.some(({ name }) => name === file.name)), ...added]);
  const option = (each: Match): [string, string] => {
    const state = liveOf(each) ? t("已申请", "Applied for") : matchLabel(each.state);
    return [each.policy_id, `${each.name} · ${state}`];
  };
  return (
    <Form
      draft={draft}
      submit={t("提交申请", "Submit the application")}
      onSubmit={submit}
      done={t("申请已登记", "The application is entered")}
    >
      <Field name="policy" label={POLICY} options={matches.map(option)} required />
      {live && (
        <p className="alert alert-warning">
          {t("此人已有此项申请。", "This person has such an application. ")}
          <Link to={claimPath(live.claim_id)} className="alert-link">
            {t("打开该申请", "Open it")}
          </Link>
        </p>
      )}
      <Declarations match={match} person={person} />
      <div className="subsidies-fields">
        <Field name="day" type="date" label={t("申请日期", "Day of the application")} max={today()} required />
        <Field name="channel" label={t("申请方式", "Made by")} options={Object.entries(CHANNELS)} />
      </div>
      <FileDrop label={t("申请材料", "Documents")} help={DOCUMENTS_HELP} multiple onFiles={add} />
      {files.length > 0 && (
        <ul className="list-unstyled m-0">
          {files.map((file) => (
            <li key={file.name} className="text-break">
              {file.name}
              <Button size="sm" variant="link" onClick={() => setFiles(files.filter((each) => each !== file))}>
                {t("移除", "Remove")}
              </Button>
            </li>
          ))}
        </ul>
      )}
    </Form>
  );
}

function Applicant({ resident }: { resident: string }): ReactNode {
  const [person, matches] = [usePerson(resident), useRpc("Subsidies/Match", { resident })];
  const claims = useRpc("Subsidies/ListClaims", { resident });
  const noPolicy = (
    <Empty title={t("没有可申请的补贴", "There is nothing to apply for")}>
      {t(
        "没有施行中的政策，或此人已不在册。政策由政策管理员提交和批准。",
        "No policy is in force, or this person is no longer registered.",
      )}
    </Empty>
  );
  return (
    <div className="subsidies-split">
      <Panel title={t("登记申请", "Enter the application")}>
        <Loaded query={matches}>
          {(found) => {
            const [first, ...rest] = [...found.matches].sort((a, b) => ORDER.indexOf(a.state) - ORDER.indexOf(b.state));
            if (!first) return noPolicy;
            return (
              <Loaded query={claims}>
                {(own) => <Application resident={resident} matches={[first, ...rest]} claims={own.claims} />}
              </Loaded>
            );
          }}
        </Loaded>
      </Panel>
      <Panel title={t("申请人", "Applicant")} actions={<Link to="/subsidies/apply">{t("换一个人", "Somebody else")}</Link>}>
        <Loaded query={person}>
          {(found) => (
            <Facts
              facts={[
                [t("姓名", "Name"), <Link to={personPath(resident)}>{found?.name || resident}</Link>],
                [t("年龄", "Age"), found?.age ?? UNKNOWN],
                [t("住址", "Address"), addressText(found?.home) || UNKNOWN],
              ]}
            />
          )}
        </Loaded>
        <ul className="list-unstyled mt-3">
          {claims.data?.claims.map((claim) => (
            <li key={claim.claim_id} className="mb-2">
              <Link to={claimPath(claim.claim_id)}>{claim.name}</Link>{" "}
              <Tag tone={stateTone(claim.state)}>{stateLabel(claim.state)}</Tag>
            </li>
          ))}
        </ul>
      </Panel>
    </div>
  );
}

export function Apply(): ReactNode {
  const resident = useSearchParams()[0].get("resident");
  if (resident) return <Applicant key={resident} resident={resident} />;
  return (
    <Panel title={t("为谁申请？", "Who applies?")} className="subsidies-narrow">
      <PersonPicker
        label={t("申请人", "Applicant")}
        onPick={(person) => navigate(`/subsidies/apply?resident=${encodeURIComponent(person.resident_key)}`)}
      />
    </Panel>
  );
}
