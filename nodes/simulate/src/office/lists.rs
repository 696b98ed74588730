//! The lists of two months.

use super::citizen::{Citizen, MONTH_DAYS, community_name};
use super::typing::{mistyped, retyped};
use crate::District;
use crate::calendar::day_name;
use crate::dice::{Dice, Realm};
use crate::economy::Class;
use crate::home::Living;
use crate::kit::Device;
use crate::places::street_in_chinese;
use std::collections::BTreeMap;

type Row = Vec<String>;

macro_rules! row {
    ($($cell:expr),* $(,)?) => { vec![$($cell.to_string()),*] };
}

/// One file. A CSV file has one sheet.
#[derive(Debug)]
pub struct List {
    pub path: String,
    pub sheets: BTreeMap<String, Vec<Row>>,
}

/// The lists as they stood some days before the day of the registers.
struct Office<'a> {
    district: &'a District,
    citizens: &'a [Citizen],
    ago: i32,
}

/// Last month's lists, and in `next-month/` the roster and the funeral list that follow them.
pub fn lists<'a>(
    district: &'a District,
    citizens: &'a [Citizen],
) -> impl Iterator<Item = List> + 'a {
    let first = [
        Office::divisions,
        Office::aid,
        Office::disabilities,
        Office::devices,
        Office::roster,
        Office::funerals,
    ];
    let next = [Office::roster, Office::funerals];
    let all = first.map(|list| (list, MONTH_DAYS)).into_iter().chain(next.map(|list| (list, 0)));
    all.map(move |(list, ago)| list(&Office { district, citizens, ago }))
}

fn sex(citizen: &Citizen) -> &'static str {
    if citizen.female { "女" } else { "男" }
}

