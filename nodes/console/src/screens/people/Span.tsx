import type { ReactNode } from "react";
import { Button } from "react-bootstrap";
import { t } from "../../i18n";
import { duration } from "../../ui/format";

/** Chooses how far back a curve goes. */
export function Span({
  hours,
  choices,
  onChange,
}: {
  hours: number;
  choices: number[];
  onChange: (hours: number) => void;
}): ReactNode {
  return (
    <div role="group" aria-label={t("时间范围", "Period")} className="btn-group btn-group-sm">
      {choices.map((choice) => (
        <Button
          key={choice}
          variant={choice === hours ? "primary" : "secondary"}
          aria-pressed={choice === hours}
          onClick={() => onChange(choice)}
        >
          {choice === 1 ? t("1 小时", "1 h") : duration(choice * 3600e6)}
        </Button>
      ))}
    </div>
  );
}
