/** The list of evacuations, and starting one. */

import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link, useLocation } from "wouter";
import { rpc, type Api } from "../../api/client";
import { actor } from "../../api/session";
import { t } from "../../i18n";
import { dateTime, number } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { Empty, Panel } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { PlacePicker } from "../../ui/PlacePicker";
import { kindOf, placeName } from "../../ui/places";
import { joined } from "../people/describe";
import { Count, POLL_MS } from "./Count";
import { chosenOrOnly } from "./day";
import { sweep, useKept } from "./kept";
import { rollName } from "./outbox";
import { Paged } from "./Paged";
import { rollPath } from "./words";

type Place = Api["Place"];

async function listEvacuations(): Promise<Api["Evacuation"][]> {
  const { evacuations } = await rpc("FieldWork/ListEvacuations", { ended: true });
  const open = evacuations.filter((each) => !each.ended_us);
  sweep((name) => name.startsWith(rollName("")) && !open.some((each) => name === rollName(each.evacuation_id)));
  return [...open, ...evacuations.filter((each) => each.ended_us)];
}

export function Evacuations(): ReactNode {
  const query = useKept("evacuations", listEvacuations, {
    refetchInterval: POLL_MS,
    toKeep: (all) => all.filter((each) => !each.ended_us),
  });
  const row = (each: Api["Evacuation"]): ReactNode => (
    <Link to={rollPath(each.evacuation_id)} className="field-work-row">
      <strong>{each.title}</strong>
      <span className="form-text m-0">
        {joined(
          t(`${each.buildings.length} 栋`, `Buildings: ${each.buildings.length}`),
          dateTime(each.started_us),
          each.started_by,
        )}
      </span>
      <Count of={each} read={query} />
    </Link>
  );
  const empty = (
    <Empty title={t("没有进行中的转移", "No evacuation is under way")}>
      {t("需要转移居民时，发起转移并选择楼栋。", "When people have to leave, start one and pick the buildings.")}
    </Empty>
  );
  return (
    <>
      <div>
        <Link to="/field/evacuations/new" className="btn btn-primary">
          {t("发起转移", "Start an evacuation")}
        </Link>
      </div>
      <Loaded query={query}>
        {(all) =>
          all.length === 0 ? (
            empty
          ) : (
            <Paged items={all} keyOf={(each) => each.evacuation_id}>
              {row}
            </Paged>
          )
        }
      </Loaded>
    </>
  );
}

async function partsOf({ kind, code }: Pick<Place, "kind" | "code">, behind = ""): Promise<Place[]> {
  const page = await rpc("People/ListPlaces", { kind, code, behind });
  return page.behind ? [...page.places, ...(await partsOf({ kind, code }, page.behind))] : page.places;
}

/** The buildings of a community, by the name of their grid. */
async function buildingsOf(code: string): Promise<[string, Place[]][]> {
  const parts = await partsOf({ kind: "community", code });
  const grids = parts
    .filter(({ kind }) => kind === "grid")
    .map(async (grid): Promise<[string, Place[]]> => [placeName(grid), await partsOf(grid)]);
  const loose: [string, Place[]] = [t("不属于网格的楼栋", "Outside any grid"), parts.filter(({ kind }) => kind === "building")];
  return [...(await Promise.all(grids)), loose].filter(([, buildings]) => buildings.length > 0);
}

/** The name and the number of residents of each building, by its id. */
type Picked = Record<string, [string, number]>;

function Buildings({
  community,
  picked,
  onChange,
}: {
  community: string;
  picked: Picked;
  onChange: (picked: Picked) => void;
}): ReactNode {
  const query = useQuery({ queryKey: ["buildings", community], queryFn: () => buildingsOf(community) });
  function pick(buildings: Place[], isPicked: boolean): void {
    const others = Object.entries(picked).filter(([code]) => !buildings.some((each) => each.code === code));
    const added = isPicked ? buildings.map((each) => [each.code, [placeName(each), each.residents ?? 0]]) : [];
    onChange(Object.fromEntries([...others, ...added]));
  }
  const grid = ([name, buildings]: [string, Place[]]): ReactNode => {
    const hasAll = buildings.every(({ code }) => code in picked);
    return (
      <fieldset key={name} className="field-work-choice" data-wide>
        <legend className="heading">
          {name}{" "}
          <Button size="sm" variant="link" onClick={() => pick(buildings, !hasAll)}>
            {hasAll ? t("全不选", "None") : t("全选", "All")}
          </Button>
        </legend>
        <div>
          {buildings.map((each) => (
            <label key={each.code}>
              <input
                type="checkbox"
                checked={each.code in picked}
                onChange={(event) => pick([each], event.currentTarget.checked)}
              />
              {placeName(each)}{" "}
              <span className="ms-auto text-nowrap">{t(`${number(each.residents)} 人`, number(each.residents))}</span>
            </label>
          ))}
        </div>
      </fieldset>
    );
  };
  const empty = (
    <Empty title={t("这个社区没有登记楼栋", "No building is registered here")}>
      {t("请先导入楼栋和住址。", "Import buildings and addresses first.")}
    </Empty>
  );
  return <Loaded query={query}>{(grids) => (grids.length > 0 ? grids.map(grid) : empty)}</Loaded>;
}

export function NewEvacuation(): ReactNode {
  const [, navigate] = useLocation();
  const draft = useDraft("evacuation", { title: "", region: "", picked: "{}" });
  const picked = JSON.parse(draft.values.picked) as Picked;
  const [ids, chosen] = [Object.keys(picked), Object.values(picked)];
  const people = number(chosen.reduce((sum, [, residents]) => sum + residents, 0));
  const region = chosenOrOnly(draft.values.region);
  async function start({ title }: typeof draft.values, evacuation_id: string): Promise<void> {
    if (ids.length === 0) throw new Error(t("请至少选择一栋楼。", "Pick at least one building."));
    await rpc("FieldWork/StartEvacuation", { evacuation_id, title, building_ids: ids, actor: actor() });
    navigate(rollPath(evacuation_id), { replace: true });
  }
  return (
    <Panel title={t("发起转移", "Start an evacuation")}>
      <Form draft={draft} submit={t("开始转移", "Start")} onSubmit={start}>
        <Field
          name="title"
          label={t("事由", "Occasion")}
          required
          maxLength={66}
          help={t("如：台风来临，低洼楼栋转移", "Such as: typhoon, low-lying buildings")}
        />
        <PlacePicker label={t("区域", "Region")} value={draft.values.region} onChange={(code) => draft.set("region", code)} />
        {region && kindOf(region) === "community" ? (
          <Buildings community={region} picked={picked} onChange={(next) => draft.set("picked", JSON.stringify(next))} />
        ) : (
          <p className="form-text m-0">
            {t("选择社区后勾选楼栋。可以换社区继续勾选。", "Choose a community to pick its buildings. You can go on in another.")}
          </p>
        )}
        <p role="status" className="m-0">
          <strong>{t(`已选 ${ids.length} 栋，${people} 人`, `Buildings: ${ids.length}, people: ${people}`)}</strong>{" "}
          <span className="text-body-secondary">{chosen.map(([name]) => name).join(t("、", ", "))}</span>
        </p>
      </Form>
    </Panel>
  );
}
