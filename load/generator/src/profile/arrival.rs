//! When players act: as fast as answers come (a closed loop), or at a given rate whatever the answers do (an open loop).

use super::groups::{self, Phase};
use super::{Period, Rate, Share};
use serde::Deserialize;
use std::f64::consts::TAU;
use std::time::Duration;

/// The most actions that may be in flight in a closed loop: as many as one SDK client submits at a time.
const MAX_IN_FLIGHT: usize = 1 << 16;

/// When players act.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Arrival {
    /// For a closed loop: the number of actions in flight; each answer makes room for the next action.
    pub in_flight: Option<usize>,
    /// For an open loop: the actions per second of all players together, each at its own pace (Poisson).
    pub rate: Option<Rate>,
    /// For an open loop: the mean time between two actions of the same player, so that the rate follows the number of players.
    pub every: Option<Period>,
    /// Changes to another rate.
    pub ramps: Vec<Ramp>,
    /// Periods with a multiple of the rate.
    pub spikes: Vec<Spike>,
    /// A daily rise and fall of the rate.
    pub day: Option<Day>,
}

/// A steady change to another rate.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ramp {
    /// When the change begins, from the end of the warm-up.
    pub at: Period,
    /// The rate afterwards.
    pub to: Rate,
    /// How long the change takes.
    #[serde(default = "Period::none")]
    pub over: Period,
}

/// A period with a multiple of the rate.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Spike {
    /// When it begins, from the end of the warm-up.
    pub at: Period,
    /// How long it lasts.
    pub lasting: Period,
    /// The factor by which the rate is multiplied.
    pub times: Rate,
}

/// A daily rise and fall of the rate, which begins in the middle and rises first.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Day {
    /// The length of a day.
    pub length: Period,
    /// The fraction of the rate that is added at noon and subtracted at midnight.
    pub swing: Share,
}

impl Arrival {
    pub(super) fn check(&self) -> Result<(), String> {
        if self.every.is_some_and(|every| every.0.is_zero()) {
            return Err("arrival.every must be longer than nothing".to_owned());
        }
        if self.rate.is_some() && self.every.is_some() {
            return Err("arrival has rate and every, which say the same: choose".to_owned());
        }
        match (self.in_flight, self.rate.is_some() || self.every.is_some()) {
            (Some(_), true) => Err("arrival has in_flight (a closed loop) and a rate (an open one): choose".to_owned()),
            (None, false) => Err("arrival: give it in_flight (a closed loop), or rate or every (open ones)".to_owned()),
            (Some(in_flight), false) => {
                if !(1..=MAX_IN_FLIGHT).contains(&in_flight) {
                    return Err(format!("arrival.in_flight = {in_flight}: it must be 1 to {MAX_IN_FLIGHT}"));
                }
                if !self.ramps.is_empty() || !self.spikes.is_empty() || self.day.is_some() {
                    return Err("arrival: ramps, spikes and day change a rate, and a closed loop has none".to_owned());
                }
                Ok(())
            }
            (None, true) => match self.day {
                Some(day) if day.length.0.is_zero() => Err("arrival.day.length must be longer than nothing".to_owned()),
                _ => Ok(()),
            },
        }
    }

    /// The actions per second of this many players, at first; `None` for a closed loop.
    pub(super) fn rate_of(&self, players: u32) -> Option<f64> {
        let each = self.every.map(|every| f64::from(players) / every.0.as_secs_f64());
        self.rate.map(|rate| rate.0).or(each)
    }

    /// The rate of this many players as a function of time; `None` for a closed loop.
    pub(super) fn curve(&self, players: u32, phases: &[Phase]) -> Option<Curve> {
        let rate = self.rate_of(players)?;
        let (mut ramps, mut phases) = (self.ramps.clone(), phases.to_vec());
        ramps.sort_by_key(|ramp| ramp.at);
        phases.sort_by_key(|phase| phase.at);
        Some(Curve { rate, ramps, spikes: self.spikes.clone(), day: self.day, phases })
    }
}

/// The actions per second as a function of time.
#[derive(Clone, Debug)]
pub struct Curve {
    rate: f64,
    /// Sorted by time.
    ramps: Vec<Ramp>,
    spikes: Vec<Spike>,
    day: Option<Day>,
    /// Sorted by time.
    phases: Vec<Phase>,
}

impl Curve {
    /// The rate at this time from the end of the warm-up. (The warm-up itself runs at the rate of time zero.)
    pub fn at(&self, time: Duration) -> f64 {
        let mut rate = self.rate;
        for ramp in self.ramps.iter().take_while(|ramp| ramp.at.0 <= time) {
            let over = ramp.over.0.as_secs_f64();
            let done = time.saturating_sub(ramp.at.0).as_secs_f64();
            let share = if done < over { done / over } else { 1.0 };
            rate += (ramp.to.0 - rate) * share;
        }
        if let Some(day) = self.day {
            rate *= 1.0 + day.swing.0 * (TAU * time.as_secs_f64() / day.length.0.as_secs_f64()).sin();
        }
        rate *= groups::times(&self.phases, time);
        let now = self.spikes.iter().filter(|spike| (spike.at.0..spike.at.0 + spike.lasting.0).contains(&time));
        now.fold(rate, |rate, spike| rate * spike.times.0)
    }

    /// The same shape with all rates multiplied by `times`.
    #[must_use]
    pub fn scaled(mut self, times: f64) -> Self {
        self.rate *= times;
        for ramp in &mut self.ramps {
            ramp.to.0 *= times;
        }
        self
    }
}
