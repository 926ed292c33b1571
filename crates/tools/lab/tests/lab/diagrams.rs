//! The two kinds of diagram.

use crate::{ANNA, play, story};
use lab::{Story, diagram};

#[test]
fn the_terminal_shows_each_step_each_loss_and_the_step_at_which_the_value_is_chosen() {
    let run = play(&story(&format!("{ANNA}\nfault = [{{ crash = 'n2', at = 0.5 }}]\nuntil = 3")), "raft");
    let expected = "\
step  n1      n2      n3
   1  ●       │       │   anna asks n1  [syncs]
   2  │       ×       │   n2 crashes
      ├──────×        │   append anna/1 after 0, commit 0 (lost)
   3  ├──────────────>★   append anna/1 after 0, commit 0  [syncs]  ★ anna is chosen
   4  ◆<──────────────┤   appended through 1  [decides anna]
      ├──────×        │   append anna/1 after 0, commit 1 (lost)
   5  ├──────────────>◆   append none after 1, commit 1  [decides anna]
      │?──────────────┤   appended through 1 (not delivered)
";
    assert_eq!(diagram::text(&run.trace), expected);
}

#[test]
fn the_svg_has_every_step_and_message_and_keeps_its_caption_as_text() {
    let run = play(&story(ANNA), "basic-paxos");
    let svg = diagram::svg(&[("<script>\"&\u{0}".to_owned(), &run.trace)]);
    assert_eq!(svg.matches("data-step=").count(), run.trace.steps.len());
    assert_eq!(svg.matches("data-sent=").count(), run.report.messages);
    assert_eq!(svg.matches("★ anna is chosen").count(), 1);
    assert!(svg.contains("&lt;script&gt;&quot;&amp;\u{fffd}") && !svg.contains("<script"));
}

#[test]
fn a_long_step_continues_in_the_next_rows() {
    let text = diagram::text(&play(&Story::builtin("log-repair").unwrap(), "raft").trace);
    assert!(text.lines().all(|row| row.chars().count() <= 120), "{text}");
    assert!(text.contains("\n      │               │   [discards Sid/1, Manny/1, Diego/1, Ellie/1, syncs,"), "{text}");
}
