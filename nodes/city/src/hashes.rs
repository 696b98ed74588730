//! The key that a city's districts share, and the keyed hashes by which the city finds somebody who was paid twice.

use crate::Result;
use config::Publish;
use registers::identities::RootSecret;
use replica::Replica;
use replica::identities::{Vault, unlock};
use schema::identity::Document;
use schema::sql::literal;
use sha2::{Digest as _, Sha256};
use std::io::{BufWriter, Write as _};
use std::path::Path;
use warehouse::city::{PAID_TWICE, Replacement};

const KEY_CHARS_MIN: usize = 32;

/// A vault without entries, which only hashes and encrypts.
pub(crate) fn cipher(secret: &[u8]) -> Result<Vault> {
    Ok(Vault::unlock(&RootSecret::Clear(Sha256::digest(secret).into()), None)?)
}

/// `None` without `key_file`.
pub(crate) fn shared_key(settings: &Publish) -> Result<Option<Vault>, String> {
    let Some(file) = &settings.key_file else { return Ok(None) };
    let failed = |why: String| format!("city.publish.key_file: {}: {why}", file.display());
    let content = std::fs::read(file).map_err(|error| failed(error.to_string()))?;
    if content.trim_ascii().len() < KEY_CHARS_MIN {
        return Err(failed(format!(
            "it needs {KEY_CHARS_MIN} characters or more: use openssl rand -hex 32"
        )));
    }
    cipher(content.trim_ascii()).map(Some).map_err(|error| failed(error.to_string()))
}

pub(crate) fn key_id(key: &Vault) -> String {
    key.pseudonym("k", "")
}

/// The rows that a district publishes as `double_payment`. The hashes wait in a file in `folder`. Blocks.
pub(crate) fn payments(replica: &Replica, key: &Vault, folder: &Path) -> Result<Replacement> {
    let (vault, identities) = {
        let state = replica.machine().read();
        (unlock(replica, &state)?, state.registers().identities.clone())
    };
    let path = folder.join("hashes.csv");
    let mut file = BufWriter::new(encryption::private_file().create(true).write(true).open(&path)?);
    writeln!(file, "resident_key,person_hash")?;
    for (vault, entry) in
        vault.iter().flat_map(|vault| identities.entries().map(move |it| (vault, it)))
    {
        // One spelling for each number. A mistyped one identifies nobody.
        let text = vault.open(entry)?.document;
        if let Some(document) = Document::from_stored(&text) {
            let hash = key.pseudonym("n", document.as_str());
            writeln!(file, "\"{}\",{hash}", entry.key().replace('"', "\"\""))?;
        }
    }
    file.flush()?;
    let sql = format!(
        "SELECT resident_key, policy_id, period, sum(amount_fen)::BIGINT AS amount_fen, \
         CASE WHEN person_hash IS NULL THEN 'no_number' END AS finding, NULL::VARCHAR AS other_district, person_hash \
         FROM v_payment ANTI JOIN hearth.civil.erasure USING (resident_key) \
         LEFT JOIN read_csv({}, auto_detect = false, header = true, hive_partitioning = false, \
         columns = {{'resident_key': 'VARCHAR', 'person_hash': 'VARCHAR'}}) USING (resident_key) \
         WHERE is_paid GROUP BY resident_key, policy_id, period, person_hash",
        literal(&path.to_string_lossy())
    );
    Ok(Replacement { table: PAID_TWICE.to_owned(), sql })
}
