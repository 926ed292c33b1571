//! Roles with few connections or privileges.

use super::site::Site;
use cluster_tests::must;
use harness::Postgres;

#[test]
#[ignore = "needs PostgreSQL"]
fn with_one_connection_queries_take_turns_and_the_holder_keeps_its_lease() {
    let mut site = Site::start("database-limit");
    must(site.database().superuser_sql("ALTER ROLE farmer CONNECTION LIMIT 1"));
    let holder = site.holder("a");

    site.play_until("the limit is named", |site| {
        site.query_in_parallel();
        if holder.stderr().contains("too many connections") { Ok(()) } else { Err(holder.stderr()) }
    });

    must(site.database().superuser_sql("ALTER ROLE farmer CONNECTION LIMIT -1"));
    site.assert_complete();
    assert!(!holder.stderr().contains("the database is unavailable"), "{}", holder.stderr());
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_role_needs_only_the_two_schemas_and_is_warned_if_another_owns_the_tables() {
    const WARNING: &str = "cannot add partitions";

    let mut site = Site::start("database-role");
    must(site.database().sql("CREATE SCHEMA icefarm; CREATE SCHEMA icefarm_store"));
    must(site.database().superuser_sql(&format!(
        "ALTER DATABASE history OWNER TO postgres;
         REVOKE TEMPORARY ON DATABASE history FROM PUBLIC;
         ALTER ROLE farmer SET search_path = '';
         CREATE ROLE guest LOGIN PASSWORD '{}' IN ROLE pg_read_all_data, pg_write_all_data",
        Postgres::PASSWORD
    )));

    let holder = site.holder("a");
    site.claim(3);
    site.assert_complete();
    assert!(!holder.stderr().contains(WARNING));

    site.process_at(&site.database().url().replace("farmer", "guest"), "b", WARNING);
}
