//! Stores what staff have answered about the headings and words of payment lists.

use crate::SubsidiesApi;
use authorization::caller::current;
use recognition::Glossary;
use state::Command;
use tonic::{Code, Status};

pub(super) struct ListAnswers {
    list: String,
    pub(super) glossary: Glossary,
    is_changed: bool,
}

impl ListAnswers {
    /// The stored answers for a kind of list, with those of this request.
    pub(super) fn load(api: &SubsidiesApi, list: String, given: &[String]) -> Result<Self, Status> {
        let stored = state::list_answers::get(&api.replica.machine().read(), &list).to_owned();
        let glossary =
            Glossary::new(&stored, given).map_err(|it| proto::status(Code::InvalidArgument, it))?;
        Ok(Self { list, is_changed: glossary.to_toml() != stored, glossary })
    }

    /// Stored answers apply to the whole district, so those of a region's staff hold only for their request.
    pub(super) async fn save(&mut self, api: &SubsidiesApi) -> Result<(), Status> {
        if std::mem::take(&mut self.is_changed) && current().area.prefixes().is_none() {
            api.commit(&Command::SetListAnswers {
                list: self.list.clone(),
                toml: self.glossary.to_toml(),
            })
            .await?;
        }
        Ok(())
    }
}
