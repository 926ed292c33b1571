//! Players' names and fields.

use crate::{assert_steps, lines, play, story, variable};
use lab::{Experiment, Outcome, Protocol, Story, diagram};

fn requests(first: &str, second: &str) -> String {
    format!("request = [{{ player = \"{first}\", node = 'n1' }},\n{{ player = \"{second}\", node = 'n2' }}]")
}

#[test]
fn a_story_s_own_names_replace_the_standard_ones_in_every_protocol_and_change_nothing_else() {
    let (standard, own) = (story(&requests("anna", "ben")), story(&requests("Émile <&> Ж", "Ñu")));
    for protocol in Protocol::all() {
        let [standard, own] = [&standard, &own].map(|story| format!("{:?}", play(story, protocol.name).trace));
        assert_eq!(own, standard.replace("anna", "Émile <&> Ж").replace("ben", "Ñu"), "{}", protocol.name);
    }
}

#[test]
fn ties_go_to_the_first_name_in_the_alphabet_whatever_its_case_or_place_in_the_file() {
    let winner = |first, second| play(&story(&requests(first, second)), "flood-set").report.winner.unwrap();
    assert_eq!([winner("ben", "ANNA"), winner("Sid", "manny"), winner("Buck", "dan")], ["anna", "manny", "Buck"]);
}

#[test]
fn a_name_stays_text_in_the_svg() {
    let trace = play(&story(&requests("</text><script>&\\\"", "zed")), "basic-paxos").trace;
    let svg = diagram::svg(&[(String::new(), &trace)]);
    assert!(svg.contains("&lt;/text&gt;&lt;script&gt;&amp;&quot; asks n1") && !svg.contains("<script"));
}

#[test]
fn a_bad_name_is_refused_with_its_line_and_its_cause() {
    for (name, cause) in [
        (" ", "a player needs a name"),
        ("SID", "SID already has a request"),
        ("\\u001b[2J", "control character"),
        ("Sid\\u202e", "'Sid\\u{202e}' has an invisible character"),
        ("Жжжжжжжжжжжжжжжж", "at most 30 bytes, and this one has 32"),
        ("Nobody", "cannot be called 'Nobody'"),
        ("n2", "that is the name of a node"),
    ] {
        let error = Story::parse("mine", "mine.toml", &requests("Sid", name)).unwrap_err().to_string();
        assert!(error.starts_with("mine.toml:2: ") && error.contains(cause), "{error}");
    }
}

#[test]
fn a_story_has_at_most_sixteen_requests() {
    let text = |count| (0..count).map(|n| format!("[[request]]\nplayer = '{n}'\nnode = 'n1'\n")).collect::<Vec<_>>();
    assert_eq!(play(&story(&text(16).concat()), "raft").report.winner.as_deref(), Some("0"));
    let error = Story::parse("mine", "mine.toml", &text(17).concat()).unwrap_err();
    assert_eq!(error.to_string(), "mine.toml:50: a story has at most 16 requests");
}

#[test]
fn a_liar_names_a_player_of_the_story_in_any_case() {
    let liar = "liar = [{ node = 'n1', deceives = ['n3'], says = 'scrat' }]";
    let trace = play(&story(&format!("{}\n{liar}", requests("Sid", "Scrat"))), "raft").trace;
    assert_steps(&trace, &["n1 > n3: append Scrat/1 after 0, commit 0; a lie*"]);
}

const TWO_FIELDS: &str = "request = [{ player = 'Sid', node = 'n1' },\n{ player = 'Scrat', node = 'n2', field = 2 }]";

#[test]
fn only_protocols_with_a_log_decide_several_fields() {
    let story = story(TWO_FIELDS);
    let names: Vec<&str> = story.protocols().iter().map(|protocol| protocol.name).collect();
    assert_eq!(names, ["multi-paxos", "weighted-multi-paxos", "raft"]);
    for name in names {
        let run = play(&story, name);
        assert_eq!(run.report.outcome, Outcome::Decide);
        assert_steps(&run.trace, &["*decides Sid for field 1", "*decides Scrat for field 2"]);
    }

    let error = Experiment::new(&story).play(Protocol::find("2pc").unwrap()).unwrap_err().to_string();
    assert!(error.starts_with("test.toml:2: 2pc decides only one field; these decide several: multi-paxos"), "{error}");
}

#[test]
fn one_field_suits_every_protocol_whatever_its_number() {
    let numbered = story(&requests("Sid", "Scrat").replace(" }", ", field = 7 }"));
    assert_eq!(lines(&play(&numbered, "2pc").trace), lines(&play(&story(&requests("Sid", "Scrat")), "2pc").trace));
}

#[test]
fn a_player_asks_again_if_a_node_that_is_done_with_another_field_forgets_the_claim() {
    let faults = "message = [{ from = 'n2', to = 'n1', label = 'claim', drop = true }]\n\
                  fault = [{ crash = 'n2', at = 6, lasts = 1 }]";
    let run = play(&story(&format!("{TWO_FIELDS}\n{faults}")), "multi-paxos");
    assert_steps(&run.trace, &["n2 restarts*", "Scrat retries at n2", "*Scrat is chosen"]);
    assert!(variable(&run.trace, 3, "log").contains("Scrat"));
}
