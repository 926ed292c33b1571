//! Monotonic time and durations, as values.

/// Microseconds on a clock that never steps back and runs while the machine sleeps; its starting point means nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Mono(pub u64);

impl Mono {
    /// This moment plus `duration`; saturates.
    #[must_use]
    pub fn plus(self, duration: Micros) -> Self {
        Self(self.0.saturating_add(duration.0))
    }

    /// The first multiple of `period` after this moment. Timers that are set so expire together, and share a wake-up.
    #[must_use]
    pub fn next_multiple_of(self, period: Micros) -> Self {
        Self(self.0 - self.0 % period.0.max(1)).plus(period)
    }

    /// The time since `earlier`; zero if that is later.
    pub fn since(self, earlier: Self) -> Micros {
        Micros(self.0.saturating_sub(earlier.0))
    }
}

/// A duration in microseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Micros(pub u64);

/// One millisecond.
pub const MS: Micros = Micros(1_000);
/// One second.
pub const SECOND: Micros = Micros(1_000_000);

impl Micros {
    /// No time.
    pub const ZERO: Self = Self(0);
    /// Longer than any process runs.
    pub const MAX: Self = Self(u64::MAX);

    /// A number of milliseconds; saturates.
    pub const fn from_ms(ms: u64) -> Self {
        Self(ms.saturating_mul(MS.0))
    }

    /// A number of seconds; saturates.
    pub const fn from_secs(seconds: u64) -> Self {
        Self(seconds.saturating_mul(SECOND.0))
    }

    /// The duration in milliseconds, rounded up.
    pub fn ceil_ms(self) -> u64 {
        self.0.div_ceil(MS.0)
    }
}

macro_rules! operators {
    ($($trait:ident::$method:ident($a:ident: $left:ty, $b:ident: $right:ty) -> $output:ty = $result:expr;)*) => {$(
        impl std::ops::$trait<$right> for $left {
            type Output = $output;

            fn $method(self, $b: $right) -> $output {
                let $a = self;
                $result
            }
        }
    )*};
}

operators! {
    Add::add(a: Micros, b: Micros) -> Micros = Micros(a.0 + b.0);
    Sub::sub(a: Micros, b: Micros) -> Micros = Micros(a.0 - b.0);
    Mul::mul(a: u64, b: Micros) -> Micros = Micros(a * b.0);
    Div::div(a: Micros, b: u64) -> Micros = Micros(a.0 / b);
    Div::div(a: Micros, b: Micros) -> u64 = a.0 / b.0;
}
