//! Planted bugs: tests of other crates switch them on, one at a time, to prove that the tests notice them.

/// Whether the named bug of the calling crate is switched on in this thread. Without that crate's feature `planted`,
/// this is the constant `false`.
///
/// A switch is always a statement of its own that begins with `if planted!(Name)` and has no `else`, so a reader can
/// skip it. It either follows the real code and overwrites its result, or leaves early to skip the step after it.
#[macro_export]
#[allow(clippy::crate_in_macro_def, reason = "each calling crate has its own list of bugs")]
macro_rules! planted {
    ($bug:ident) => {{
        #[cfg(feature = "planted")]
        let is_on = crate::planted::current() == Some(crate::planted::Bug::$bug);
        #[cfg(not(feature = "planted"))]
        let is_on = false;
        is_on
    }};
}

/// Defines the planted bugs of a crate, in its module `planted`. Each thread has at most one of them switched on.
#[macro_export]
macro_rules! plantable {
    ($($name:ident: $what:literal,)*) => {
        /// A planted bug.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum Bug {
            $(#[doc = $what] $name,)*
        }

        impl Bug {
            /// All planted bugs of this crate.
            pub const ALL: &[Self] = &[$(Self::$name,)*];

            /// Describes the bug.
            pub fn what(self) -> &'static str {
                match self {
                    $(Self::$name => $what,)*
                }
            }
        }

        thread_local! {
            static PLANTED: std::cell::Cell<Option<Bug>> = const { std::cell::Cell::new(None) };
        }

        /// Switches a bug on in this thread, or all of them off.
        pub fn plant(bug: Option<Bug>) {
            PLANTED.set(bug);
        }

        /// Returns the bug that is switched on in this thread.
        pub fn current() -> Option<Bug> {
            PLANTED.get()
        }
    };
}
