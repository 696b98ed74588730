//! The district, street and community at the start of an address.

use crate::agree;
use crate::text::numeral;
use std::collections::HashMap;

const DISTRICT: usize = 2;
const STREET: usize = 3;
const COMMUNITY: usize = 4;

/// From province to community: how names end, the longer ending first.
const ENDINGS: [&[&str]; 5] = [
    &["省", "自治区"],
    &["市", "自治州"],
    &["区", "县", "市", "旗"],
    &["街道办事处", "街道办", "街道", "镇", "乡"],
    &[
        "社区居民委员会",
        "社区居委会",
        "居民委员会",
        "居委会",
        "社区",
        "村民委员会",
        "村委会",
        "村委",
        "行政村",
        "村",
    ],
];
/// How many characters may precede the ending of a name that the gazetteer lacks.
const STEM_CHARS_MAX: [usize; 5] = [5, 7, 6, 10, 14];

#[derive(Clone, Debug)]
pub struct Region {
    pub code: String,
    pub parent: String,
    /// 1 for a province to 5 for a community.
    pub level: usize,
    pub name: String,
}

/// Names without their endings. An empty field is unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Area {
    pub district: String,
    pub street: String,
    pub community: String,
    /// The code of the community.
    pub code: String,
}

impl Area {
    pub fn agrees_with(&self, other: &Self) -> bool {
        if !self.code.is_empty() && !other.code.is_empty() {
            return self.code == other.code;
        }
        agree(&self.community, &other.community)
            && agree(&self.street, &other.street)
            && agree(&self.district, &other.district)
    }
}

/// The regions of an address as they are written, by level.
#[derive(Default)]
pub(crate) struct Names<'a> {
    levels: [&'a str; 5],
    code: Option<&'a str>,
}

impl Names<'_> {
    /// Names without an ending get one, so that the text can be parsed again.
    pub(crate) fn written(&self) -> String {
        let [.., district, street, community] = self.levels;
        let ending = |name: &str, level, ending| {
            let is_bare = stem(name, level) == name && (1..=3).contains(&name.chars().count());
            if is_bare && !name.ends_with('区') { ending } else { "" }
        };
        [
            district,
            street,
            ending(street, STREET, "街道"),
            community,
            ending(community, COMMUNITY, "社区"),
        ]
        .concat()
    }
}

/// Addresses name `柳桥社区 (Willow Bridge Community)` by its Chinese part.
fn without_translation(name: &str) -> &str {
    let parts = name.strip_suffix(')').and_then(|it| it.split_once(" ("));
    parts.filter(|(own, other)| !own.is_ascii() && other.is_ascii()).map_or(name, |(own, _)| own)
}

/// 管村, 管村村 and 管村村委会 have one stem.
fn stem(name: &str, level: usize) -> &str {
    let stem = ENDINGS[level].iter().find_map(|it| name.strip_suffix(it)).unwrap_or(name);
    if level == COMMUNITY { stem.trim_end_matches('村') } else { stem }
}

/// The known regions. Addresses are parsed without any, too, but then get no codes.
#[derive(Debug, Default)]
pub struct Gazetteer {
    regions: HashMap<String, Region>,
    /// By level and stem.
    codes: [HashMap<String, Vec<String>>; 5],
    /// Streets and communities with none of the usual endings, such as 红山农场.
    unusual: [Vec<String>; 5],
    successors: HashMap<String, String>,
}

impl Gazetteer {
    /// A region that is added again answers to its earlier name, too.
    pub fn add(&mut self, mut region: Region) {
        region.name = without_translation(&region.name).into();
        let level = region.level.clamp(1, 5) - 1;
        let stem = stem(&region.name, level);
        if !stem.is_empty() {
            let codes = self.codes[level].entry(stem.to_owned()).or_default();
            if codes.is_empty() && stem == region.name && stem.chars().count() > 2 {
                self.unusual[level].push(stem.to_owned());
            }
            if !codes.contains(&region.code) {
                codes.push(region.code.clone());
            }
        }
        self.regions.insert(region.code.clone(), region);
    }

    /// From now on the name and the code of a community mean its successor.
    pub fn add_successor(&mut self, code: String, successor: String) {
        self.successors.insert(code, successor);
    }

    pub fn is_empty(&self) -> bool {
        self.regions.is_empty()
    }

    pub fn region(&self, code: &str) -> Option<&Region> {
        self.regions.get(code)
    }

