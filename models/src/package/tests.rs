use proptest::prelude::*;

use super::*;

fn package() -> Package {
    let mut files = Package::from_bare_onnx("m", "1", vec![1, 2, 3]).unwrap().files;
    files.insert("card.md".into(), b"# m".to_vec());
    Package::from_files(files).unwrap()
}

#[test]
fn bytes_and_folder_round_trip() {
    let package = package();
    assert_eq!(Package::from_bytes(&package.to_bytes()), Ok(package.clone()));
    let directory = tempfile::tempdir().unwrap();
    package.write_dir(directory.path()).unwrap();
    fs::create_dir(directory.path().join("__pycache__")).unwrap();
    fs::write(directory.path().join(".hidden"), "x").unwrap();
    let read = Package::read_dir(directory.path()).unwrap();
    assert_eq!(read.to_bytes(), package.to_bytes());
    assert_eq!(read.digests(), package.digests());
}

#[test]
fn every_flipped_or_missing_byte_is_noticed() {
    let bytes = package().to_bytes();
    for at in 0..bytes.len() {
        let mut flipped = bytes.clone();
        flipped[at] ^= 1;
        assert!(Package::from_bytes(&flipped).is_err(), "byte {at} flipped");
        assert!(Package::from_bytes(&bytes[..at]).is_err(), "cut at {at}");
    }
    let longer = [bytes.as_slice(), b"x"].concat();
    assert!(Package::from_bytes(&longer).is_err());
}

#[test]
fn names_that_leave_the_folder_are_refused() {
    for name in ["../x", "a/b", "..", ".x", "", "a\\b", "a\nb", SUMS] {
        let mut files = package().files;
        files.insert(name.into(), Vec::new());
        assert!(matches!(Package::from_files(files), Err(Error::Package(_))), "{name}");
    }
}

#[test]
fn tables_are_read_under_the_names_that_windows_gives_them() {
    for name in ["golden.csv", "Golden.csv", "GOLDEN.CSV", "golden.csv.txt"] {
        let mut files = package().files;
        files.insert(name.into(), b"a,score\n1,0.5\n".to_vec());
        files.insert("rows.csv".into(), b"a\n1\n".to_vec());
        files.insert("train.py".into(), Vec::new());
        let package = Package::from_files(files).unwrap();
        assert_eq!(package.golden().unwrap().as_ref().map(Golden::len), Some(1), "{name}");
        assert_eq!(package.unread(), ["rows.csv"], "{name}");
    }
    let mut files = package().files;
    files.insert("Background.csv".into(), b"a\nx\n".to_vec());
    let package = Package::from_files(files).unwrap();
    assert_eq!(package.background(), Ok(None), "its model still runs");
    assert!(package.checked_background().is_err(), "nobody can push it");
}

#[test]
fn limits_and_missing_files_are_named() {
    let mut files = package().files;
    for at in 0..PACKAGE_FILES_MAX {
        files.insert(format!("f{at}"), Vec::new());
    }
    assert!(matches!(Package::from_files(files), Err(Error::Limit(_))));
    let mut files = package().files;
    files.remove("model.onnx");
    assert!(Package::from_files(files).unwrap_err().to_string().contains("model.onnx is missing"));
}

proptest! {
    #[test]
    fn any_bytes_are_survived(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
        let framed = [MAGIC.as_slice(), &[BYTES_VERSION], &bytes].concat();
        prop_assert!(Package::from_bytes(&framed).is_err());
    }
}
