//! Mistakes in story files.

use crate::{ANNA, story};
use lab::Story;

#[test]
fn a_mistake_names_its_file_its_line_and_its_cause() {
    // The first line of each file is anna's request.
    let cases = [
        ("titel = 'x'", 2, "unknown field `titel`"),
        ("\n\nnodes = 8", 4, "nodes must be from 2 to 7, not 8"),
        ("nodes = 2\nf = 2", 2, "2 nodes cannot tolerate f = 2 failures"),
        ("nodes = 'three'", 2, "invalid type"),
        ("timeout = nan", 2, "timeout must be from 0.1 to 10000 delays"),
        ("backoff = 'linear'", 2, "expected one of `none`, `staggered`, `random`"),
        ("weights = [1,\n0]", 3, "a weight must be from 1 to 100"),
        ("title = \"\\u001b[2J\"", 2, "control character"),
        ("[[fault]]\ncrash = 'n4'", 3, "'n4' is not a node: the story has n1 to n3"),
        ("[[fault]]\nat = 1", 2, "exactly one of crash, pause, partition and loss_percent"),
        ("[[fault]]\ncrash = 'n1'\nat = -1", 4, "at must be from 0"),
        ("[[fault]]\ncrash = 'n1'\nat = 1\nafter = 2", 5, "either 'at' or 'after'"),
        ("[[fault]]\ncrash = 'n1'\nafter = 'every'", 4, "a number of actions or \"each\""),
        ("[[fault]]\nloss_percent = 5\nafter = 2", 4, "use 'at'"),
        ("[[fault]]\npartition = ['n1', 'n2', 'n3']", 3, "not all"),
        ("[[fault]]\ncrash = 'n1'\nafter = 'each'\n[[fault]]\npause = 'n2'\nafter = 'each'", 5, "only one fault"),
        ("[[liar]]\nnode = 'n1'\ndeceives = []\nsays = 'zoe'", 5, "the players are anna, ben, cleo, dan"),
        ("[[message]]\nfrom = 'n1'\nto = 'n2'", 2, "exactly one of deliver_at, delay and drop = true"),
        ("[[message]]\nfrom = 'n1'\nto = 'n2'\ndrop = true\ndelay = 1", 2, "exactly one of deliver_at"),
        ("[[message]]\nfrom = 'n1'\nto = 'n1'\ndrop = true", 4, "from n1 to itself"),
        ("[[message]]\nfrom = 'anna'\nto = 'n1'\ndrop = true", 3, "'anna' is not a node"),
        ("[[message]]\nfrom = 'n1'\nto = 'n2'\nnth = 0\ndrop = true", 5, "nth must be from 1"),
        ("[[message]]\nfrom = 'n1'\nto = 'n2'\ndelay = -1", 5, "delay must be from 0.001"),
        ("[expect]\ndecide = ['raft',\n'zab']", 4, "'zab' is not a protocol"),
        ("[expect]\ndecide = ['raft']\nblock = ['Raft']", 4, "raft is already expected to decide"),
        ("[expect]\nwin = ['raft']", 3, "unknown variant `win`"),
        ("nodes\u{a0}= 3", 2, "no-break space"),
        ("[expect", 2, "unclosed table"),
    ];
    for (text, line, cause) in cases {
        let error = Story::parse("mine", "mine.toml", &format!("{ANNA}\n{text}")).unwrap_err().to_string();
        assert!(error.starts_with(&format!("mine.toml:{line}: ")) && error.contains(cause), "{text}\n{error}");
    }
}

#[test]
fn a_story_needs_a_request_and_has_one_for_each_player_at_most() {
    let problem = |text: &str| Story::parse("mine", "mine.toml", text).unwrap_err().to_string();
    assert_eq!(problem(""), "mine.toml:1: a story needs a [[request]] with a player and a node");
    let twice = "[[request]]\nplayer = 'ben'\nnode = 'n1'\n".repeat(2);
    assert_eq!(problem(&twice), "mine.toml:5: ben already has a request");
}

#[test]
fn case_and_spaces_in_names_do_not_matter() {
    assert_eq!(story("request = [{ player = ' Anna', node = 'N1 ', at = 0 }]"), story(ANNA));
}

#[test]
fn a_blank_title_gives_way_to_the_story_s_name() {
    assert_eq!(story(&format!("title = ' '\n{ANNA}")).title, "test");
}
