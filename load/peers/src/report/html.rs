//! The contents of `race.html`: bars on a scale from zero to the fastest.

use super::goals::goals;
use super::table::{peers, ways};
use super::{Race, Subject, System};
use crate::common::html::Html;
use crate::common::stats::Estimate;
use crate::common::{grouped, grouped_rate};
use crate::consensus::Library;
use crate::work::Peer;

const LEGEND: &str = "Bars are medians; the thin line is what the median lies between in 93 of 100 cases (with five rounds). \
    CPU: seconds for each 1,000 operations, servers together and client.";

/// The whole page.
pub fn page(race: &Race) -> String {
    let mut page = Html::default();
    let (rounds, machine) = (race.rounds_in_words(), &race.machine);
    page.add("p.dim", format!("{rounds}, every peer alone on the machine: {machine}. {LEGEND}"));
    add_goals(&mut page, race);

    for (subject, depths) in race.sections() {
        page.add("h2", subject.title());
        for depth in depths {
            page.add("h3", format!("{} in flight", grouped(depth as u64))).add("table", bars(race, subject, depth));
        }
        page.add("ul.dim", Html::each("li", ways(race, subject)));
    }

    let settings = peers(race).into_iter().map(|peer| {
        let version = race.versions.get(peer.title()).map_or("", String::as_str);
        format!("{} ({version}): {}", peer.title(), peer.settings())
    });
    page.add("h2", "Settings").add("ul.dim", Html::each("li", settings));
    page.into_page("Ice Age Farmland beside its peers")
}

fn add_goals(page: &mut Html, race: &Race) {
    let (goals, mut table) = (goals(race), Html::default());
    for goal in &goals {
        let Estimate { median, low, high } = goal.ratio;
        let target = format!("{} {}", if goal.at_most { "at most" } else { "at least" }, goal.target);
        let mut row = Html::each("td", [&goal.what, &format!("{median:.2} [{low:.2}, {high:.2}]"), &target]);
        let (tag, verdict) = if goal.is_met() { ("td.good", "met") } else { ("td.bad", "missed") };
        row.add(tag, verdict);
        table.add("tr", row);
    }
    if !goals.is_empty() {
        page.add("h2", "Goals: ratios within a round").add("table", table);
    }
}

fn bars(race: &Race, subject: Subject, depth: usize) -> Html {
    let rates = race.of(subject, depth, |measured| measured.per_s);
    let p50 = race.of(subject, depth, |measured| measured.p50_ms);
    let p99 = race.of(subject, depth, |measured| measured.p99_ms);
    let servers = race.of(subject, depth, |measured| measured.servers_cpu);
    let client = race.of(subject, depth, |measured| measured.client_cpu);
    let most = rates.iter().map(|(_, rate)| rate.high).fold(f64::MIN_POSITIVE, f64::max);

    let mut table = Html::default();
    for (place, (runner, rate)) in rates.iter().enumerate() {
        let [fill, left, width] = [rate.median, rate.low, rate.high - rate.low].map(|figure| figure / most * 100.0);
        let bar = Html::raw(format!(
            "<div class=track><div class=fill style='width:{fill:.2}%'></div>\
             <div class=range style='left:{left:.2}%;width:{width:.2}%'></div></div>"
        ));

        let mut row = Html::default();
        row.add("td", runner.title()).add("td", bar).add("td", format!("{}/s", grouped_rate(rate.median)));
        if subject != Subject::Core {
            row.add("td", format!("p50 {:.2} ms", p50[place].1.median));
            row.add("td", format!("p99 {:.2} ms", p99[place].1.median));
        }
        if matches!(subject, Subject::Work(_)) {
            row.add("td", format!("CPU {:.4} + {:.4}", servers[place].1.median, client[place].1.median));
        }
        let is_ours = matches!(runner, System::Peer(Peer::Ours) | System::Core(Library::Ours | Library::OursSlotEach));
        table.add(if is_ours { "tr.ours" } else { "tr" }, row);
    }
    table
}
