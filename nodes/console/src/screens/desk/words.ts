/** The words for cases. They are those of the data dictionary, kept here so that an alarm waits for no request. */

import { labels, t } from "../../i18n";
import type { Tone } from "../../ui/layout";
import { modelLabel } from "../models/words";

export const KINDS = {
  gas_leak: t("燃气泄漏", "Gas leak"), gas_trace: t("燃气微量", "Trace of gas"),
  carbon_monoxide: t("一氧化碳", "Carbon monoxide"), smoke: t("烟雾", "Smoke"), sos: t("紧急呼叫", "Emergency call"),
  fall: t("跌倒", "Fall"), no_breath: t("无呼吸", "No breath"), breath_low: t("呼吸过缓", "Breath too slow"),
  breath_high: t("呼吸过快", "Breath too fast"), breath_unusual: t("夜间呼吸异常", "Unusual breath at night"),
  heart_low: t("心率过低", "Heart too slow"), heart_high: t("心率过高", "Heart too fast"),
  inactivity: t("长时间无活动", "Nobody moves"), door_not_opened: t("长时间未开门", "Door not opened"),
  out_of_bed: t("离床未归", "Not back in bed"), long_out_of_bed: t("夜间离床过久", "Long out of bed"),
  gone_at_night: t("夜间外出未归", "Out at night and not back"), wandering: t("夜间徘徊", "Wandering at night"),
  water_leak: t("漏水", "Water leak"), tamper: t("设备被拆", "Device tampered with"),
  device_offline: t("设备离线", "Device offline"), device_fault: t("设备故障", "Device fault"),
  flapping: t("传感器反复跳变", "A sensor keeps changing"),
  battery_low: t("电量低", "Battery low"), battery_critical: t("电量将尽", "Battery nearly empty"),
  end_of_life: t("到期更换", "End of life"), outage: t("停电断网", "Outage"), drill: t("演练", "Drill"),
};
/** A case that a model opens has the model's name as its kind. */
export const kindLabel = (kind: string): string => modelLabel(labels(KINDS)(kind));

export const severityLabel = labels({
  critical: t("危急", "Critical"), major: t("重要", "Major"), minor: t("一般", "Minor"),
});

export function severityTone(code: string): Tone {
  return code === "critical" ? "danger" : code === "major" ? "warning" : "secondary";
}

type Graded = { category: string; severity: string };

/** What a case is marked as: by severity alone a fall would look like a flat battery. */
export function gradeLabel({ category, severity }: Graded): string {
  if (category === "upkeep") return t("维护", "Upkeep");
  return category === "danger" && severity !== "critical" ? t("险情", "Danger") : severityLabel(severity);
}

export function gradeTone({ category, severity }: Graded): Tone {
  return category === "danger" ? "danger" : category === "upkeep" ? "secondary" : severityTone(severity);
}

export const workLabel = labels({
  new: t("新", "New"), l1_notified: t("待确认", "To be acknowledged"), l1_ack: t("已确认", "Acknowledged"),
  dispatched: t("已派人", "Somebody sent"), en_route: t("途中", "On the way"), on_site: t("已到场", "On site"),
  feedback: t("已反馈", "Reported back"), verified: t("已核实", "Verified"), closed: t("已办结", "Closed"),
});

/** The state of work, unless the case is still checking in. */
export function stateLabel({ work, check_in }: { work: string; check_in?: { asking: string } }): string {
  if (!check_in?.asking) return workLabel(work);
  return check_in.asking === "family" ? t("询问家属中", "Asking the family") : t("询问本人中", "Asking the resident");
}

export const eventKindLabel = labels({
  door: t("门磁", "Front door"), motion: t("人体感应", "Motion"), smoke: t("烟感", "Smoke"), gas: t("燃气", "Gas"),
  co: t("一氧化碳", "Carbon monoxide"), respiration: t("呼吸", "Respiration"), heart_rate: t("心率", "Heart rate"),
  bed: t("床垫", "Bed"), water: t("水浸", "Water"), heartbeat: t("心跳", "Sign of life of a device"),
  battery: t("电量", "Battery"), sos: t("紧急呼叫", "Emergency call"), meal: t("用餐", "Meal"),
  temperature: t("温度", "Temperature"), humidity: t("湿度", "Humidity"), light: t("光照", "Light"),
  contact: t("门窗", "Contact indoors"), pressure: t("压力", "Pressure"), gait_speed: t("步速", "Gait speed"),
  steps: t("步数", "Steps"), fall: t("跌倒", "Fall"), help: t("求助", "Call for help"), offline: t("离线", "Offline"),
  tamper: t("设备被拆", "Tampered with"), acceleration: t("加速度", "Acceleration"),
  "gas.alarm": t("燃气报警", "Gas alarm"), "co.alarm": t("一氧化碳报警", "Carbon monoxide alarm"),
  "heat.alarm": t("高温报警", "Heat alarm"), "respiration.alarm": t("呼吸报警", "Breathing alarm"),
  "heart_high.alarm": t("心率过高报警", "High pulse alarm"), "heart_low.alarm": t("心率过低报警", "Low pulse alarm"),
  "inactivity.alarm": t("静止报警", "Stillness alarm"), "water.alarm": t("水浸报警", "Water alarm"),
  "battery.alarm": t("低电量报警", "Battery alarm"), "fault.alarm": t("故障报警", "Fault alarm"),
});
