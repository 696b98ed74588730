use super::*;

fn person() -> Identity {
    Identity {
        name: "徐金秀".to_owned(),
        document: "11010519491231002X".to_owned(),
        phones: vec!["19900009028".to_owned()],
        ..Identity::default()
    }
}

/// Computed by another implementation; stored data depends on it.
#[test]
fn a_number_always_gives_the_same_key() {
    let document = Document::parse("110105491231002").unwrap();
    assert_eq!(Vault::new([7; 32], false).key_of(&document), "peuokv4ojb6rmyq2g");
}

#[test]
fn an_entry_opens_only_where_it_belongs() {
    let vault = Vault::generate().unwrap();
    let entry = vault.seal("r1", &person()).unwrap();
    assert_eq!(vault.open(&entry), Ok(person()));
    assert_ne!(vault.seal("r1", &person()).unwrap(), entry);
    assert_eq!(Vault::generate().unwrap().open(&entry), Err(Error::Damaged));
    assert!(vault.open(&SealedIdentity::new("r2", &[], entry.ciphertext())).is_err());
    for at in 0..entry.ciphertext().len() {
        let mut bytes = entry.ciphertext().to_vec();
        bytes[at] ^= 1;
        assert!(vault.open(&SealedIdentity::new("r1", &[], &bytes)).is_err());
        assert!(vault.open(&SealedIdentity::new("r1", &[], &bytes[..at])).is_err());
    }
}

#[test]
fn search_follows_corrections_and_snapshots() {
    let (vault, mut all) = (Vault::generate().unwrap(), Identities::default());
    all.set("r1", vault.seal("r1", &person()).ok().as_ref());
    let mut all: Identities = postcard::from_bytes(&postcard::to_vec(&all).unwrap()).unwrap();
    for text in ["徐 金秀", "110105491231002", "+86 199 0000 9028"] {
        assert_eq!(vault.lookup(&all, text), ["r1"], "{text}");
    }
    let renamed = Identity { name: "徐金绣".to_owned(), ..person() };
    all.set("r1", vault.seal("r1", &renamed).ok().as_ref());
    assert!(vault.lookup(&all, "徐金秀").is_empty() && vault.lookup(&all, "").is_empty());
    assert_eq!(vault.lookup(&all, "19900009028"), ["r1"]);
}

#[test]
fn the_secret_follows_the_data_key() {
    let keyring =
        |number: u8| Keyring::new([(number.into(), [number; 32])], u32::from(number)).ok();
    let (vault, old, new) = (Vault::generate().unwrap(), keyring(1), keyring(2));
    let entry = vault.seal("r1", &person()).unwrap();
    let clear = vault.root(None, None).unwrap();
    assert!(Vault::unlock(&clear, None).unwrap().warning().is_some());
    let first = vault.root(old.as_ref(), Some(&clear)).unwrap();
    assert_eq!(vault.root(old.as_ref(), Some(&first)).unwrap(), first);
    assert_eq!(Vault::unlock(&first, new.as_ref()).unwrap_err(), Error::Locked);
    let rotated = Keyring::new([(1, [1; 32]), (2, [2; 32])], 2).unwrap();
    let both = vault.root(Some(&rotated), Some(&first)).unwrap();
    let retired = vault.root(new.as_ref(), Some(&both)).unwrap();
    assert_eq!(Vault::unlock(&retired, old.as_ref()).unwrap_err(), Error::Locked);
    for keyring in [old, new, Some(rotated.backup_keys())] {
        assert_eq!(Vault::unlock(&both, keyring.as_ref()).unwrap().open(&entry), Ok(person()));
    }
}
