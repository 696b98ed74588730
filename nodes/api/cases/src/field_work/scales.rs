//! The care scales as messages.

use proto::hearth::{CareScale, ScaleBand, ScaleGroup, ScaleQuestion};
use schema::dictionary::Words;
use schema::scales::{Band, Group, Kind, Question, Scale};

/// English, then Chinese.
fn both(words: Option<&Words>) -> (String, String) {
    words.map_or_default(|words| (words.en.clone(), words.zh.clone()))
}

pub(super) fn message(scale: &Scale) -> CareScale {
    let [(title, title_zh), (whom, whom_zh), (note, note_zh)] =
        [Some(&scale.name), Some(&scale.whom), scale.note.as_ref()].map(both);
    CareScale {
        id: scale.id.clone(),
        title,
        title_zh,
        whom,
        whom_zh,
        note,
        note_zh,
        groups: scale.groups.iter().map(group).collect(),
        bands: scale.bands.iter().map(band).collect(),
        source: scale.source.work.clone(),
        register_name: scale.register.clone(),
    }
}

fn group(group: &Group) -> ScaleGroup {
    let [(title, title_zh), (hint, hint_zh)] = [group.name.as_ref(), group.hint.as_ref()].map(both);
    let questions = group.questions.iter().map(question).collect();
    ScaleGroup { title, title_zh, hint, hint_zh, questions }
}

fn question(question: &Question) -> ScaleQuestion {
    let [(title, title_zh), (hint, hint_zh)] =
        [Some(&question.name), question.hint.as_ref()].map(both);
    let (least, most) = question.points();
    let (kind, values) = match question.kind {
        Kind::YesNo => ("yes_no", Vec::new()),
        Kind::Points => ("points", question.choices.iter().map(|it| it.points.into()).collect()),
        Kind::Seconds => ("seconds", vec![least.into(), most.into()]),
    };
    let (id, kind) = (question.id.clone(), kind.to_owned());
    ScaleQuestion { id, title, title_zh, hint, hint_zh, kind, values }
}

pub(super) fn band(band: &Band) -> ScaleBand {
    let [(title, title_zh), (advice, advice_zh)] = [Some(&band.name), Some(&band.then)].map(both);
    let (least, most) = (band.points.0.into(), band.points.1.into());
    ScaleBand { least, most, title, title_zh, advice, advice_zh }
}
