use super::*;

const HEAD: &str = "name = \"v\"\nentity = \"resident\"\nversion = 1\n";

fn view(feature: &str) -> Result<FeatureView, ViewError> {
    FeatureView::parse(&format!("{HEAD}[[feature]]\n{feature}"))
}

fn refusal(feature: &str) -> String {
    let said = view(feature).unwrap_err().to_string();
    assert!(!said.contains('\n'), "{said}");
    said
}

#[test]
fn a_view_leads_back_from_text_and_bytes() {
    let text = "name = 'doors'\nkind = 'door'\naggregate = 'count'\nwindow = '1d'\nttl_us = 5\n[[feature]]\n\
                    name = 'age'\ncolumn = 'resident.birth_ym'\ntransform = 'years_since'\ndefault = 75\n[[feature]]\n\
                    name = 'seen'\nkind = 'any'\naggregate = 'time_since_s'";
    let view = view(text).unwrap();
    assert_eq!(view.names().as_ref(), ["doors", "age", "seen"]);
    assert_eq!(FeatureView::parse(&view.to_toml().unwrap()).unwrap(), view);
    let bytes = postcard::to_vec(&view).unwrap();
    assert_eq!(postcard::from_bytes::<FeatureView>(&bytes).unwrap(), view);
    assert_eq!(view.fingerprint().len(), 64);
}

#[test]
fn the_fingerprint_follows_the_numbers_only() {
    let base = "name = 'a'\nkind = 'door'\naggregate = 'count'\nwindow = '1d'\n";
    let print = |text: &str| FeatureView::parse(text).unwrap().fingerprint().to_string();
    let same = print(&format!("{HEAD}[[feature]]\n{base}"));
    // Decisions name it: what a view from before computes keeps the fingerprint that it had.
    assert_eq!(same, "129e3f44e3f51973d87f0aa3ebbfefefb610f3ac07905d635bf7e22488682482");
    let renamed = HEAD.replace("\"v\"", "\"w\"").replace('1', "2");
    assert_eq!(print(&format!("{renamed}[[feature]]\n{base}")), same);
    let asked = format!("request = [{{ name = 'x' }}]\n[[feature]]\n{base}");
    assert_ne!(print(&format!("{HEAD}{asked}")), same);
    for changed in
        [base.replace("1d", "7d"), format!("{base}default = 1"), format!("{base}ttl_us = 1")]
    {
        assert_ne!(print(&format!("{HEAD}[[feature]]\n{changed}")), same, "{changed}");
    }
}

#[test]
fn every_refusal_says_which_feature_and_why() {
    assert!(
        refusal("name = 'a'\nkind = 'Door'\naggregate = 'count'\nwindow = '1d'")
            .contains("feature a: kind")
    );
    assert!(refusal("name = 'a'\nkind = 'door'\naggregate = 'std'").contains("needs a window"));
    assert!(
        refusal("name = 'a'\nkind = 'door'\naggregate = 'avg'\nwindow = '1d'").contains("mean")
    );
    assert!(
        refusal("name = 'a'\nkind = 'door'\naggregate = 'sum'\nwindow = '2y'")
            .contains("up to 365d")
    );
    assert!(refusal("name = 'a'\ncolumn = 'resident.birth'").contains("birth_ym"));
    assert!(refusal("name = 'a'\ncolumn = 'resident.birth_ym'\nkind = 'door'").contains("either"));
    for (feature, want) in [
        ("expression = 'b + 1'", "\"b\" is no feature before this one"),
        ("expression = 'a + 1'", "\"a\" is no feature before this one"),
        ("expression = 'request.b'", "add it to `request`"),
        ("expression = '1 +'", "character 4"),
        ("kind = 'door'\naggregate = 'hour_share'\nwindow = '1d'", "hour = 0 to 23"),
        ("kind = 'door'\naggregate = 'count'\nwindow = '1d'\nhour = 3", "hour = 0 to 23"),
        ("kind = 'door'\naggregate = 'hour_z'\nwindow = '365d'", "7d to 90d"),
    ] {
        let said = refusal(&format!("name = 'a'\n{feature}"));
        assert!(said.contains(want), "{feature}: {said}");
    }
    let household = "name = 'v'\nentity = 'household'\nversion = 1\n[[feature]]\nname = 'a'\n\
                         kind = 'door'\naggregate = 'count'\nwindow = '1d'";
    let said = FeatureView::parse(household).unwrap_err().to_string();
    assert!(said.contains("has no readings"), "{said}");
    assert!(refusal("name = 'A'\ncolumn = 'resident.disab_level'").contains("no name"));
    assert!(
        refusal("name = 'a'\ncolumn = 'resident.disab_level'\ndefault = inf").contains("default")
    );
    assert!(
        refusal("name = 'a'\ncolumn = 'resident.disab_level'\nttl_us = 0").contains("ttl_us is 0")
    );
    assert!(refusal("name = 'a'\ncolum = 'resident.disab_level'").contains("unknown field"));
    let twice = "name = 'a'\ncolumn = 'resident.disab_level'\n[[feature]]\n".repeat(2);
    assert!(
        refusal(twice.trim_end_matches("[[feature]]\n")).contains("feature a: the name is taken")
    );
    assert!(
        FeatureView::parse(&format!("{HEAD}feature = []"))
            .unwrap_err()
            .to_string()
            .contains("0 features")
    );
}
