//! Random values for tests. The same seed gives the same values.

use bytes::{Bytes, BytesMut};
use uuid::Uuid;

use crate::random::Random;
use crate::wire::Payload;

/// Draws values of the types of the wire format.
#[derive(Debug)]
pub struct Chance {
    random: Random,
    depth: u32,
}

impl Chance {
    /// Creates a generator from a seed.
    pub fn new(seed: u64) -> Self {
        Self { random: Random(seed), depth: 0 }
    }

    /// Returns the next 64 random bits.
    pub fn bits(&mut self) -> u64 {
        self.random.draw()
    }

    /// Returns a random number below `bound`.
    pub fn below(&mut self, bound: u64) -> u64 {
        self.random.below(bound)
    }

    pub(crate) fn bool(&mut self) -> bool {
        self.below(2) == 1
    }

    pub(crate) fn i8(&mut self) -> i8 {
        self.bits().to_le_bytes()[0] as i8
    }

    pub(crate) fn i16(&mut self) -> i16 {
        self.bits() as i16
    }

    pub(crate) fn u16(&mut self) -> u16 {
        self.bits() as u16
    }

    pub(crate) fn i32(&mut self) -> i32 {
        self.bits() as i32
    }

    pub(crate) fn u32(&mut self) -> u32 {
        self.bits() as u32
    }

    pub(crate) fn i64(&mut self) -> i64 {
        self.bits() as i64
    }

    pub(crate) fn f64(&mut self) -> f64 {
        f64::from(self.i32()) / 8.0
    }

    pub(crate) fn uuid(&mut self) -> Uuid {
        Uuid::from_u64_pair(self.bits(), self.bits())
    }

    pub(crate) fn string(&mut self) -> String {
        (0..self.below(12)).map(|_| char::from(b'a' + (self.below(26) as u8))).chain(Some('é')).collect()
    }

    pub(crate) fn bytes(&mut self) -> Bytes {
        self.records().freeze()
    }

    pub(crate) fn records(&mut self) -> BytesMut {
        let length = if self.below(8) == 0 { 2000 } else { self.below(20) };
        (0..length).map(|_| self.bits() as u8).collect()
    }

    pub(crate) fn payload(&mut self) -> Payload {
        Payload::Bytes(self.bytes())
    }

    pub(crate) fn array<T>(&mut self, mut element: impl FnMut(&mut Self) -> T) -> Vec<T> {
        if self.depth > 4 {
            return Vec::new();
        }
        self.depth += 1;
        // Compiled once for each array of each message, where a loop is much less code than `collect`.
        let mut elements = Vec::new();
        for _ in 0..self.below(4) {
            elements.push(element(self));
        }
        self.depth -= 1;
        elements
    }

    pub(crate) fn option<T>(&mut self, nullable: bool, some: impl FnOnce(&mut Self) -> T) -> Option<T> {
        if nullable && self.below(4) == 0 { None } else { Some(some(self)) }
    }
}
