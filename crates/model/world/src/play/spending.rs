//! What a player may pay for. These rules see the player's wallet and progress, and no field.

use crate::{Acorns, BuildingId, Command, FieldId, PlayerName, Progress, Rejection, RuleBook};

/// Refuses a building that needs a higher level than the player has.
pub fn check_level(
    rules: &RuleBook,
    player: PlayerName,
    progress: &Progress,
    building: BuildingId,
) -> Result<(), Rejection> {
    match rules.mechanics.required_levels.get(&building) {
        Some(&level) if rules.mechanics.level(progress.points()) < level.into() => {
            Err(Rejection::Locked { player, level })
        }
        Some(_) | None => Ok(()),
    }
}

/// The price of the player's next camp, unless it is more than the player has `agreed` to.
pub fn price_of_camp(
    rules: &RuleBook,
    progress: &Progress,
    field: FieldId,
    agreed: Option<Acorns>,
) -> Result<Acorns, Rejection> {
    let price = progress.next_camp_costs(&rules.mechanics).ok_or(Rejection::TooManyCamps { field })?;
    if agreed < Some(price) { Err(Rejection::CostsMore { field, price }) } else { Ok(price) }
}

/// The acorns to escrow for a paid command. Less than the player has agreed to may suffice, since only the field has the price.
pub fn funds_for(rules: &RuleBook, command: &Command, balance: Option<Acorns>) -> Acorns {
    let agreed = command.funds().unwrap_or(Acorns::ZERO);
    balance.map_or(agreed, |balance| agreed.min(balance.minus(kept_by(rules, command))))
}

/// Why a player whose command has escrowed `funds` could not pay `price`; `None` if the player had not agreed to that price.
pub fn shortfall(
    rules: &RuleBook,
    player: PlayerName,
    command: &Command,
    funds: Acorns,
    price: Acorns,
) -> Option<Rejection> {
    if price <= funds || price > command.funds()? {
        return None;
    }

    let has = funds.plus(kept_by(rules, command));
    // Without funds, the wallet held the bound acorns or fewer.
    Some(if price <= has || (funds == Acorns::ZERO && has != funds) {
        Rejection::StartingAcorns { player, needs: price }
    } else {
        Rejection::TooFewAcorns { player, has, needs: price }
    })
}

/// Refuses to give another player an amount that the wallet holds only with the starting acorns.
pub fn check_gift(rules: &RuleBook, player: PlayerName, balance: Acorns, amount: Acorns) -> Result<(), Rejection> {
    if balance.minus(bound_acorns(rules)) < amount && amount <= balance {
        return Err(Rejection::StartingAcorns { player, needs: amount });
    }
    Ok(())
}

/// The acorns that purchases and trades must leave in a wallet.
fn bound_acorns(rules: &RuleBook) -> Acorns {
    if rules.mechanics.binds_starting_acorns { rules.starting_acorns } else { Acorns::ZERO }
}

fn kept_by(rules: &RuleBook, command: &Command) -> Acorns {
    if let Command::Buy { .. } = command { bound_acorns(rules) } else { Acorns::ZERO }
}
