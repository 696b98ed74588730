use super::{Language, Text, with_plain_texts};
use proptest::prelude::*;

crate::messages! {
    sample_step(step, note): "{step}: {note:?}", zh: "{step}：{note}";
    sample_advice() as sample_step: "use --force", zh: "请确认", screen: "Please confirm";
}

fn sample(note: &str) -> Text {
    let step = Text::label("alert_history", "to_state", "closed");
    Text::join([sample_step(step, note), sample_advice()], "; ")
}

fn restored(text: &Text) -> Text {
    postcard::from_bytes(&postcard::to_vec(text).unwrap()).unwrap()
}

#[test]
fn a_stored_message_is_read_in_each_language_and_a_note_stays_as_it_was_written() {
    let text = restored(&sample("use --force"));
    assert_eq!(text, r#"closed: "use --force"; use --force"#);
    assert_eq!(text.render(Language::ScreenEnglish), r#"closed: "use --force"; Please confirm"#);
    let chinese = text.render(Language::Chinese);
    assert!(chinese.ends_with("：use --force；请确认") && !chinese.contains("closed"), "{chinese}");
    assert_eq!((text.code(), sample_advice().code()), (None, Some("sample_step")));
}

#[test]
fn a_release_that_stores_sentences_gets_the_bytes_of_the_sentence() {
    let (message, sentence) = (sample("a"), postcard::to_vec(sample("a").as_str()).unwrap());
    assert_eq!(with_plain_texts(true, || postcard::to_vec(&message).unwrap()), sentence);
    assert_eq!(postcard::to_vec(&with_plain_texts(true, || sample("a"))).unwrap(), sentence);
    assert_ne!(postcard::to_vec(&message).unwrap(), sentence);
}

#[test]
fn an_edit_reaches_every_field_in_every_language() {
    let mut text = sample("王秀英");
    text.edit(&mut |it| *it = it.replace("王秀英", "-").replace("alert", ""));
    assert_eq!(text.encode(), sample("-").encode());
    assert_eq!(text, sample("-"));
}

#[test]
fn a_message_of_a_newer_program_shows_its_fields() {
    assert_eq!(Text::decode("\u{1e}[\"newer\",\"a\",\"b\"]".to_owned()), "newer a, b");
}

#[test]
fn a_typed_message_that_would_multiply_stays_plain() {
    let nested = |around: &str, depth| {
        let json = (0..depth).fold("\"ab\"".to_owned(), |inner, _| around.replace('_', &inner));
        Text::decode(format!("\u{1e}{json}"))
    };
    assert_eq!(nested(r#"["join",_,"","",""]"#, 1), "abab");
    assert_eq!(nested(r#"["join",_,"","",""]"#, 9).name(), None);
    assert_eq!(nested(r#"["newer",_]"#, 13).name(), None);
}

#[test]
fn a_typed_text_that_looks_like_a_message_stays_as_it_was_typed() {
    let typed = sample("a").encode();
    assert_eq!(restored(&typed.as_str().into()).render(Language::Chinese), typed);
}

proptest! {
    #[test]
    fn any_string_is_stored_as_it_came(text in r#"\x1e?[\[\]", a\x1e]{0,12}"#) {
        prop_assert_eq!(&restored(&text.as_str().into()), &text);
        prop_assert_eq!(restored(&sample(&text)).encode(), sample(&text).encode());
    }
}
