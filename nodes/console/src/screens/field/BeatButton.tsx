/** Chooses the community or grid whose visits and tasks are shown. */

import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { rpc } from "../../api/client";
import { useRpc } from "../../api/queries";
import { t } from "../../i18n";
import { useStore } from "../../store";
import { Field, Form, useDraft } from "../../ui/forms";
import { Dialog } from "../../ui/layout";
import { PlacePicker } from "../../ui/PlacePicker";
import { kindOf, placeName } from "../../ui/places";
import { joined } from "../people/describe";
import { beat, chosenOrOnly, setBeat } from "./day";

function BeatForm({ onClose }: { onClose: () => void }): ReactNode {
  const draft = useDraft("beat", { region: beat().get().region, grid_id: beat().get().grid_id });
  const region = chosenOrOnly(draft.values.region);
  const isCommunity = region !== "" && kindOf(region) === "community";
  const parts = useRpc("People/ListPlaces", { kind: "community", code: region }, { enabled: isCommunity }).data?.places ?? [];
  const grids = parts.filter(({ kind }) => kind === "grid").map((grid) => [grid.code, placeName(grid)] as const);
  async function choose({ grid_id }: typeof draft.values): Promise<void> {
    const path = region ? (await rpc("People/ListPlaces", { kind: kindOf(region), code: region, limit: 1 })).path : [];
    setBeat({ region, grid_id, title: joined(...path.slice(-1).map(placeName), grids.find(([code]) => code === grid_id)?.[1]) });
    onClose();
  }
  function setRegion(code: string): void {
    draft.set("region", code);
    draft.set("grid_id", "");
  }
  return (
    <Dialog title={t("我的片区", "My area")} onClose={onClose}>
      <Form draft={draft} submit={t("确定", "Show its work")} onSubmit={choose}>
        <PlacePicker label={t("区域", "Region")} value={draft.values.region} onChange={setRegion} />
        {grids.length > 0 && <Field name="grid_id" label={t("网格", "Grid")} options={[["", t("全部", "All")], ...grids]} />}
      </Form>
    </Dialog>
  );
}

export function BeatButton(): ReactNode {
  const chosen = useStore(beat());
  const [isChoosing, setChoosing] = useState(false);
  return (
    <>
      <Button variant="secondary" onClick={() => setChoosing(true)}>
        {t("片区：", "Area: ")}
        {chosen.title || t("全部", "all of mine")}
      </Button>
      {isChoosing && <BeatForm onClose={() => setChoosing(false)} />}
    </>
  );
}
