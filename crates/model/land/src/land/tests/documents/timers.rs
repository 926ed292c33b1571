//! A timer takes effect once, never early, and stays scheduled until then.

use super::*;
use world::timer::{Firing, MAX_TIMERS, Schedule, TimerAnswer};
use world::{Timer, TimerEdit};

const VOID: Result<ActionOutcome, ActionRejection> = Err(ActionRejection::Change(Rejection::NoSuchTimer));

/// A land at feature level 7, whose log has reached `now`.
struct Game {
    land: Land,
    sid: PlayerName,
    field: FieldId,
    now: Millis,
    slot: u64,
}

impl Game {
    fn new() -> Self {
        let (mut land, sid, field) = farm();
        land.raise(FeatureLevel::SEVENTH);
        Self { land, sid, field, now: Millis(1_800_000_000_000), slot: 0 }
    }

    fn act(&mut self, action: Action) -> Result<ActionOutcome, ActionRejection> {
        self.slot += 1;
        self.land.begin(self.slot);
        self.land.act(self.now, &request(&self.slot.to_string(), action)).0.outcome
    }

    fn change(&mut self, change: Change) -> Result<ActionOutcome, ActionRejection> {
        self.act(Action::Change(Some(self.sid), Box::new(change)))
    }

    fn set(&mut self, name: &str, in_ms: u64) -> Timer {
        self.change(setting(name, in_ms)).unwrap();
        self.timer(name).unwrap()
    }

    fn timer(&self, name: &str) -> Option<Timer> {
        self.land.timers().of_player(&self.sid).find(|timer| timer.name.as_str() == name).cloned()
    }

    fn fire(&mut self, timer: &Timer, answer: TimerAnswer) -> Result<ActionOutcome, ActionRejection> {
        let firing = Firing { name: timer.name.clone(), version: timer.version, answer };
        self.act(Action::FireTimer(timer.player, Box::new(firing)))
    }

    fn due(&self) -> Vec<String> {
        self.land.timers().due(self.now, None).unwrap().0.iter().map(|timer| timer.name.to_string()).collect()
    }

    fn acorns(&self) -> u64 {
        self.land.player(&self.sid).unwrap().acorns.0
    }

    fn wait(&mut self, ms: u64) {
        self.now = self.now.plus(ms);
    }

    /// The errand of a change that also writes the field.
    fn begin(
        &mut self,
        send: impl FnOnce(&mut Self, Change) -> Result<ActionOutcome, ActionRejection>,
        mut change: Change,
    ) -> Errand {
        change.field =
            Some(modified(FieldPart::new(self.field, vec![write("soil", "1")]), |it| it.owner = Some(self.sid)));
        let Ok(ActionOutcome::UnderWay(id)) = send(self, change) else { panic!("it has not begun") };
        self.land.activities().errand(id).unwrap().leaving(self.now)
    }
}

fn setting(name: &str, in_ms: u64) -> Change {
    let edit = TimerEdit::set(name.parse().unwrap(), Schedule::In(in_ms), Json::parse("[1]").unwrap());
    modified(Change::default(), |it| it.timers = vec![edit])
}

fn granting(acorns: u64) -> Change {
    modified(Change::default(), |it| it.grant = Acorns(acorns))
}

fn rejected(rejection: Rejection) -> Result<ActionOutcome, ActionRejection> {
    Err(ActionRejection::Change(rejection))
}

#[test]
fn an_early_or_repeated_firing_is_void() {
    let mut game = Game::new();
    let timer = game.set("build", 5_000);
    game.wait(4_999);
    assert_eq!((game.due().len(), game.fire(&timer, TimerAnswer::Done(granting(7)))), (0, VOID));

    game.wait(1);
    assert_eq!(game.due(), ["build"]);
    game.fire(&timer, TimerAnswer::Done(granting(7))).unwrap();
    game.wait(1_000);
    assert_eq!(game.fire(&timer, TimerAnswer::Done(granting(7))), VOID);
    assert_eq!((game.acorns(), game.land.parts().timers.is_empty()), (107, true));
}

#[test]
fn the_answer_for_a_timer_that_was_replaced_in_the_same_millisecond_is_void() {
    let mut game = Game::new();
    let asked = game.set("build", 0);
    game.change(modified(Change::default(), |it| it.timers = vec![TimerEdit::cancel(asked.name.clone())])).unwrap();
    let replacement = game.set("build", 0);

    for answer in [TimerAnswer::Done(granting(7)), TimerAnswer::Refused, TimerAnswer::Missing] {
        assert_eq!(game.fire(&asked, answer), VOID);
    }
    assert_eq!(game.timer("build"), Some(replacement));
}

#[test]
fn a_failing_timer_waits_ever_longer_up_to_five_minutes_and_lets_the_players_others_fire() {
    let mut game = Game::new();
    let [failing, _] = [game.set("failing", 0), game.set("sound", 1)];
    let mut pauses = Vec::new();
    for _ in 0..80 {
        assert_eq!(
            game.fire(&failing, TimerAnswer::Done(granting(11))),
            rejected(Rejection::GrantTooHigh { max: Acorns(10) })
        );
        assert_eq!(game.fire(&failing, TimerAnswer::Missing), VOID, "a duplicate counts no attempt");
        pauses.push(game.timer("failing").unwrap().next_attempt.0 - game.now.0);
        game.wait(*pauses.last().unwrap());
        assert_eq!(game.due(), ["sound"]);
    }

    assert_eq!((&pauses[..3], pauses[79]), (&[100, 200, 400][..], 300_000));
    assert_eq!(game.timer("failing").unwrap().rejection.unwrap().reason(), "grant_too_high");
    assert_eq!(game.land.parts().timers.oldest().unwrap().0, failing.at);
    game.fire(&failing, TimerAnswer::Refused).unwrap();
    assert_eq!(game.timer("failing"), None);
}

