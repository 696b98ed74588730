/** The district's code, holidays and time zone. */

import type { ReactNode } from "react";
import { rpc, type Api, type Input } from "../../api/client";
import { useRpc } from "../../api/queries";
import { actor } from "../../api/session";
import { t } from "../../i18n";
import { FormButton } from "../../ui/FormButton";
import { Field } from "../../ui/forms";
import { Facts, Panel } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { today } from "./api";

const HOLIDAYS = "holidays ";
const SAVED = t("设置已保存", "Saved");

const change = (input: Input<"Subsidies/ChangeSetting">): Promise<unknown> =>
  rpc("Subsidies/ChangeSetting", { ...input, actor: actor() });

function District({ code }: { code: string }): ReactNode {
  return (
    <FormButton
      variant={code ? "secondary" : "primary"}
      title={t("设置本区", "Set the district")}
      name="settings.district"
      initial={{ district: code, replace: "" }}
      onSubmit={({ district, replace }) => change({ district: district.trim(), replace: replace !== "" })}
      done={SAVED}
    >
      <Field
        name="district"
        inputMode="numeric"
        pattern="\s*\d{6}\s*"
        label={t("本区的区划代码", "The district's code")}
        help={t("六位数字。政策中的“户籍在本区”按它判断。", "Six digits. It decides who is registered in the district.")}
        required
      />
      {code && (
        <Field
          name="replace"
          type="checkbox"
          label={t(`确认替换 ${code}：所有人将重新比对`, `Replace ${code}, and match everybody again`)}
        />
      )}
    </FormButton>
  );
}

/** A line is a day, or a first and a last day. */
function days(text: string): string[][] {
  return text
    .split("\n")
    .filter((line) => line.trim())
    .map((line) => {
      const found = [...line.normalize("NFKC").matchAll(/(\d{4})\D(\d\d?)\D(\d\d?)/g)];
      if (found.length === 0 || found.length > 2)
        throw new Error(t(`看不懂“${line}”。请写作 2028-01-01。`, `“${line}” is no day: write 2028-01-01.`));
      return found.map(([, year, month = "", day = ""]) => `${year}-${month.padStart(2, "0")}-${day.padStart(2, "0")}`);
    });
}

function Holidays({ years }: { years: string[] }): ReactNode {
  const initial = { year: String(Number(years.at(-1) ?? today().slice(0, 4)) + 1), notice: "", off: "", work: "" };
  function load({ year, notice, off, work }: typeof initial): Promise<unknown> {
    const values = {
      year: Number(year),
      notice,
      off: days(off).map((range) => [range[0], range.at(-1)]),
      work: days(work).flat(),
    };
    return change({
      holidays: ["[[year]]", ...Object.entries(values).map(([key, value]) => `${key} = ${JSON.stringify(value)}`)].join("\n"),
    });
  }
  return (
    <FormButton title={t("录入节假日", "Enter holidays")} name="settings.holidays" initial={initial} onSubmit={load} done={SAVED}>
      <p className="m-0">
        {t(
          "办理期限按工作日计算。录入的内容将替换该年的全部安排。",
          "Deadlines count working days. This replaces the whole year.",
        )}
      </p>
      <Field name="year" type="number" min={2000} max={2099} label={t("年度", "Year")} required />
      <Field name="notice" label={t("依据的通知", "The State Council's notice")} required />
      <Field
        name="off"
        rows={5}
        label={t("放假日期", "Days off")}
        help={t("每行一段，如：2028-10-01 至 2028-10-08", "One range a line: 2028-10-01 to 2028-10-08")}
        required
      />
      <Field
        name="work"
        rows={3}
        label={t("调休上班的周末", "Weekend days that are worked")}
        help={t("每行一天", "One a line")}
      />
    </FormButton>
  );
}

function TimeZone({ zone }: { zone: string }): ReactNode {
  return (
    <FormButton
      title={t("设置时区", "Set the time zone")}
      name="settings.zone"
      initial={{ time_zone: zone }}
      onSubmit={change}
      done={SAVED}
    >
      <Field
        name="time_zone"
        label={t("时区", "Time zone")}
        help={t("北京时间为 Asia/Shanghai。", "Such as Asia/Shanghai or +06:00.")}
        required
      />
    </FormButton>
  );
}

function Values({ settings, warnings }: Api["DistrictSettings"]): ReactNode {
  const value = (name: string): string => settings.find((setting) => setting.name === name)?.value ?? "";
  const years = settings.filter(({ name }) => name.startsWith(HOLIDAYS)).map(({ name }) => name.slice(HOLIDAYS.length));
  const zone = value("time zone");
  return (
    <div className="stack">
      {warnings.map((warning) => (
        <p key={warning} className="alert alert-warning m-0 py-2">
          {warning}
        </p>
      ))}
      <Facts
        facts={[
          [t("本区区划代码", "District"), value("district") || t("未设置", "not set")],
          [t("已有节假日安排的年度", "Years with holidays"), years.join(t("、", ", "))],
          [t("时区", "Time zone"), ["Asia/Shanghai", "+08:00"].includes(zone) ? t("北京时间", zone) : zone],
        ]}
      />
      <div className="actions">
        <District code={value("district")} />
        <Holidays years={years} />
        <TimeZone zone={zone} />
      </div>
    </div>
  );
}

export function Settings(): ReactNode {
  return (
    <Panel title={t("本区设置", "The district's settings")}>
      <Loaded query={useRpc("Subsidies/GetSettings", {})}>{(settings) => <Values {...settings} />}</Loaded>
    </Panel>
  );
}
