//! What garbage does to the readers of models and their tables: nothing, but a refusal in one line. A model that is
//! taken answers.

use crate::digest::{DIGEST_BYTES, sha256};
use crate::evaluator::Evaluator;
use crate::{
    Background, Datatype, Error, Family, Golden, LinfaModel, Manifest, Model, Package, Settings,
    Table, Target as Wanted, Tensor, fit, graph,
};
use fuzz::{Said, Target, at_the_door, file, files, text};
use std::collections::BTreeMap;

#[expect(clippy::needless_pass_by_value, reason = "for map_err")]
fn told(error: Error) -> String {
    error.to_string()
}

fn manifest(input: &[u8]) -> Said {
    let manifest = Manifest::parse(text(input)?).map_err(told)?;
    assert_eq!(Manifest::parse(&manifest.to_toml().unwrap()).as_ref(), Ok(&manifest));
    // With its file it is a package, which goes to other nodes as bytes.
    let files = [("manifest.toml", input), (manifest.format.file(), b"model")];
    let files = files.map(|(name, bytes)| (name.to_owned(), bytes.to_vec()));
    let package = Package::from_files(BTreeMap::from(files)).map_err(told)?;
    assert_eq!(Package::from_bytes(&package.to_bytes()), Ok(package));
    Ok(())
}

/// Numbers that travel with a model.
fn table(input: &[u8]) -> Said {
    use features::ValueType::{Sequence, Text};
    let features = crate::Layout::of_numbers(&["age", "falls"]);
    let types = vec![Text, Sequence { steps: 1, channels: 1 }];
    let _ = Golden::parse(input, &crate::Layout { types, ..features.clone() });
    let background = Background::parse(input, &features).map(drop);
    let golden = Golden::parse(input, &features).map(|golden| {
        assert_eq!(golden.rows().len(), golden.len() * 2);
    });
    golden.or(background).map_err(told)
}

/// A file that is let through is one that the own evaluator reads to its end, or leaves alone.
fn onnx(input: &[u8]) -> Said {
    crate::mlflow::onnx_file(&String::from_utf8_lossy(input));
    let _ = graph::inline_weights(input, &|_, _, _| Ok(vec![0; 4]));
    let prepared = graph::prepare(input).map_err(told)?;
    for score in ["probabilities", "probability", "output_probability", "variable", "score", "y"] {
        for width in [1, 3, 16] {
            let Some(own) = Evaluator::read(&prepared.bytes, width, score, true) else { continue };
            for value in [0.0, -1.5, f32::NAN, f32::MAX] {
                let mut scores = Vec::new();
                own.score_into(&vec![value; 2 * width], &mut scores);
                assert_eq!(scores.len(), 2);
            }
        }
    }
    Ok(())
}

/// A file of linfa's models, whose digest fits whatever is in it.
fn linfa(input: &[u8]) -> Said {
    let bytes = [input, &sha256(input)].concat();
    let model = LinfaModel::from_bytes(&bytes).map_err(told)?;
    let again = LinfaModel::from_bytes(&model.to_bytes().map_err(told)?).unwrap();
    assert_eq!(format!("{again:?}"), format!("{model:?}"));
    let width = model.feature_names().len();
    if model.has_score() {
        assert_eq!(model.score(&vec![0.5; 2 * width], 2).map_err(told)?.len(), 2);
    }
    Ok(())
}

/// The first two bytes say what the others are.
fn tensor(input: &[u8]) -> Said {
    let [kind, rows, raw @ ..] = input else { return Err("it is cut short".to_owned()) };
    let datatype = Datatype::ALL[usize::from(*kind) % Datatype::ALL.len()];
    let shape = [i64::from(*rows), 2];
    let tensor = Tensor::from_raw("x", datatype, shape, raw).map_err(told)?;
    assert_eq!(tensor.to_raw(), raw);
    Ok(())
}

#[test]
fn a_manifest_is_read_or_refused() {
    Target::new("a manifest", |input| manifest(input).map_err(at_the_door))
        .taking(files("models/zoo", "manifest.toml"))
        .taking(files("models/tests/fixtures/released", "manifest.toml"))
        .seeing(files("deploy/examples", "manifest.toml"))
        .run();
}

#[test]
fn a_table_of_numbers_is_read_or_refused() {
    let golden = "age,falls,score\n80,1,0.5\n71.5,,0.25\n";
    let background = "Age;Falls\r\n80;TRUE\r\n71,5;0\r\n";
    let others =
        [file("models/tests/fixtures/zipmap.csv"), file("models/tests/fixtures/scaler.csv")];
    Target::new("golden rows", |input| table(input).map_err(at_the_door))
        .taking([golden, background])
        .seeing(others)
        .run();
}

#[test]
fn an_onnx_file_is_read_or_refused() {
    let known =
        ["zipmap.onnx", "scaler.onnx", "regressor.onnx", "blocks.onnx", "three_classes.onnx"];
    let known = known.map(|name| file(&format!("models/tests/fixtures/{name}")));
    let others =
        files("models/tests/fixtures", ".onnx").into_iter().filter(|file| file.len() < 9_000);
    Target::new("an ONNX file", |input| onnx(input).map_err(at_the_door))
        .taking(known)
        .seeing(others)
        .run();
}

#[test]
fn a_linfa_file_is_read_or_refused() {
    let rows: Vec<f32> = (0..120).map(|at| (at * 37 % 11) as f32).collect();
    let names = ["a", "b", "c"].map(str::to_owned).to_vec();
    let labels: Vec<String> = (0..40).map(|at| (at * 7 % 3 / 2).to_string()).collect();
    let numbers = Wanted::Numbers((0..40).map(f64::from).collect());
    let of = |target: &Wanted| Table::new(names.clone(), rows.clone(), target.clone()).unwrap();
    let settings = Settings { trees: 3, max_depth: 3, ..Settings::default() };
    let examples = Family::ALL.into_iter().filter_map(|family| {
        let targets = [Wanted::of_labels(&labels).unwrap(), numbers.clone(), Wanted::Nothing];
        let model = targets.iter().find_map(|target| fit(family, &of(target), &settings).ok())?;
        let bytes = model.to_bytes().unwrap();
        Some(bytes[..bytes.len() - DIGEST_BYTES].to_vec())
    });
    let first = file("models/tests/fixtures/first_version.linfa");
    let first = first[..first.len() - DIGEST_BYTES].to_vec();
    Target::new("a linfa file", |input| linfa(input).map_err(at_the_door))
        .taking(examples.chain([first]))
        .run();
}

#[test]
fn a_tensor_is_read_or_refused() {
    let examples = Datatype::ALL.iter().zip(0_u8..).map(|(datatype, kind)| {
        let raw = datatype
            .element_bytes()
            .map_or(b"\x03\0\0\0abc\0\0\0\0".to_vec(), |bytes| vec![1; 2 * bytes]);
        [&[kind, 1], &raw[..]].concat()
    });
    Target::new("a tensor", |input| tensor(input).map_err(at_the_door)).taking(examples).run();
}
