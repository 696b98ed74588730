import type { ReactNode } from "react";
import { Link } from "wouter";
import type { Api } from "../../api/client";
import { usePages } from "../../api/queries";
import { t } from "../../i18n";
import { UNKNOWN } from "../../ui/format";
import { Empty, Panel, Tag } from "../../ui/layout";
import { Loaded, More } from "../../ui/Loaded";
import { placeName } from "../../ui/places";
import { addressText } from "../people/describe";

function row({ resident_key, name, age, living, home }: Api["Person"]): ReactNode {
  return (
    <li key={resident_key}>
      <Link to={`/people/${encodeURIComponent(resident_key)}`}>
        <span className="overview-name">
          {name || t("姓名不详", "Name unknown")} {living === "alone" && <Tag tone="info">{t("独居", "alone")}</Tag>}
        </span>
        <small>{age === undefined ? `${t("年龄", "Age ")}${UNKNOWN}` : t(`${age} 岁`, `aged ${age}`)}</small>
        <small className="overview-name">{addressText(home && { ...home, street: "", community: "" })}</small>
      </Link>
    </li>
  );
}

/** Who lives in a community, a grid or a building. Each leads to their portrait. */
export function Residents({ place }: { place: Api["Place"] }): ReactNode {
  const pages = usePages("People/ListResidents", { kind: place.kind, code: place.code });
  return (
    <Panel title={t(`${placeName(place)}的居民`, `Residents of ${placeName(place)}`)} className="overview-residents">
      <Loaded query={pages}>
        {(read) =>
          read[0]?.people.length ? (
            <div className="overview-scroll">
              <ul>{read.flatMap((page) => page.people).map(row)}</ul>
              <More query={pages} />
            </div>
          ) : (
            <Empty title={t("这里没有在册居民", "Nobody is registered here")}>
              {t("请选择其他地点。", "Choose another place.")}
            </Empty>
          )
        }
      </Loaded>
    </Panel>
  );
}
