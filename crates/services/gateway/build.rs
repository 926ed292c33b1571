//! The built web page is embedded in the program, so the program is built again when the page's files change.

fn main() {
    println!("cargo:rerun-if-changed=../../../game-client/dist");
}