impl Office<'_> {
    fn day(&self) -> String {
        day_name(self.district.plan.today() - self.ago)
    }

    fn name(&self) -> String {
        format!("{}区", self.district.plan.name().0)
    }

    fn folder(&self) -> &'static str {
        if self.ago == 0 { "next-month/" } else { "" }
    }

    fn dice(&self, citizen: &Citizen, part: u64) -> Dice {
        Dice::new(self.district.plan.seed, Realm::Office, u64::from(citizen.index), part)
    }

    fn household(&self, citizen: &Citizen) -> u32 {
        self.district.people[citizen.index as usize].household
    }

    /// Whether the first month's funeral list has this person.
    fn died_earlier(&self, citizen: &Citizen) -> bool {
        self.district.people[citizen.index as usize].died_days > Some(MONTH_DAYS)
    }

    fn csv(&self, title: &str, headings: &str, rows: impl Iterator<Item = Row>) -> List {
        let rows =
            [headings.split(' ').map(str::to_owned).collect()].into_iter().chain(rows).collect();
        let path = format!("{}{title}_{}.csv", self.folder(), self.day().replace('-', ""));
        List { path, sheets: [(String::new(), rows)].into() }
    }

    /// A sheet for each street, with a title, a date, numbered rows and a footer.
    fn workbook<'s>(
        &self,
        title: &str,
        headings: &str,
        rows: impl Iterator<Item = (&'s str, Row)>,
    ) -> List {
        let head = vec![
            row![format!("{}{title}", self.name())],
            row![
                format!("填报单位（盖章）：{}民政局", self.name()),
                "",
                "",
                format!("填报日期：{}", self.day())
            ],
            ["序号"].into_iter().chain(headings.split(' ')).map(str::to_owned).collect(),
        ];
        let mut sheets = BTreeMap::new();
        for (street, mut row) in rows {
            let sheet = sheets.entry(street.to_owned()).or_insert_with(|| head.clone());
            row.insert(0, (sheet.len() - head.len() + 1).to_string());
            sheet.push(row);
        }
        for sheet in sheets.values_mut() {
            sheet.push(row!["填表人：", "", "审核人："]);
        }
        let name = title.trim_start_matches("户籍");
        List { path: format!("{}{name}.xlsx", self.folder()), sheets }
    }

    fn divisions(&self) -> List {
        let ground = &self.district.ground;
        let streets =
            (0..ground.streets).map(|it| row![ground.street_code(it)[..9], street_in_chinese(it)]);
        let communities =
            (0..ground.communities).map(|it| row![ground.community_code(it), community_name(it)]);
        self.csv(
            "行政区划",
            "区划代码 名称",
            [row![self.district.plan.district, self.name()]]
                .into_iter()
                .chain(streets)
                .chain(communities),
        )
    }

    /// It lists the dead for a month too long, and one person in a hundred a second time.
    fn roster(&self) -> List {
        let is_next = self.ago == 0;
        let listed = self
            .citizens
            .iter()
            .filter(|it| !(is_next && (it.moved_away || self.died_earlier(it))));
        let rows = listed.flat_map(|citizen| {
            let mut dice = self.dice(citizen, 2);
            let address = citizen.moved_to.as_ref().filter(|_| is_next).unwrap_or(&citizen.address);
            let mut written = Citizen { address: address.clone(), ..citizen.clone() };
            let duplicate = dice.chance(0.01).then(|| retyped(&written, self.district.plan.seed));
            written.number = match dice.weighted(&[0.7, 0.25, 0.05]) {
                0 => citizen.number.clone(),
                1 => citizen.number.to_lowercase(),
                _ => [&citizen.number[..6], &citizen.number[8..17]].concat(),
            };
            [written]
                .into_iter()
                .chain(duplicate)
                .map(|it| (address.street.as_str(), self.roster_row(&it)))
        });
        let headings = "镇街 村社 姓名 性别 出生日期 身份证号 联系电话 住址 居住情况 紧急联系人 与老人关系 紧急联系人电话";
        self.workbook("户籍老年人花名册", headings, rows)
    }

    fn roster_row(&self, citizen: &Citizen) -> Row {
        let Citizen { index, name, born, number, phone, address, contact, contact_phone, .. } =
            citizen;
        let living = match self.district.households[self.household(citizen) as usize].living {
            Living::Alone => "独居",
            Living::Couple | Living::PureElder => "与配偶同住",
            Living::Grand | Living::Other => "与子女同住",
        };
        let (home, child) =
            (address.spelled(*index), if index.is_multiple_of(2) { "女儿" } else { "儿子" });
        row![
            address.street,
            address.community,
            name,
            sex(citizen),
            born,
            number,
            phone,
            home,
            living,
            contact,
            child,
            contact_phone
        ]
    }

    /// Three numbers in ten are mistyped.
    fn funerals(&self) -> List {
        let dead = self.citizens.iter().filter(|it| self.died_earlier(it) == (self.ago > 0));
        let rows = dead.filter_map(|it| {
            let (died, mut dice) = (it.died.as_ref()?, self.dice(it, 3));
            let number =
                if dice.chance(0.3) { mistyped(&it.number, &mut dice) } else { it.number.clone() };
            Some(row![
                format!("HH{:08}", it.index),
                it.name,
                sex(it),
                it.born,
                number,
                died.replace('-', "/")
            ])
        });
        self.csv("殡葬火化名单", "火化证号 逝者姓名 性别 出生日期 身份证号 死亡日期", rows)
    }

    fn disabilities(&self) -> List {
        const KINDS: [&str; 7] = ["视力", "听力", "言语", "肢体", "智力", "精神", "多重"];
        let rows = self.citizens.iter().filter_map(|it| {
            let (kind, level) = self.district.register(it.index).disability?;
            let certificate =
                format!("{}{}{level}", it.number, KINDS.iter().position(|each| *each == kind)? + 1);
            Some(row![
                it.name,
                certificate,
                kind,
                ["一级", "二级", "三级", "四级"][level as usize - 1]
            ])
        });
        self.csv("残联持证名单", "姓名 残疾证号 残疾类别 残疾等级", rows)
    }

    fn aid(&self) -> List {
        let (mut rows, day) = (Vec::new(), self.district.plan.today() - self.ago);
        for members in self.citizens.chunk_by(|a, b| self.household(a) == self.household(b)) {
            let (head, family) = (&members[0], self.district.family(self.household(&members[0])));
            let (economy, size) = (family.known(day), family.size(day));
            if matches!(economy.class, Class::Dibao) && size > 0 {
                let income = economy.income_pc.round();
                rows.extend(members.iter().map(|it| {
                    row![head.name, head.number, it.name, it.number, size, income, "低保"]
                }));
            }
        }
        self.csv(
            "低保名单",
            "户主姓名 户主身份证号 成员姓名 身份证号 保障人数 家庭月人均收入 救助类别",
            rows.into_iter(),
        )
    }

    /// The devices have the ids that the district's events carry.
    fn devices(&self) -> List {
        const KINDS: [(Device, &str); 6] = [
            (Device::Door, "门磁"),
            (Device::Smoke, "烟感"),
            (Device::Gas, "燃气报警器"),
            (Device::Resp, "呼吸监测"),
            (Device::Motion, "人体红外"),
            (Device::Gateway, "网关"),
        ];
        let rows = self.district.homes.iter().flat_map(|home| {
            let user =
                &self.citizens[self.district.households[home.household as usize].first as usize];
            let address = user.address.spelled(user.index + 1);
            KINDS.map(|(device, kind)| row![home.device_id(device), kind, user.name, address])
        });
        self.csv("设备安装清单", "设备编号 设备类型 用户姓名 安装地址", rows)
    }
}
