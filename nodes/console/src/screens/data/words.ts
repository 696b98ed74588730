import { useRpc } from "../../api/queries";
import { labels, t } from "../../i18n";

export const NONE = "—";

/** The kinds of list, in the order in which a bureau needs them. */
export const KINDS = {
  divisions: t("行政区划", "Region codes"),
  roster: t("老年人花名册", "Roster of residents"),
  assistance: t("低保、特困名册", "Assistance list"),
  disability: t("持证残疾人名单", "Disability list"),
  devices: t("设备安装清单", "Installed devices"),
  deaths: t("死亡人员名单", "Deaths"),
  departures: t("迁出人员名单", "Departures"),
  stops: t("停发、停保名单", "Stopped benefits"),
  service_record: t("服务工单", "Service orders"),
  org_month: t("机构月报", "Monthly reports"),
  subsidy: t("申请和发放台账", "Applications and grants"),
  coordinates: t("经纬度", "Coordinates"),
  organisations: t("机构名录", "Organisations"),
  outlines: t("区划边界", "Outlines of regions"),
};

/** What a column can become, other than a column of a register. */
const FIELDS: Record<string, string> = {
  name: t("姓名", "Name"),
  number: t("身份证号", "Citizen number"),
  document_type: t("证件类型", "Type of document"),
  disability_number: t("残疾证号", "Disability certificate"),
  sex: t("性别", "Sex"),
  birth: t("出生日期", "Birth"),
  phone: t("本人电话", "Own telephone"),
  phone2: t("本人备用电话", "Second telephone"),
  bank_account: t("银行账号", "Bank account"),
  bank: t("开户行", "Bank"),
  account_holder: t("开户人", "Account holder"),
  state: t("状态或核查结果", "State or result"),
  ended: t("停发日期", "First day without the benefit"),
  reason: t("停发原因", "Reason for the end"),
  organisation: t("机构", "Organisation"),
  wearer: t("佩戴人", "Wearer"),
  head_name: t("户主姓名", "Head of household"),
  head_number: t("户主身份证号", "Head's citizen number"),
  head_relation: t("与户主关系", "Relation to the head"),
  household_number: t("户号", "Household number"),
  address: t("住址", "Address"),
  registered_address: t("户籍地址", "Registered address"),
  district: t("区县", "District"),
  street: t("镇街", "Street"),
  community: t("村社", "Community"),
  grid: t("网格", "Grid"),
  estate: t("小区", "Estate"),
  building: t("楼幢", "Building"),
  unit: t("单元", "Unit"),
  room: t("室号", "Room"),
  village_group: t("村民小组", "Village group"),
  house_number: t("门牌号", "House number"),
  departed: t("迁出日期", "Day of departure"),
  region_code: t("区划代码", "Region code"),
  region_name: t("区划名称", "Region name"),
  parent_code: t("上级区划代码", "Parent's code"),
  longitude: t("经度", "Longitude"),
  latitude: t("纬度", "Latitude"),
  datum: t("坐标系", "Datum"),
  outline: t("边界", "Outline"),
  ignore: t("不导入", "Left out"),
  unknown: t("未识别，不导入", "Not recognised, left out"),
};

const contactLabel = labels({ name: t("姓名", "name"), relation: t("关系", "relation"), phone: t("电话", "telephone") });
const CONTACT = /^contact(\d+)\.(\w+)$/;
const NAMES_MAX = 200;

/** Titles from the node's dictionary for tables and `TABLE.COLUMN`, and the words above for everything else. */
export function useTitles(names: string[]): (name: string) => string {
  const own: Record<string, string> = { ...KINDS, ...FIELDS, skip: t("不导入这张表", "Skip this sheet") };
  const columns = [...new Set(names)].filter((name) => name && !Object.hasOwn(own, name) && !CONTACT.test(name)).sort();
  const known = useRpc("Feeds/ListCodes", { columns: columns.slice(0, NAMES_MAX) }, { enabled: columns.length > 0 }).data
    ?.columns;
  return (name) => {
    const [, place, field] = CONTACT.exec(name) ?? [];
    if (field) return t(`联系人${place}${contactLabel(field)}`, `Contact ${place}: ${contactLabel(field)}`);
    const found = known?.find(({ column }) => column === name);
    return found ? t(found.title_zh, found.title) : labels(own)(name);
  };
}

/** The titles of a column's codes. */
export function useCodes(column: string): (code: string) => string {
  const codes = useRpc("Feeds/ListCodes", { columns: [column] }, { staleTime: Infinity }).data?.columns[0]?.codes ?? [];
  return labels(Object.fromEntries(codes.map(({ code, title, title_zh }) => [code, t(title_zh, title)])));
}