#[test]
fn a_timer_that_sets_itself_to_the_past_goes_behind_those_that_have_waited() {
    let mut game = Game::new();
    let [looping, _] = [game.set("loop", 0), game.set("other", 5)];
    game.wait(10);

    let again = TimerEdit::set(looping.name.clone(), Schedule::At(Millis(0)), Json::null());
    game.fire(&looping, TimerAnswer::Done(modified(Change::default(), |it| it.timers = vec![again]))).unwrap();
    assert_eq!((game.due(), game.timer("loop").unwrap().attempts), (vec!["other".to_owned()], 0));
}

#[test]
fn a_firing_locks_its_timer_until_the_second_shard_has_decided() {
    let mut game = Game::new();
    let timer = game.set("siege", 0);
    let errand = game.begin(|game, change| game.fire(&timer, TimerAnswer::Done(change)), granting(7));

    // The second shard is down for a minute.
    game.wait(60_000);
    assert_eq!(game.fire(&timer, TimerAnswer::Done(granting(7))), rejected(Rejection::TimerBusy));
    assert_eq!(game.change(setting("siege", 9)), rejected(Rejection::TimerBusy));
    assert!(game.land.must_wait(Some(game.sid), &setting("siege", 9)));

    assert!(matches!(finish(&mut game.land, &errand), Outcome::Changed(_)));
    assert_eq!((game.acorns(), game.timer("siege")), (107, None));
}

#[test]
fn a_timer_stays_if_the_second_shard_rejects_its_change() {
    let mut game = Game::new();
    let timer = game.set("siege", 0);
    let errand = game.begin(|game, change| game.fire(&timer, TimerAnswer::Done(change)), setting("next", 5));
    done(game.land.apply(game.now, &game.sid, &Command::Abandon { field: game.field }));
    finish(&mut game.land, &errand);

    game.wait(100);
    assert_eq!((game.due(), game.timer("next")), (vec!["siege".to_owned()], None));
    assert_eq!(game.timer("siege").unwrap().rejection.unwrap().reason(), "not_owner");
}

#[test]
fn after_an_outage_a_lost_race_is_retried_soon_but_a_hopeless_condition_is_not() {
    let mut game = Game::new();
    let timer = game.set("close", 0);
    for _ in 0..10 {
        game.fire(&timer, TimerAnswer::Missing).unwrap();
        game.wait(300_000);
    }

    let stale = Change::on(game.sid, write("pack", "1").expecting(7));
    for due in [1, 0] {
        game.fire(&timer, TimerAnswer::Done(stale.clone())).unwrap_err();
        game.wait(1_000);
        assert_eq!(game.due().len(), due);
    }
}

#[test]
fn the_limit_counts_the_timers_of_waiting_changes_and_allows_replacements() {
    let mut game = Game::new();
    let first = game.set("0", 0);
    (1..MAX_TIMERS - 1).for_each(|nth| _ = game.set(&nth.to_string(), 9));
    let errand = game.begin(Game::change, setting("last", 9));
    assert_eq!(game.change(setting("surplus", 9)), rejected(Rejection::TooManyTimers));

    finish(&mut game.land, &errand);
    game.set("1", 7);
    game.fire(&first, TimerAnswer::Done(setting("successor", 9))).unwrap();
    assert_eq!(game.land.timers().of_player(&game.sid).count(), MAX_TIMERS);
}

#[test]
fn a_restart_keeps_the_schedule_and_the_hold_without_loading_a_row() {
    let (mut game, mut store) = (Game::new(), Pages::new());
    let timer = game.set("build", 0);
    game.fire(&timer, TimerAnswer::Missing).unwrap();
    game.land.hold_timers();
    checkpoint(&mut game.land, &mut store);
    for (key, page) in &mut store.iter_mut().filter(|(key, _)| matches!(key, PageKey::Timers(_))) {
        page.truncate(LazyPage::needed(&key.to_bytes(), page).unwrap());
    }

    game.land = reopen_with(&store, parse(LOGIC).unwrap()).unwrap();
    game.land.raise(FeatureLevel::SEVENTH);
    assert_eq!(game.land.parts().timers.next_attempt(), None);
    game.act(Action::ReleaseTimers(Bucket(0))).unwrap();
    assert_eq!(game.land.parts().timers.next_attempt(), Some(game.now.plus(100)));
    assert_eq!(game.land.parts().timers.oldest(), Some((timer.at, None)));
    assert_eq!(game.land.timers().due(game.now.plus(100), None), Err(vec![game.land.timers().row_of(&game.sid)]));
}

#[test]
fn a_deletion_removes_the_timers_and_a_waiting_change_sets_none() {
    let mut game = Game::new();
    game.set("build", 5);
    let errand = game.begin(Game::change, setting("late", 5));
    assert_eq!(game.act(Action::Close(game.sid)), Ok(ActionOutcome::Pending));
    finish(&mut game.land, &errand);
    assert!(game.land.parts().timers.is_empty());
}

#[test]
fn the_journal_keeps_no_arguments_and_a_player_cannot_set_a_timer() {
    let change = setting("build", 5);
    assert_ne!(change.digested().timers, change.timers);
    assert!(Command::Edit(Box::new(change)).defect().unwrap().contains("timers"));
}
