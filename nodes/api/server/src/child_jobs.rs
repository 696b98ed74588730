//! The jobs that a node starts this program for.

use ingest_api::imports::ReadTables;
use jobs::Job;
use serving::validator::{MeasureGrowth, ValidateModel};
use subsidies_api::{ReadBankReply, ReadRecipients};

/// Returns the exit status if this process was started for a job.
pub fn serve(make_engine: warehouse::engine::MakeEngine) -> Option<i32> {
    let mut arguments = std::env::args_os().skip(1);
    arguments.next().filter(|it| it == jobs::COMMAND)?;
    let outcome = match arguments.next()?.to_str()? {
        warehouse::CHILD_NAME => warehouse::serve_as_child(make_engine),
        ValidateModel::NAME => jobs::serve::<ValidateModel>(),
        MeasureGrowth::NAME => jobs::serve::<MeasureGrowth>(),
        ReadTables::NAME => jobs::serve::<ReadTables>(),
        ReadRecipients::NAME => jobs::serve::<ReadRecipients>(),
        ReadBankReply::NAME => jobs::serve::<ReadBankReply>(),
        _ => return None,
    };
    Some(i32::from(outcome.is_err()))
}