    /// The only region of a level, from 1 to 5, that has this name.
    pub fn find(&self, level: usize, name: &str) -> Option<&Region> {
        match self.named(level.clamp(1, 5) - 1, without_translation(name)) {
            [code] => self.region(code),
            _ => None,
        }
    }

    pub fn area(&self, community: &str) -> Option<Area> {
        let mut community = self.region(community)?;
        // Only a new code for the same name is followed: merged villages each keep their 1组1号.
        for _ in 0..self.successors.len() {
            let next = self.successors.get(&community.code).and_then(|it| self.region(it));
            let Some(next) =
                next.filter(|it| stem(&it.name, COMMUNITY) == stem(&community.name, COMMUNITY))
            else {
                break;
            };
            community = next;
        }
        let street = self.region(&community.parent);
        let district = street.and_then(|it| self.region(&it.parent));
        let name = |region: Option<&Region>, level| {
            region.map_or("", |it| stem(&it.name, level)).to_owned()
        };
        Some(Area {
            district: name(district, DISTRICT),
            street: name(street, STREET),
            community: name(Some(community), COMMUNITY),
            code: community.code.clone(),
        })
    }

    fn named(&self, level: usize, name: &str) -> &[String] {
        let codes = &self.codes[level];
        codes.get(stem(name, level)).or_else(|| codes.get(name)).map_or(&[], Vec::as_slice)
    }

    fn knows(&self, level: usize, name: &str) -> bool {
        !self.named(level, name).is_empty()
    }

