//! Asks for memory that will be needed soon, and goes on without it.
//!
//! A read that misses the caches holds up the few hundred instructions behind it, so that only some reads
//! wait together. A prefetch holds up nothing. It changes nothing but the time.

use prefetch_index::prefetch_index;

/// What comes from memory at once.
pub const LINE_BYTES: usize = 64;

/// Where a thing begins and ends: all of one that is no larger than a line.
#[inline]
pub fn one<T>(thing: &T) {
    let alone = std::slice::from_ref(thing);
    prefetch_index(alone, 0);
    prefetch_index(alone, 1);
}

/// Every line of a list.
#[inline]
pub fn all<T>(things: &[T]) {
    for at in (0..things.len()).step_by((LINE_BYTES / size_of::<T>().max(1)).max(1)) {
        prefetch_index(things, at);
    }
    prefetch_index(things, things.len().saturating_sub(1));
}

/// The line in which one of a list begins.
#[inline]
pub fn at<T>(things: &[T], at: usize) {
    prefetch_index(things, at);
}
