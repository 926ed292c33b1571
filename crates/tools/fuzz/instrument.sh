#!/bin/sh
# Cargo's RUSTC_WORKSPACE_WRAPPER for `cargo xtask fuzz --guided`: adds libFuzzer's coverage flags to the crates of this workspace.
case "$CARGO_CRATE_NAME" in
    # Build scripts are not linked with libFuzzer, which defines the hooks.
    "" | build_script_*) exec "$@" ;;
esac
# Comparisons are not traced: that is slow, and the generators and the dictionary supply the words.
exec "$@" -Copt-level=1 -Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=3 \
    -Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Cllvm-args=-sanitizer-coverage-pc-table