    /// The regions that the columns and the text name, and the rest of the text.
    pub(crate) fn split<'a>(
        &'a self,
        street: &'a str,
        community: &'a str,
        text: &'a str,
    ) -> (Names<'a>, &'a str) {
        let columns = self.columns(street, community);
        let (mut names, mut rest) = self.leading_names(text);
        let (own, given) = (names.levels[COMMUNITY], columns.levels[COMMUNITY]);
        let differs =
            !own.is_empty() && !given.is_empty() && stem(own, COMMUNITY) != stem(given, COMMUNITY);
        if differs && own.ends_with('村') && !self.knows(COMMUNITY, own) {
            // A hamlet or an estate within the column's community.
            rest = &text[text.len() - rest.len() - own.len()..];
            names.levels[COMMUNITY] = "";
        } else if differs
            && !self.knows(COMMUNITY, own)
            && self.knows(COMMUNITY, given)
            && own.chars().next() == given.chars().next()
        {
            // The column has the right spelling.
            names.levels[COMMUNITY] = "";
        } else if differs
            || !agree(stem(names.levels[STREET], STREET), stem(columns.levels[STREET], STREET))
        {
            return (names, rest);
        }
        for (name, given) in
            names.levels.iter_mut().zip(columns.levels).filter(|it| it.0.is_empty())
        {
            *name = given;
        }
        names.code = columns.code;
        // 岩上8组19号
        if let Some(end) = rest.find(|it: char| it.is_ascii_digit())
            && names.levels[COMMUNITY].is_empty()
            && rest.contains('组')
            && self.knows(COMMUNITY, &rest[..end])
        {
            (names.levels[COMMUNITY], rest) = rest.split_at(end);
        }
        (names, rest)
    }

    fn columns<'a>(&'a self, street: &'a str, community: &'a str) -> Names<'a> {
        let mut names = Names::default();
        for (level, text) in [(STREET, street), (COMMUNITY, community)] {
            if text.is_ascii() {
                let region = self.region(&format!("{text:0<12}"));
                names.levels[level] = region.map_or(text, |it| &it.name);
                names.code = region.filter(|it| it.level == 5).map(|it| it.code.as_str());
            } else if let Some(region) = self.find(level + 1, text) {
                names.levels[level] = &region.name;
            } else {
                let (found, rest) = self.leading_names(text);
                names.levels[level] = rest;
                for (name, found) in
                    names.levels.iter_mut().zip(found.levels).filter(|it| !it.1.is_empty())
                {
                    *name = found;
                }
            }
        }
        names
    }

    fn leading_names<'a>(&self, text: &'a str) -> (Names<'a>, &'a str) {
        let (mut names, mut rest) = (Names::default(), text);
        for level in 0..=COMMUNITY {
            let Some(end) = self.name_end(level, rest) else { continue };
            (names.levels[level], rest) = rest.split_at(end);
            let name = names.levels[level];
            if level == 1 && self.knows(DISTRICT, name) {
                names.levels[DISTRICT] = name;
            }
            // In 杭州萧山区 and 北干银河社区 the larger region has no ending.
            if level >= DISTRICT && !self.knows(level, name) {
                let mut halves = name.char_indices().skip(2).map(|(at, _)| name.split_at(at));
                let found = halves.find(|(before, name)| {
                    self.knows(level, name)
                        && (level < COMMUNITY
                            || self.knows(STREET, before)
                            || self.knows(DISTRICT, before))
                });
                if let Some((before, name)) = found {
                    names.levels[level] = name;
                    if self.knows(level - 1, before) {
                        names.levels[level - 1] = before;
                    }
                }
            }
        }
        (names, rest)
    }

    /// The length of the name of this level that the text begins with.
    fn name_end(&self, level: usize, text: &str) -> Option<usize> {
        let (mut known, mut guessed) = (None, None);
        let mut taken = 0;
        for (at, letter) in text.char_indices().skip(1).take(STEM_CHARS_MAX[level]) {
            if letter.is_ascii() {
                break;
            }
            let ending =
                ENDINGS[level].iter().find(|it| at >= taken && text[at..].starts_with(**it));
            let Some(ending) = ending else { continue };
            taken = at + ending.len();
            let (name, rest) = text.split_at(taken);
            if ENDINGS[COMMUNITY].iter().any(|it| rest.starts_with(it)) && !rest.starts_with("村口")
            {
                continue;
            }
            if self.knows(level, name) {
                known = Some(taken);
            } else if guessed.is_none() && is_plausible(level, &text[..at], ending, rest) {
                guessed = Some(taken);
            }
        }
        let unusual = |level: usize| {
            self.unusual[level].iter().find(|it| text.starts_with(*it)).map(String::len)
        };
        known.or(match level {
            DISTRICT if unusual(STREET).or(unusual(COMMUNITY)).is_some() => None,
            STREET | COMMUNITY => unusual(level).or(guessed),
            _ => guessed,
        })
    }

    pub(crate) fn locate(&self, names: &Names<'_>) -> Area {
        if let Some(area) = names.code.and_then(|code| self.area(code)) {
            return area;
        }
        let [district, street, community] =
            [DISTRICT, STREET, COMMUNITY].map(|it| stem(names.levels[it], it).to_owned());
        let written = Area { district, street, community, code: String::new() };
        let name = names.levels[COMMUNITY];
        let mut areas: Vec<Area> =
            self.named(COMMUNITY, name).iter().filter_map(|it| self.area(it)).collect();
        areas.sort_by(|a, b| a.code.cmp(&b.code));
        areas.dedup();
        // A unique community may be written under its former street.
        let has_moved = areas.len() == 1 && self.knows(STREET, &written.street);
        areas.retain(|it| {
            agree(&it.district, &written.district)
                && (has_moved || agree(&it.street, &written.street))
        });
        if areas.len() > 1 && name != written.community {
            let is_urban = |name: &str| name.contains("社区") || name.contains('居');
            areas.retain(|it| {
                self.region(&it.code).is_some_and(|it| is_urban(&it.name) == is_urban(name))
            });
        }
        <[Area; 1]>::try_from(areas).map_or(written, |[area]| area)
    }
}

/// Whether an unknown name is a region rather than an estate or a road, such as 湖畔新村, 景芳东区 or 新城市广场.
fn is_plausible(level: usize, stem: &str, ending: &str, rest: &str) -> bool {
    if level == COMMUNITY {
        let is_estate =
            stem.ends_with(|it| it == '新' || numeral(it).is_some()) && !rest.contains('组');
        return ending != "村"
            || !(is_estate || stem.ends_with("自然") || rest.starts_with(['路', '街', '民']));
    }
    let after_numerals = rest.trim_start_matches(|it| numeral(it).is_some());
    let continues =
        after_numerals.starts_with(|it: char| it.is_ascii() || "幢栋号场苑园块区".contains(it));
    let has_smaller = ["社区", "街道", "村委"].iter().any(|it| stem.contains(it))
        || (level < STREET && stem.chars().skip(1).any(|it| "区县镇村苑园".contains(it)));
    let is_word = stem.ends_with(['社', '小'])
        || (ending == "市" && (rest.starts_with('心') || rest.starts_with("广场")));
    stem.chars().count() >= 2
        && !has_smaller
        && !is_word
        && (!continues || ending.starts_with("街道"))
}
