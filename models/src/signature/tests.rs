use super::*;
use crate::{Data, Datatype, Tensor, TensorSpec};

const TEXT: &str =
    "column = [{ name = '年龄' }, { name = 'sex', type = 'text' }, { name = 'drugs' }]";

fn inputs() -> [TensorSpec; 2] {
    [TensorSpec::new("words", Datatype::Bytes, [-1]), TensorSpec::new("x", Datatype::Fp32, [-1, 2])]
}

#[test]
fn named_columns_fill_the_inputs_in_any_order_and_type() {
    let signature = Signature::parse(TEXT.as_bytes()).unwrap();
    let binding = Binding::new(&signature, &inputs()).unwrap();
    let sexes = Data::Bytes(vec![b"F".to_vec(), b"M".to_vec()]);
    let given = [
        Tensor::new("drugs", [2], Data::Int64(vec![2, 3])).unwrap(),
        Tensor::new("sex", [2, 1], sexes.clone()).unwrap(),
        Tensor::new("年龄", [2, 1], Data::Fp64(vec![80.0, 91.0])).unwrap(),
    ];
    let made = binding.assemble(&signature, &given).unwrap();
    assert_eq!(made[0], Tensor::new("words", [2], sexes).unwrap());
    assert_eq!(made[1], Tensor::new("x", [2, 2], Data::Fp32(vec![80.0, 2.0, 91.0, 3.0])).unwrap());
    let error = binding.assemble(&signature, &given[1..]).unwrap_err().to_string();
    assert!(error.contains("`drugs` must be given"), "{error}");
}

#[test]
fn a_signature_that_fits_neither_itself_nor_the_file_is_refused() {
    for (new, cause) in [
        ("{ name = 'Sex' }", "a name of its own"),
        ("{}", "a name of its own"),
        ("{ name = 'a', categories = ['x'] }", "categories of its type"),
        ("{ name = 'a', unseen = 'refuse' }", "categories of its type"),
        ("{ name = 'a', typ = 'text' }", "unknown field"),
        ("", "too few columns for input `x`"),
        ("{ name = 'a' }, { name = 'b' }", "no input takes column 4 `b`"),
    ] {
        let parsed = Signature::parse(TEXT.replace("{ name = 'drugs' }", new).as_bytes());
        let error = parsed.and_then(|it| Binding::new(&it, &inputs())).unwrap_err().to_string();
        assert!(error.contains(cause), "{new}: {error}");
    }
}
