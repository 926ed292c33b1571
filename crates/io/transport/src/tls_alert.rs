//! Error messages for TLS alerts.

use crate::alpn;
use quinn::TransportErrorCode;
use std::ops::RangeInclusive;

/// `bad_certificate` to `unknown_ca` (RFC 8446, section 6).
const CERTIFICATE: RangeInclusive<u8> = 42..=48;
/// `decrypt_error`: a certificate whose signature is wrong.
const SIGNATURE: u8 = 51;
/// `no_application_protocol`.
const NO_PROTOCOL: u8 = 120;
/// What every explanation of a refused certificate asks to check.
pub(crate) const SAME_CLUSTER: &str = "both are of the same cluster, and have its current authority";

/// Whether a handshake failed because of a certificate.
pub(crate) fn is_certificate(code: TransportErrorCode) -> bool {
    CERTIFICATE.chain([SIGNATURE]).any(|alert| code == TransportErrorCode::crypto(alert))
}

/// Whether a handshake failed because the two sides have no protocol in common.
pub(crate) fn is_no_protocol(code: TransportErrorCode) -> bool {
    code == TransportErrorCode::crypto(NO_PROTOCOL)
}

/// Explains a problem that this side found.
pub(crate) fn explain_local(code: TransportErrorCode, detail: &str) -> String {
    if is_certificate(code) {
        return format!(
            "the other side is not the expected node ({detail}): check the address, and that {SAME_CLUSTER}"
        );
    }
    no_protocol(code).unwrap_or_else(|| detail.to_owned())
}

/// Explains a problem that the other side found.
pub(crate) fn explain_remote(code: TransportErrorCode, detail: &str) -> String {
    if is_certificate(code) {
        return format!("the other side does not accept our certificate ({detail}): check that {SAME_CLUSTER}");
    }
    no_protocol(code).unwrap_or_else(|| detail.to_owned())
}

fn no_protocol(code: TransportErrorCode) -> Option<String> {
    let text = format!(
        "no common protocol: this side speaks {} and {}, the other side neither",
        alpn::node_protocols(),
        alpn::CLIENT
    );
    is_no_protocol(code).then_some(text)
}
