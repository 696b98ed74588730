//! A meal at a canteen.

use crate::{SubsidiesApi, unexpected};
use payouts::Meal;
use proto::hearth::{DecideMealRequest, MealDecision};
use state::{Command, Reply};
use tonic::Status;

pub(super) async fn decide(
    api: &SubsidiesApi,
    request: DecideMealRequest,
) -> Result<MealDecision, Status> {
    let meal = Meal {
        id: request.meal_id,
        canteen: request.canteen,
        resident: request.resident,
        time_us: request.time_us,
        price_fen: request.price_fen,
        offline: request.offline,
    };
    let Reply::Meal(outcome) = api.propose(&Command::DecideMeal(Box::new(meal))).await? else {
        return Err(unexpected());
    };
    Ok(MealDecision {
        pays_fen: outcome.pays_fen,
        subsidy_fen: outcome.subsidy_fen,
        cause: outcome.cause.map_or_default(|cause| cause.as_str().to_owned()),
        look: outcome.look,
    })
}
