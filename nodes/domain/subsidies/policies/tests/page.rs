//! The page for lawyers, and the cases that a file lacks.

use policies::Policy;

use crate::example;

#[test]
fn the_page_has_clauses_sentences_facts_and_the_digest_of_the_text() {
    let page = Policy::parse(&example()).unwrap().page();
    for line in [
        "# 高龄津贴",
        "## From 2027-01",
        "| 2 | needed: 年满80周岁 | 年龄 &#62;= 80 |",
        "| 3 | given: 基本津贴 | by 年龄: &#91;80, 89, 60元&#93;, &#91;90, 99, 120元&#93;, &#91;100, 500元&#93; |",
        "|  | 低收入线 | 1163元/月 |",
        "| 异地已领 | the person or the household | other_district |",
        "| 2026-06 | 户籍区 本区, 出生 1946-06-30 | 50元 | yes |",
    ] {
        assert!(page.lines().any(|each| each == line), "{line}\n{page}");
    }
    let other = Policy::parse(&format!("{}\n", example())).unwrap().page();
    let digest = |page: &str| {
        let line = page.lines().find(|line| line.starts_with("| SHA-256 of the file | "));
        line.map(ToOwned::to_owned).unwrap()
    };
    assert_ne!(digest(&page), digest(&other));
    assert_eq!(digest(&page).len(), "| SHA-256 of the file |  |".len() + 64);
}

#[test]
fn texts_of_the_file_stay_texts_on_the_page() {
    let text = example()
        .replace("年满80周岁", "<script>a|b</script> [x](http://x) `c` *d*")
        .replace("区民〔2026〕12号", "# <b>https://x");
    let page = Policy::parse(&text).unwrap().page();
    let row = page.lines().find(|line| line.contains("script")).unwrap();
    assert_eq!(row.matches('|').count(), 4, "{row}");
    for mark in ['<', '>', '[', '`', '*'] {
        assert!(!page.contains(mark), "{mark} in {page}");
    }
    assert!(!page.contains("://") && page.contains("By &#35; &#60;b"), "{page}");
}

#[test]
fn suggested_cases_stand_at_the_thresholds_and_pass_as_they_are() {
    let policy = Policy::parse(&example()).unwrap();
    let suggested = policy.suggested_cases();
    let all = suggested.join("\n");
    // A fen above the line; who was born a day later is not yet 90.
    assert!(all.contains("人均月收入 just above 1163元/月"), "{all}");
    assert!(all.contains("出生 just below 90 years"), "{all}");
    // The file has both sides of 80 years in June 2026.
    assert!(!all.contains("on = \"2026-06\"\ngiven = { \"出生\" = 1946-07-01"), "{all}");
    let with_them = Policy::parse(&format!("{}\n{all}", example())).unwrap();
    let results = with_them.check_cases();
    assert_eq!(results.len(), 10 + suggested.len());
    assert!(results.iter().all(policies::CaseResult::passes), "{results:#?}");
    assert_eq!(with_them.suggested_cases(), Vec::<String>::new());
}
