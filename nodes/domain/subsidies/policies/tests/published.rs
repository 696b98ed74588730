//! Amounts that others have published, each from a policy file with its source.

use policies::Policy;

macro_rules! published {
    ($($name:ident)*) => {$(
        #[test]
        fn $name() {
            let text = include_str!(concat!("published/", stringify!($name), ".toml"));
            let policy = Policy::parse(text).unwrap_or_else(|faults| panic!("{faults:#?}"));
            let results = policy.check_cases();
            assert!(!results.is_empty());
            let wrong: Vec<_> = results.iter().filter(|case| !case.passes()).collect();
            assert!(wrong.is_empty(), "{wrong:#?}");
        }
    )*};
}

published! {
    a1_basic_income
    a2_housing_allowance
    a3_social_security
    a4_parenting_allowance
    b1_old_age_minimum_single
    b2_old_age_minimum_one_of_two
    b3_old_age_minimum_both
    b4_old_age_minimum_unfit
    b5_invalidity_supplement
    c1_child_benefit_three
    c2_child_benefit_softened
    c3_child_benefit_one
    d1_deemed_income
    d2_savings_credit
    d3_child_benefit
    d4_winter_fuel
    e1_rates_rebate_2019
    e2_rates_rebate_2018
    e3_livelihood_aid
    e4_livelihood_additions
    f1_dibao_zhongshan
    f2_dibao_rounding
    f3_dibao_floor
    f4_supporters
    f5_disability_shanghai
    f6_disability_guangzhou
    f7_old_age_kaiping
    f8_old_age_longyang
    f9_old_age_nanning
}
