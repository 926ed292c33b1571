//! The named forms of real messages. `primitives::compact::any_form` tests all other forms against `rmp-serde`.

use super::*;
use crate::codec::encode_named;
use placement::ShardMap;
use std::collections::BTreeMap;
use world::{Command, FeatureLevel, FieldId, World};

#[test]
fn a_hello_may_lack_later_fields_and_have_unknown_ones() {
    #[derive(Serialize)]
    struct Foreign {
        client: u8,
        unknown: BTreeMap<u8, f64>,
        token: [u8; 2],
        version: u32,
    }
    let foreign = encode_named(&Foreign { client: 7, unknown: [(1, 0.5)].into(), token: [1, 200], version: VERSION });
    let hello = Hello {
        version: VERSION,
        token: vec![1, 200],
        reads: FeatureLevel::FIRST,
        near: None,
        reason: None,
        client: Some(ClientId(7)),
    };

    for bytes in [foreign, encode_named(&hello)] {
        assert_eq!(Hello::decode(&bytes).unwrap(), hello);
        let longer = [&bytes[..], &[0]].concat();
        assert!(matches!(Hello::decode(&longer), Err(CodecError::Trailing { extra: 1, .. })));
    }
}

#[test]
fn named_greetings_survive_a_round_trip() {
    let world = World::ice_age();
    let welcome = Welcome {
        node: NodeId(1),
        seed: world.seed,
        map: ShardMap::initial(4, &[NodeId(1)], 1).unwrap(),
        rules: world.rules,
        time: Millis(1 << 40),
        reads: FeatureLevel::NEWEST,
        nodes: vec![(NodeId(2), "n2:7000".into())],
        removed: vec![NodeId(3)],
        layout: None,
        ended: vec![ShardId(9)],
        read_levels: None,
    };

    for greeting in [Greeting::Welcome(Box::new(welcome)), Greeting::Goodbye { version: VERSION, reason: "no".into() }]
    {
        assert_eq!(Greeting::decode(&encode_named(&greeting)).unwrap(), greeting);
    }
}

#[test]
fn named_requests_survive_a_round_trip() {
    let shard = ShardId(1);
    let field = FieldId::new(3, 4).unwrap();
    let ticket = Ticket {
        client: ClientId(u128::MAX),
        number: RequestNo(300),
        floor: RequestNo(1),
        deadline: Millis(1 << 40),
        player: "scrat".parse().unwrap(),
    };
    let bodies = [
        RequestBody::Node,
        RequestBody::Write { shard, envelope: Envelope::Command(ticket, Command::Tend { field }) },
        RequestBody::Read {
            shard,
            query: Query::Fields(vec![field]),
            level: Level::Session,
            after: Slot(5),
            past: vec![],
        },
        RequestBody::Change { shard, change: Change::Replace { old: NodeId(1), new: NodeId(2) } },
        RequestBody::Directory(DirectoryAsk::Adopt(Box::new(World::ice_age().rules))),
        RequestBody::Stream(Box::default()),
    ];

    let requests = bodies.map(|body| Request::new(1, body));
    assert_eq!(Request::decode_list(&encode_named(&requests)).unwrap(), requests);
}
