//! Invented names of organisations, in Chinese with English beside them.

use super::organisation::Kind;

type Word = (&'static str, &'static str);

const FIRST: [Word; 24] = [
    ("柳", "Willow"),
    ("荷", "Lotus"),
    ("松", "Pine"),
    ("鹭", "Heron"),
    ("枫", "Maple"),
    ("兰", "Orchid"),
    ("鹤", "Crane"),
    ("玉", "Jade"),
    ("梅", "Plum"),
    ("竹", "Bamboo"),
    ("燕", "Swallow"),
    ("桂", "Osmanthus"),
    ("樟", "Camphor"),
    ("银", "Silver"),
    ("杨", "Poplar"),
    ("云", "Cloud"),
    ("桑", "Mulberry"),
    ("芦", "Reed"),
    ("菊", "Aster"),
    ("茶", "Tea"),
    ("杏", "Apricot"),
    ("月", "Moon"),
    ("溪", "Brook"),
    ("星", "Star"),
];
const SECOND: [Word; 25] = [
    ("桥", "Bridge"),
    ("湖", "Lake"),
    ("山", "Hill"),
    ("园", "Garden"),
    ("井", "Well"),
    ("渡", "Ferry"),
    ("台", "Terrace"),
    ("林", "Grove"),
    ("门", "Gate"),
    ("泉", "Spring"),
    ("岸", "Bank"),
    ("田", "Field"),
    ("亭", "Pavilion"),
    ("院", "Court"),
    ("岭", "Ridge"),
    ("埠", "Quay"),
    ("坊", "Mill"),
    ("坪", "Meadow"),
    ("塔", "Tower"),
    ("谷", "Hollow"),
    ("洲", "Isle"),
    ("塘", "Pond"),
    ("湾", "Bend"),
    ("巷", "Lane"),
    ("坡", "Slope"),
];
/// Seven fields: together with 24 and 25 words, which share no divisor with it, 4,200 names differ.
const SOCIAL: [Word; 7] = [
    ("志愿者协会", "Volunteers"),
    ("书画协会", "Calligraphy Association"),
    ("互助会", "Mutual Aid"),
    ("慈善会", "Charity"),
    ("舞蹈协会", "Dance Association"),
    ("助老服务社", "Help for the Old"),
    ("环保协会", "Environment Association"),
];
const INSTITUTION: [Word; 7] = [
    ("养老院", "Care Home"),
    ("养老服务中心", "Care Centre"),
    ("护理院", "Nursing Home"),
    ("日间照料中心", "Day Care Centre"),
    ("颐养院", "Rest Home"),
    ("康养中心", "Health and Care Centre"),
    ("居家服务站", "Home Care Station"),
];
const CANTEEN: [Word; 1] = [("老年食堂", "Canteen")];
const CEMETERY: [Word; 1] = [("公墓", "Cemetery")];
const FUNERAL: [Word; 1] = [("殡仪服务中心", "Funeral Service")];

/// The name of the organisation that is so many-th of its kind.
pub(super) fn name(kind: Kind, place: u32) -> String {
    let place = place as usize;
    let fields: &[Word] = match kind {
        Kind::Social => &SOCIAL,
        Kind::Institution => &INSTITUTION,
        Kind::Canteen => &CANTEEN,
        Kind::Cemetery => &CEMETERY,
        Kind::Funeral => &FUNERAL,
    };
    let words =
        [FIRST[place % FIRST.len()], SECOND[place % SECOND.len()], fields[place % fields.len()]];
    let (chinese, english) =
        (words.map(|word| word.0).concat(), words.map(|word| word.1).join(" "));
    format!("{chinese} ({english})")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn names_differ_within_the_largest_district() {
        for (kind, count) in
            [(Kind::Social, 4_200), (Kind::Institution, 4_200), (Kind::Canteen, 600)]
        {
            let names: BTreeSet<_> = (0..count).map(|place| name(kind, place)).collect();
            assert_eq!(names.len(), count as usize);
        }
        assert_eq!(name(Kind::Canteen, 0), "柳桥老年食堂 (Willow Bridge Canteen)");
    }
}
