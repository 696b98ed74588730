import type { ReactNode } from "react";
import { Link } from "wouter";
import { can, session } from "../../api/session";
import { t } from "../../i18n";
import { FALSE_CASES } from "./address";

/** For the screens on which rules and models are changed. */
export function FalseCasesLink(): ReactNode {
  return (
    can("see_figures") &&
    !session.me.is_city && (
      <Link to={FALSE_CASES} className="btn btn-link">
        {t("误报与阈值", "False cases")}
      </Link>
    )
  );
}
