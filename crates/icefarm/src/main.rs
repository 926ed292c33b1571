//! The program `icefarm`. Its commands are in `crates/cli`.

/// Checkpoints allocate and free megabytes at a time, among millions of small long-lived values. The C library's allocator costs the
/// servers 5 % more for the same claims.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> std::process::ExitCode {
    icefarm::main()
}
