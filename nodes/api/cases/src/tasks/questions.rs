//! The few questions that would change a resident's fall risk most, and their answers.

use crate::refusal_texts;
use authorization::caller::{check_does_casework, check_sees, current};
use authorization::residents::nobody;
use cases::tasks::{Outcome, TaskAction, TaskStep};
use handlers::sent;
use ingest_api::imports::{correction, detached};
use people_api::PeopleApi;
use proto::hearth::{AnswerRequest, RiskQuestion, RiskQuestions};
use schema::table::Cell;
use scores::Purpose;
use serving::Batch;
use state::{DeskStep, State};
use std::sync::Arc;
use tonic::{Code, Status};

const ASKED_MAX: usize = 4;

/// A column of `health_summary` that needs no examination, and the feature of the same name.
struct Question {
    id: &'static str,
    /// 1 makes it a question of yes or no.
    max: u32,
    /// A high answer that is still common. Its effect on the score ranks the question.
    high: f32,
    zh: &'static str,
    en: &'static str,
}

#[rustfmt::skip]
const QUESTIONS: [Question; 6] = [
    Question { id: "falls_12m", max: 12, high: 2.0, zh: "过去一年跌倒过几次？", en: "How many times have you fallen in the last year?" },
    Question { id: "gait_aid", max: 1, high: 1.0, zh: "走路要用拐杖或助行器吗？", en: "Do you walk with a stick or a frame?" },
    Question { id: "vertigo", max: 1, high: 1.0, zh: "经常头晕吗？", en: "Are you often dizzy?" },
    Question { id: "drugs_n", max: 12, high: 6.0, zh: "每天吃几种药？", en: "How many different medicines do you take a day?" },
    Question { id: "vision", max: 3, high: 2.0, zh: "看东西有困难吗？（0 没有，3 很严重）", en: "Is it hard to see? (0 no, 3 very)" },
    Question { id: "hearing", max: 3, high: 2.0, zh: "听声音有困难吗？（0 没有，3 很严重）", en: "Is it hard to hear? (0 no, 3 very)" },
];

fn check(state: &State, resident: &str) -> Result<(), Status> {
    check_sees(state, resident)?;
    check_does_casework(state, &current())?;
    if state.is_restricted(resident) {
        return Err(Status::failed_precondition("this person's data may only be stored"));
    }
    state.rows().has("resident", resident.as_bytes()).then_some(()).ok_or_else(|| nobody(resident))
}

/// `None` if no model scores the resident.
fn evaluate(api: &PeopleApi, state: &State, resident: &str) -> Option<RiskQuestions> {
    let models = &api.serving.models;
    let model = models.resolve(state, state.scoring().assigned(Purpose::FallRisk), "").ok()?;
    let vector = models.read_row(state, &model, resident, serving::Given::default()).ok()?.vector;
    let score_with = |answer: Option<(usize, f32)>| {
        let mut vector = vector.clone();
        if let Some((at, value)) = answer {
            vector.values[at] = value;
        }
        model.model().score_batch(Batch::of_vector(&vector)).ok()?.first().copied().map(f64::from)
    };
    let effect = |question: &Question| {
        let at = vector
            .names
            .iter()
            .position(|it| it == question.id)
            .filter(|_| vector.missing().any(|it| it == question.id))?;
        Some((score_with(Some((at, question.high)))? - score_with(Some((at, 0.0)))?).abs())
            .filter(|it| *it > 0.0)
    };
    let mut open: Vec<_> = QUESTIONS.iter().filter_map(|it| Some((effect(it)?, it))).collect();
    open.sort_by(|a, b| b.0.total_cmp(&a.0));
    let questions = open.into_iter().take(ASKED_MAX).map(|(_, it)| RiskQuestion {
        id: it.id.to_owned(),
        text: it.en.to_owned(),
        text_zh: it.zh.to_owned(),
        max: it.max,
    });
    let score = score_with(None)?;
    let band = model.grade(score, &vector.values, &vector.statuses).band.to_owned();
    Some(RiskQuestions {
        questions: questions.collect(),
        band,
        score: Some(score),
        ..RiskQuestions::default()
    })
}

pub(super) fn get(api: &PeopleApi, resident: &str) -> Result<RiskQuestions, Status> {
    let state = api.replica.machine().read();
    check(&state, resident)?;
    let questions = evaluate(api, &state, resident).unwrap_or_default().questions;
    Ok(RiskQuestions { resident_key: resident.to_owned(), questions, ..RiskQuestions::default() })
}

fn parse(id: &str, answer: u32) -> Result<(&'static str, Cell), Status> {
    let unknown = || sent::unknown_word("question", id, &QUESTIONS.map(|it| it.id));
    match QUESTIONS.iter().find(|it| it.id == id).ok_or_else(unknown)? {
        Question { max, .. } if answer > *max => {
            Err(Status::invalid_argument(format!("the answer to {id} is 0 to {max}")))
        }
        Question { id, max: 1, .. } => Ok((id, Cell::Bool(answer == 1))),
        Question { id, .. } => Ok((id, Cell::Int(answer.into()))),
    }
}

fn check_answerer(state: &State, resident: &str) -> Result<(), Status> {
    check(state, resident)?;
    if !state.population().lives_here(resident) {
        return Err(proto::status(Code::FailedPrecondition, refusal_texts::answers_of_departed()));
    }
    let meeting = state
        .desk()
        .tasks
        .rules
        .rules
        .iter()
        .filter(|it| matches!(it.action, Some(TaskAction::Ask | TaskAction::Visit)));
    super::check_owner(state, |role| meeting.clone().any(|it| it.role == role))
}

pub(super) async fn answer(
    api: &PeopleApi,
    request: AnswerRequest,
) -> Result<RiskQuestions, Status> {
    let AnswerRequest { resident_key, answers, actor } = request;
    let actor = sent::actor(&actor)?;
    let cells =
        answers.iter().map(|(id, answer)| parse(id, *answer)).collect::<Result<Vec<_>, _>>()?;
    if cells.is_empty() {
        return Err(Status::invalid_argument("answer at least one question"));
    }
    check_answerer(&api.replica.machine().read(), &resident_key)?;
    let tasks = state::tasks::of_resident(&api.replica.machine().read(), &resident_key);
    let (ingest, key) = (Arc::clone(&api.ingest), resident_key.clone());
    detached(async move {
        correction::set_row(&ingest, ["health_summary", &key], cells, [&key, "问询 (questions)"])
            .await
    })
    .await?;
    let result = evaluate(api, &api.replica.machine().read(), &resident_key).unwrap_or_default();
    for task in tasks
        .into_iter()
        .filter(|it| it.action == TaskAction::Ask.as_str() && result.band != "unknown")
    {
        let step = TaskStep::Close { outcome: Outcome::Done, answer: String::new() };
        sent::commit(api, DeskStep::Task { id: task.task_id, actor: actor.clone(), step }).await?;
    }
    Ok(RiskQuestions { resident_key, ..result })
}
