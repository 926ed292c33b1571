//! Strangers cannot fill a player's book of offers against others, and a player can block a name.

use super::*;

/// The offers of spammers last longest.
fn offer(valley: &mut Valley, from: &str, to: &str) -> Result<world::Trade, Rejection> {
    let for_ms = if from.starts_with("spam") { 600_000 } else { 60_000 };
    let gives = Goods { fields: Vec::new(), acorns: Acorns(1) };
    valley.bargain(from, &Bargain::Offer { with: name(to), gives, wants: Goods::default(), for_ms })
}

fn open(valley: &Valley, player: &str) -> usize {
    valley
        .home
        .activities()
        .trades(&name(player), valley.now)
        .iter()
        .filter(|trade| trade.state == TradeState::Open)
        .count()
}

#[test]
fn a_friends_offer_displaces_one_of_a_flood() {
    let mut valley = Valley::new(&ruleset(&[], ""));
    let strangers = ["spam-a", "spam-b", "spam-c", "spam-d"];
    for stranger in strangers {
        valley.register(stranger);
        for _ in 0..8 {
            offer(&mut valley, stranger, "sid").unwrap();
        }
    }
    assert_eq!(offer(&mut valley, "spam-a", "sid").unwrap_err().upgraded(None).reason(), "too_many_trades");
    let friendly = offer(&mut valley, "scrat", "sid").unwrap();
    assert_eq!(strangers.map(|stranger| open(&valley, stranger)).iter().sum::<usize>(), 31, "its sender was notified");
    for stranger in strangers.repeat(8) {
        drop(offer(&mut valley, stranger, "sid"));
    }
    assert_eq!(valley.bargain("sid", &Bargain::Accept(friendly.offer.id)).unwrap().state, TradeState::Done);
}

#[test]
fn a_friend_and_a_partner_get_through_a_flood_of_single_offers() {
    let mut valley = Valley::new(&ruleset(&[], ""));
    for stranger in (0..32).map(|number| format!("spam-{number}")) {
        valley.register(&stranger);
        offer(&mut valley, &stranger, "sid").unwrap();
    }
    offer(&mut valley, "manny", "sid").unwrap();
    for stranger in (0..32).map(|number| format!("spam-{number}")) {
        _ = offer(&mut valley, &stranger, "sid");
    }
    assert_eq!(open(&valley, "manny"), 1);
    offer(&mut valley, "sid", "scrat").unwrap();
    for _ in 0..3 {
        offer(&mut valley, "scrat", "sid").unwrap();
    }
}

#[test]
fn a_block_declines_open_offers_and_refuses_further_ones() {
    let mut valley = Valley::new(&ruleset(&[], ""));
    for sender in ["scrat", "scrat", "manny"] {
        offer(&mut valley, sender, "sid").unwrap();
    }
    valley.act("sid", OwnAction::Block(name("scrat"))).unwrap();
    restart(&mut valley.home);
    assert_eq!(denial(offer(&mut valley, "scrat", "sid")), Rejection::Blocked { player: name("sid") });
    assert_eq!(["sid", "scrat", "manny"].map(|player| open(&valley, player)), [1, 0, 1]);
    valley.act("sid", OwnAction::Unblock(name("scrat"))).unwrap();
    assert!(offer(&mut valley, "scrat", "sid").is_ok());
}
